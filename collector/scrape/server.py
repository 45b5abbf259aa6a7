"""What the scraper asks of each kind of server, and what one says (pure)."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Protocol

from collector.config.scrape import ScrapeTarget
from fivenines_core.wire.series import Reading


@dataclass(frozen=True, slots=True, kw_only=True)
class Said:
    """What an answer tells. ``problem``: a short word why it says nothing of the server; ``detail``: more for people.

    ``skipped``: samples that nobody understands. ``keep``: to be called when all this is in the ledger; the next answer is then
    compared with this one, else with the one before, and brings this growth once more.
    """

    readings: tuple[Reading, ...] = ()
    gauges: Mapping[str, float] = field(default_factory=dict)
    skipped: int = 0
    problem: str = ""
    detail: str = ""
    keep: Callable[[], None] = lambda: None


class Server(Protocol):
    """One target, and what it has counted so far."""

    target: ScrapeTarget

    @property
    def url(self) -> str:
        """What is asked for."""

    @property
    def headers(self) -> Mapping[str, str]:
        """How."""

    def read(self, text: str, at: float) -> Said:
        """What is new in an answer of 200; raises :class:`~collector.scrape.exposition.NotMetricsError`."""

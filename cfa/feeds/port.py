"""Define the interface and errors of a feed, the ordered stream of results that a collector serves (pure)."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol, runtime_checkable

from fivenines_core.wire.api_monitoring import FeedState
from fivenines_core.wire.series import FeedEntry


class FeedUnavailable(Exception):
    """The collector did not respond, or its response was invalid; the message gives the reason."""


class FeedGap(Exception):
    """The entries after the cursor are no longer retained; ``oldest`` is the first that is."""

    def __init__(self, oldest: int) -> None:
        super().__init__(f"the collector's oldest entry is {oldest}")
        self.oldest = oldest


class Feed(Protocol):
    """A source of feed entries."""

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Return entries after the cursor, oldest first; raise :class:`FeedUnavailable` or :class:`FeedGap`."""
        ...


@dataclass(frozen=True, slots=True)
class FeedRun:
    """Consecutive entries from one feed; the last has ``index`` in the merged order and ``cursor`` in its own feed."""

    index: int
    feed: str
    cursor: int


@runtime_checkable
class JournaledFeed(Feed, Protocol):
    """A feed that merges several. The engine stores the order of its entries, so that a replay can repeat it."""

    on_missed_entries: Callable[[], None]

    def resume(self, index: int, received_at: float) -> None:
        """Continue after the entry ``index``."""

    def drain_journal(self) -> tuple[int | None, tuple[FeedRun, ...]]:
        """Return the index after which to delete stored runs, and the new runs."""

    def states(self) -> list[FeedState]:
        """Return the health of each collector's feed."""

"""What each process of a service had counted when that was last written to the ledger (pure).

Behind one address there may be several: those that a Prometheus scrapes, or a load balancer's, which answer in turn.
"""

from collections import Counter
from collections.abc import Iterable
from math import inf
from typing import NamedTuple

from collector.scrape import deltas
from collector.scrape.exposition import Page

REMEMBERED_SECONDS = 3600.0
"""A process that was not heard of for so long while others were is gone."""
APART_SECONDS = 1.0
"""The servers of a Prometheus pair scrape at other moments, and their clocks differ: a sample that is hardly newer may be older."""


class Process(NamedTuple):
    """One process's counters at one moment: labels, in the order of their names → value.

    ``buckets``: those of the histogram of durations, which have the label ``le``. ``name`` tells it from others that answer in
    its place. ``started_at``, ``counted_at``: UTC; 0: it does not say.
    """

    name: str
    counters: dict[str, float]
    buckets: dict[str, float]
    started_at: float = 0.0
    counted_at: float = 0.0
    build: str = "{}"
    """The labels of its build-info metric."""

    @property
    def page(self) -> Page:
        """All that it counts: after a restart, both began at nought."""
        return Page(counters=self.counters | self.buckets)


class _Known(NamedTuple):
    """A process as it was last written to the ledger."""

    page: Page
    counted_at: float
    heard_at: float


class Processes:
    """All that are known of one target."""

    def __init__(self) -> None:
        self._known: dict[str, _Known] = {}
        self._looked_at = inf

    def grown(self, found: Iterable[Process]) -> Counter[str]:
        """What the counters of all of them grew by, added up."""
        grown: Counter[str] = Counter()
        for process in filter(self._is_newer, found):
            grown.update(deltas.increases(self._before(process), process.page))
        return grown

    def keep(self, found: Iterable[Process], at: float) -> None:
        """These are written: what comes next is compared with them."""
        for process in filter(self._is_newer, found):
            known = self._known.get(process.name)
            page = deltas.remembered(known.page if known else None, process.page)
            self._known[process.name] = _Known(page, process.counted_at, at)
        gone = at - REMEMBERED_SECONDS
        self._known = {name: known for name, known in self._known.items() if known.heard_at > gone}
        self._looked_at = at

    def _is_newer(self, process: Process) -> bool:
        """A page always is; Prometheus may have scraped nothing since."""
        known = self._known.get(process.name)
        return known is None or not process.counted_at or process.counted_at >= known.counted_at + APART_SECONDS

    def _before(self, process: Process) -> Page | None:
        """What its counters are compared with; None: nothing, they are a baseline.

        A process that has started since we last looked began at nought. So did a counter that is new, but not if all are: then
        a label was added to them.
        """
        known = self._known.get(process.name)
        if known is None:
            return Page() if process.started_at > self._looked_at else None
        is_renamed = known.page.counters and known.page.counters.keys().isdisjoint(process.page.counters)
        return None if is_renamed else known.page

"""Track the counters of each process behind a scrape target, to compute their increases (pure).

One address may stand for several processes: those that a Prometheus server scrapes, or those behind a load balancer,
which respond in turn. Each is compared with its own values as last written to the ledger.
"""

from collections import Counter
from collections.abc import Iterable
from math import inf
from typing import NamedTuple

from collector.scrape import deltas
from collector.scrape.exposition import ScrapedPage

FORGET_AFTER_SECONDS = 3600.0
"""A process that is absent from successful scrapes for this long is forgotten."""
MIN_SAMPLE_GAP_SECONDS = 1.0
"""The margin by which a sample must be newer, since paired Prometheus servers differ in scrape times and clocks."""


class ProcessSnapshot(NamedTuple):
    """One process's counters at one moment, as values by sorted label set.

    ``buckets`` holds the duration histogram's samples, which have the label ``le``. ``name`` distinguishes the process
    from others behind the same target. ``started_at`` and ``counted_at`` are epoch seconds, or 0 if unknown.
    """

    name: str
    counters: dict[str, float]
    buckets: dict[str, float]
    started_at: float = 0.0
    counted_at: float = 0.0
    build: str = "{}"
    """The labels of the process's build-info metric."""

    @property
    def page(self) -> ScrapedPage:
        """The counters and buckets as one page, since a restart resets them together."""
        return ScrapedPage(counters=self.counters | self.buckets)


class _ProcessBaseline(NamedTuple):
    """A process's counters as last written to the ledger. ``heard_at`` is the time of that scrape."""

    page: ScrapedPage
    counted_at: float
    heard_at: float


class ProcessTracker:
    """The baselines of all known processes behind one target."""

    def __init__(self) -> None:
        self._known: dict[str, _ProcessBaseline] = {}
        self._last_scrape_at = inf

    def increases(self, processes: Iterable[ProcessSnapshot]) -> Counter[str]:
        """Return the increase of each counter, summed over the processes."""
        increases: Counter[str] = Counter()
        for process in filter(self._is_newer, processes):
            increases.update(deltas.increases(self._baseline_for(process), process.page))
        return increases

    def commit(self, processes: Iterable[ProcessSnapshot], at: float) -> None:
        """Make these snapshots the baselines for the next scrape, once their increases are stored."""
        for process in filter(self._is_newer, processes):
            known = self._known.get(process.name)
            page = deltas.next_baseline(known.page if known else None, process.page)
            self._known[process.name] = _ProcessBaseline(page, process.counted_at, at)
        cutoff = at - FORGET_AFTER_SECONDS
        self._known = {name: known for name, known in self._known.items() if known.heard_at > cutoff}
        self._last_scrape_at = at

    def _is_newer(self, process: ProcessSnapshot) -> bool:
        """Return False if Prometheus has no newer sample of the process. A directly scraped page is always newer."""
        known = self._known.get(process.name)
        return (
            known is None or not process.counted_at or process.counted_at >= known.counted_at + MIN_SAMPLE_GAP_SECONDS
        )

    def _baseline_for(self, process: ProcessSnapshot) -> ScrapedPage | None:
        """Return the page to compare the process with, or None if its current values are only a baseline.

        A process that started after the last scrape began at zero. So did a new counter, unless all counters are new,
        which means that a label was added to them.
        """
        known = self._known.get(process.name)
        if known is None:
            return ScrapedPage() if process.started_at > self._last_scrape_at else None
        is_renamed = known.page.counters and known.page.counters.keys().isdisjoint(process.page.counters)
        return None if is_renamed else known.page

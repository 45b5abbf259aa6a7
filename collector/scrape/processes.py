"""Track the counters of each process behind a scrape target, to compute their increases (pure).

One address may stand for several processes. A Prometheus server reports all the processes that it scrapes, and a load
balancer lets its backends respond in turn. Each process therefore has its own baseline: the counter values from its
last scrape that was stored.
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
"""A sample counts as new only if it is at least this much later than the previous one.

The margin is needed because redundant Prometheus servers differ slightly in their scrape times and clocks.
"""


class ProcessSnapshot(NamedTuple):
    """One process's counters at one moment, as values by sorted label set.

    ``name`` distinguishes the process from others behind the same target. ``buckets`` holds the duration histogram's
    samples, which have the label ``le``. ``started_at`` is the process's start time, and ``counted_at`` the time at
    which Prometheus sampled it. Both are epoch seconds, or 0 if unknown.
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
    """A process's counters at its last stored scrape. ``scraped_at`` is the time of that scrape."""

    page: ScrapedPage
    counted_at: float
    scraped_at: float


class ProcessTracker:
    """The baselines of all known processes behind one target."""

    def __init__(self) -> None:
        self._baselines: dict[str, _ProcessBaseline] = {}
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
            baseline = self._baselines.get(process.name)
            page = deltas.next_baseline(baseline.page if baseline else None, process.page)
            self._baselines[process.name] = _ProcessBaseline(page, process.counted_at, at)
        cutoff = at - FORGET_AFTER_SECONDS
        self._baselines = {name: baseline for name, baseline in self._baselines.items() if baseline.scraped_at > cutoff}
        self._last_scrape_at = at

    def _is_newer(self, process: ProcessSnapshot) -> bool:
        """Return False if Prometheus has no newer sample of the process. A directly scraped page is always newer."""
        baseline = self._baselines.get(process.name)
        return (
            baseline is None
            or not process.counted_at
            or process.counted_at >= baseline.counted_at + MIN_SAMPLE_GAP_SECONDS
        )

    def _baseline_for(self, process: ProcessSnapshot) -> ScrapedPage | None:
        """Return the page to compare the process with, or None if its current values are only a baseline.

        A process that started after the last scrape is compared with an empty page, because its counters began at zero.
        If a known process has none of its previous counters, a label was added to them all. Their values are then not
        new requests, so None is returned.
        """
        baseline = self._baselines.get(process.name)
        if baseline is None:
            return ScrapedPage() if process.started_at > self._last_scrape_at else None
        is_renamed = baseline.page.counters and baseline.page.counters.keys().isdisjoint(process.page.counters)
        return None if is_renamed else baseline.page

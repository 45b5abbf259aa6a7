"""The collector's real scraper as a process of a world, and a ledger that sums what the collector has taken."""

import time
from collections import Counter, defaultdict
from collections.abc import Callable
from contextlib import nullcontext

from prometheus_client import CollectorRegistry

from collector.ingest.metrics import Metrics
from collector.scrape.scraper import Scraper
from fivenines_core.model.renames import Renames
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.totals import Totals, sum_rows
from tests.worlds.playing.probing import Collector
from tests.worlds.playing.processes import Process


class ScraperProcess(Process):
    """The scraper, which forgets its baselines whenever it stops."""

    def __init__(self, config, collector: Collector) -> None:
        super().__init__("scraper")
        self._config, self._collector = config, collector

    async def start(self) -> None:
        """Start with the latest configuration."""
        metrics = Metrics(CollectorRegistry())
        scraper = Scraper(self._config, self._collector, metrics, clock=time.time, session=lambda **_: nullcontext())
        self._spawn(scraper.run())

    async def stop(self) -> None:
        """Stop scraping."""
        await self._cancel()

    kill = stop

    async def reload(self, config) -> None:
        """Restart if the collector's settings have changed."""
        if config != self._config:
            self._config = config
            await self.stop()
            await self.start()


class Ledger:
    """The five-minute sums of a collector's entries."""

    def __init__(self, collector: Collector, renames: Callable[[], Renames]) -> None:
        self._collector, self._renames = collector, renames

    async def totals(self, kind: str, start: float, end: float, parts: str = "all") -> Totals:
        """Return the sums of the intervals that begin in that time."""
        entries = self._collector.entries
        if not entries or end < entries[0].received_at - 3600:  # the engine asks for each of the last 90 days
            return Totals.empty(kind)
        sums = defaultdict(Counter)
        for entry in entries:
            for reading in entry.expanded().readings:
                sums[reading.series, interval_of(reading.at)].update(reading.counts)
        rows = [
            IntervalRow(series=self._renames().series(series), start=interval, version=0, counts=counts)
            for (series, interval), counts in sums.items()
            if start <= interval < end
        ]
        return sum_rows(kind, rows)

    async def excluded_times(self) -> list:
        """Return nothing: the people of a world exclude time only by maintenance windows."""
        return []

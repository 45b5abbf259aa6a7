"""The collector's real scraper as a process of a world, and a ledger that sums what the collector has taken."""

import time
from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from contextlib import nullcontext
from pathlib import Path

from prometheus_client import CollectorRegistry

from collector.ingest.metrics import Metrics
from collector.ledger.slot_sums import SlotSums
from collector.scrape.checkpoint_files import CheckpointFiles
from collector.scrape.network import Network
from collector.scrape.scraper import Scraper
from fivenines_core.model.late_counts import by_interval
from fivenines_core.model.renames import Renames
from fivenines_core.wire.codec import IntervalRow, encode
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.totals import Totals, sum_rows
from tests.worlds.playing.probing import Collector
from tests.worlds.playing.processes import Process


async def _only_address(_host: str) -> list[str]:
    return ["192.0.2.1"]


class ScraperProcess(Process):
    """The scraper, which keeps its checkpoints in a folder."""

    def __init__(self, config, collector: Collector, folder: Path) -> None:
        super().__init__("scraper")
        self._folder = folder / "scraped"
        self._config, self._collector = config, collector

    async def start(self) -> None:
        """Start with the latest configuration."""
        metrics = Metrics(CollectorRegistry())
        checkpoints = CheckpointFiles(
            self._folder, "world", self._newest, self._read_feed, Renames(self._config.renamed)
        )
        network = Network(self._config.scrape_timeout_seconds, lambda **_: nullcontext(), _only_address)
        scraper = Scraper(self._config, self._collector, metrics, network, clock=time.time, checkpoints=checkpoints)
        self._spawn(scraper.run())

    def _newest(self) -> int:
        return self._collector.entries[-1].cursor if self._collector.entries else 0

    async def _read_feed(self, after: int, limit: int) -> tuple[None, list[bytes]]:
        later = [entry for entry in self._collector.entries if entry.cursor > after]
        return None, [encode(entry) for entry in later[:limit]]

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
    """The five-minute sums and the slots of a collector's entries, and the sums of the ``past`` before them."""

    def __init__(self, collector: Collector, renames: Callable[[], Renames], past: Sequence[IntervalRow] = ()) -> None:
        self._collector, self._renames, self._past = collector, renames, past
        self._start_sums()

    def _start_sums(self) -> None:
        self._counts = defaultdict(Counter)
        self._slots = SlotSums()
        self._summed_entries = 0
        self._summed_under = self._renames()

    def _add_new_entries(self) -> None:
        """Sum each entry only once, unless a service has been renamed."""
        if self._renames() != self._summed_under:
            self._start_sums()
        for entry in self._collector.entries[self._summed_entries :]:
            self._slots.add(self._renames().entry(entry))
            for reading in entry.expanded().readings:
                for portion in by_interval(reading):
                    self._counts[portion.series, interval_of(portion.at)].update(portion.counts)
        self._summed_entries = len(self._collector.entries)

    async def totals(self, kind: str, start: float, end: float, parts: str = "all") -> Totals:
        """Return the sums of the intervals that begin in that time."""
        entries = self._collector.entries
        past = [row for row in self._past if start <= row.start < end]
        if not entries or end < entries[0].received_at - 3600:  # the engine asks for each of the last 90 days
            return sum_rows(kind, past)
        self._add_new_entries()
        if kind == "slots":
            slots = self._slots.totals()
            return slots.take((start <= slots.start) & (slots.start < end))
        rows = [
            IntervalRow(series=self._renames().series(series), start=interval, version=0, counts=counts)
            for (series, interval), counts in self._counts.items()
            if start <= interval < end
        ]
        return sum_rows(kind, [*past, *rows])

    async def excluded_times(self) -> list:
        """Return nothing: the people of a world exclude time only by maintenance windows."""
        return []

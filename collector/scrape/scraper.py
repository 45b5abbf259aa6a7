"""Scrape every configured server periodically, and write its request counts to the ledger (shell)."""

import asyncio
import time
from collections.abc import Callable
from dataclasses import replace

import aiohttp

from collector.config import CollectorConfig
from collector.ingest.metrics import Metrics
from collector.ledger.writer import LedgerWriter
from collector.past.reading import LedgerAccess
from collector.scrape.checkpoint_files import CheckpointFiles
from collector.scrape.leads import CounterTallies
from collector.scrape.network import Network
from collector.scrape.page_target import PageTarget, Scraping
from collector.scrape.parts import ServiceParts
from collector.scrape.phases import phases_of
from collector.scrape.prometheus_past import PrometheusPast
from collector.scrape.prometheus_reader import PrometheusReader
from collector.scrape.reader import ScrapeReader
from collector.scrape.reading import Poller
from collector.scrape.recorder import ScrapeRecorder
from collector.scrape.store_reader import StoreReader
from fivenines_core.wire.internal_problems import service_component
from fivenines_core.wire.series import ScrapeState

REPEAT_SECONDS = 10.0
"""All targets' states are published again this often, so that an alarm engine that starts late learns them."""


class Scraper:
    """Scrapes each target once per interval, in small groups.

    ``checkpoints`` let metrics pages be counted across a restart. With ``ledger``, earlier counts and gaps are imported
    from each Prometheus.
    """

    def __init__(
        self,
        config: CollectorConfig,
        writer: LedgerWriter,
        metrics: Metrics,
        network: Network,
        *,
        clock: Callable[[], float] = time.time,
        checkpoints: CheckpointFiles | None = None,
        ledger: LedgerAccess | None = None,
    ) -> None:
        sources = {
            target.name: service_component(counters.service, counters.counted_by)
            for counters in config.service_counters
            for target in counters.targets
        }
        round_seconds = 2 * config.scrape_interval_seconds + config.scrape_timeout_seconds
        self._recorder = ScrapeRecorder(writer, metrics, sources, clock, round_seconds)
        self._scraping = Scraping(network, self._recorder, checkpoints, clock, config.scrape_interval_seconds)
        parts_per_service = [
            ServiceParts(counters, config.published_parts, config.probed_paths.get(counters.service, ()))
            for counters in config.service_counters
        ]
        metrics.parts_overflowed.set_function(lambda: sum(parts.overflowed for parts in parts_per_service))
        self._pasts: dict[str, PrometheusPast] = {}
        self._pages: dict[str, PageTarget] = {}
        self._targets: list[ScrapeReader | PageTarget] = [*map(StoreReader, config.scraped)]
        for counters, parts in zip(config.service_counters, parts_per_service, strict=True):
            if counters.leads:
                tallies = CounterTallies(counters, config.customers.replica_labels)
                self._recorder.tallies |= {target.name: tallies for target in counters.targets}
            for target in filter(config.should_scrape, counters.targets):
                if counters.source == "prometheus":
                    reader = PrometheusReader(counters, target, parts, config.customers.replica_labels)
                    self._targets += [reader, reader.durations]
                    if ledger:
                        self._pasts[target.name] = PrometheusPast(counters, target, network, ledger)
                        reader.counted_before = self._pasts[target.name].counted_until
                else:
                    self._pages[target.name] = PageTarget(counters, target, parts, self._scraping)
                    self._targets.append(self._pages[target.name])

    def states(self) -> list[ScrapeState]:
        """Return each target's latest state, in configuration order. Targets not yet scraped are left out."""
        return [self._with_progress(state) for each in self._targets if (state := self._recorder.state_of(each.target))]

    def _with_progress(self, state: ScrapeState) -> ScrapeState:
        """Add how far a service's target has been read, and the notes on the import of a Prometheus' past."""
        if page := self._pages.get(state.target):
            return replace(state, progress=page.progress)
        past = self._pasts.get(state.target)
        if past is None:
            return state
        warnings = (*past.reading.notes, *state.warnings)
        return replace(state, warnings=warnings, is_reading_past=past.reading.is_unfinished, progress=past.progress)

    async def run(self) -> None:
        """Scrape until cancelled."""
        if not self._targets:
            return
        await self._resume_pages()
        phases = phases_of(len(self._targets), self._scraping.interval_seconds)
        async with self._scraping.network.session() as session, asyncio.TaskGroup() as group:
            for target, phase in zip(self._targets, phases, strict=True):
                if isinstance(target, PageTarget):
                    group.create_task(target.run(phase))
                else:
                    group.create_task(self._scrape_periodically(target, session, phase))
            for past in self._pasts.values():
                group.create_task(past.run())
            group.create_task(self._report_periodically())

    async def _resume_pages(self) -> None:
        """Give the servers of services their checkpoints. Prometheus keeps the past itself."""
        found = await asyncio.gather(*(page.find_servers() for page in self._pages.values()))
        if checkpoints := self._scraping.checkpoints:
            await checkpoints.resume([reader for readers in found for reader in readers], self._scraping.clock())

    async def _scrape_periodically(self, reader: ScrapeReader, session: aiohttp.ClientSession, phase: float) -> None:
        poller = Poller(reader, session, self._scraping.clock, phase)
        past = self._pasts.get(reader.target.name)
        while True:
            await poller.wait(self._scraping.interval_seconds)
            with self._recorder.surviving_errors(reader.target):
                if reader.urls:  # a reader of summed durations has none until a period is due
                    result, at = await poller.read()
                    bookmarks = await past.bookmarks_for(result) if past else ()
                    await self._recorder.record(reader.target, result, at, bookmarks=bookmarks)

    async def _report_periodically(self) -> None:
        while True:
            await asyncio.sleep(REPEAT_SECONDS)
            await self._recorder.report(self.states())

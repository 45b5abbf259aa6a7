"""Entry point of the collector process: build its components and run them behind the HTTP server (shell).

An optional feature is imported only if it is configured. Where ``ledger`` is a string, it is the ledger's name.
"""

import asyncio
import time
from collections.abc import Callable, Coroutine
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import aiohttp
from aiohttp import web
from prometheus_client import CollectorRegistry

from collector.api.confirmations import ConfirmationApi
from collector.api.http import listening, load_access
from collector.api.routes import CollectorApi
from collector.api.totals_page import TotalsCollector
from collector.clients.receivers import ClientReceivers
from collector.config import CollectorConfig
from collector.dynamodb_wiring import BulkCounters, build_sdk_listener
from collector.ingest.metrics import Metrics
from collector.ingest.scrape_problems import clear_removed_targets
from collector.ledger.bookmarks import Bookmarks
from collector.ledger.housekeeping import Housekeeper
from collector.ledger.ledger import Ledger
from collector.ledger.upkeep import FileUpkeep
from collector.ledger.writer import LedgerWriter
from collector.past.reading import LedgerAccess
from collector.queries.ledger import LedgerReader
from fivenines_core.io import disk_watch
from fivenines_core.io.http_client import http_session
from fivenines_core.model.renames import Renames
from fivenines_core.wire.series import ScrapeState
lazy from collector.export.metrics import RemoteWriteMetrics
lazy from collector.export.sender import RemoteWriteSender
lazy from collector.history.index import HistoryIndex
lazy from collector.history.retention import HistoryMaintainer, open_history
lazy from collector.jetstream.intake import JetStreamIntake
lazy from collector.logs.wiring import AccessLogs
lazy from collector.scrape.checkpoint_files import CheckpointFiles
lazy from collector.scrape.network import Network
lazy from collector.scrape.scraper import Scraper
lazy from collector.scrape.server_outcomes import ServerOutcomeJoiner

if TYPE_CHECKING:  # a dataclass reads the types of its fields, which would carry out a lazy import
    from collector.history.reading import History

type Task = Callable[[], Coroutine[Any, Any, None]]


@dataclass(frozen=True, slots=True)
class Collector:
    """The components of one collector, wired together.

    ``history`` is the long-term Parquet storage, or None if it is disabled. ``clients`` receives clients' own
    metrics, and ``counters`` receives bulk counters. ``tasks`` are the background loops that run beside the server.
    """

    config: CollectorConfig
    metrics: Metrics
    ledger: Ledger
    writer: LedgerWriter
    history: History | None
    reader: LedgerReader
    confirmations: ConfirmationApi
    clients: ClientReceivers
    counters: BulkCounters
    bookmarks: Bookmarks
    api: CollectorApi
    tasks: tuple[Task, ...]

    async def close(self) -> None:
        """Flush pending writes, then close all files."""
        await self.counters.close()
        await self.writer.close()
        await asyncio.to_thread(self.reader.close)
        self.ledger.close()


def _listen_http(collector: Collector) -> AbstractAsyncContextManager[None]:
    return listening(collector.config, collector.api.build_application(), collector.metrics)


@dataclass(frozen=True, slots=True)
class Ports:
    """The collector's external dependencies, which a simulation replaces. Threads are left to the event loop.

    ``clock`` returns UTC seconds; ``session`` creates the HTTP client for requests to servers; ``listen`` accepts
    connections for the duration of its ``async with`` block; ``watch_disk`` warns before the disk is full.
    """

    clock: Callable[[], float] = time.time
    session: Callable[..., aiohttp.ClientSession] = http_session
    listen: Callable[[Collector], AbstractAsyncContextManager[None]] = _listen_http
    watch_disk: Callable[[Path, str], Coroutine[Any, Any, None]] = disk_watch.watch_disk


async def run(config: CollectorConfig, ready: asyncio.Event | None = None, ports: Ports | None = None) -> None:
    """Run the collector until cancelled.

    Sets ``ready`` once batches are accepted. Raises :class:`collector.ledger.file.LedgerError` when the folder is in
    use or holds a ledger that this program cannot write, and ``OSError`` when the address cannot be bound.
    """
    ports = ports or Ports()
    collector = build(config, ports)
    try:
        if collector.history is not None:  # load it before the first query can arrive
            await asyncio.to_thread(collector.history.load_from_index)
        await collector.counters.start()
        await collector.bookmarks.start()
        async with ports.listen(collector), asyncio.TaskGroup() as group:
            for task in collector.tasks:
                group.create_task(task())
            if ready is not None:
                ready.set()
    finally:
        await collector.close()


def build(config: CollectorConfig, ports: Ports) -> Collector:
    """Create and wire all components without starting any. Call it on the loop, and close the result afterwards."""
    clock, access = ports.clock, load_access(config)
    renames = Renames(config.renamed)
    ledger = Ledger(config.data_dir, renames=renames, clock=clock)
    history = _open_history_if_enabled(config)
    writer = LedgerWriter(ledger, clock=clock)
    reader = LedgerReader(
        config.data_dir, history, renames=renames, feed_tail=ledger.feed_tail, kept_share=config.kept_share
    )
    registry = CollectorRegistry()
    metrics = Metrics(registry)
    confirmations = ConfirmationApi(config.confirm_asks_per_minute, registry, clock)
    clients = ClientReceivers(config, writer, registry, ledger, clock=clock)
    counters = BulkCounters(config, registry, clock)
    writer.status.on_commit = metrics.record_commit
    writer.status.on_stored.append(confirmations.on_stored)
    totals_collector = TotalsCollector(slow_ms=config.slow_ms_by_service) if config.expose_merged else None
    if totals_collector is not None:
        totals_collector.totals.set_published_parts(config.published_parts)
        writer.status.on_stored.append(totals_collector.record)
    bookmarks = Bookmarks(writer, ledger.read_bookmarks(), _bookmark_owners(config), renames)
    shared = LedgerAccess(config, writer, reader, bookmarks, clock)
    scraped_states, tasks = _build_scraping(shared, ports, metrics, ledger.name)
    list_states = [scraped_states, clients.states]
    optional_routes: list[Callable[[web.UrlDispatcher], None]] = [
        partial(counters.add_routes, may_write=access.may_write),
        clients.add_routes,
    ]
    if config.own_logs:
        logs = AccessLogs(shared, access.may_write)
        tasks.append(logs.run)
        list_states.append(logs.states)
        optional_routes.append(logs.add_routes)
    if config.customers.csm_port:
        tasks.append(build_sdk_listener(clients.context, writer, ledger).run)
    tasks += [counters.run, reader.keep_parts_rolled_up]
    tasks += _build_maintenance(config, ports, ledger, writer, history=history, metrics=metrics)
    if config.jetstream is not None:
        folder, late = config.data_dir, config.late_seconds
        intake = JetStreamIntake(config.jetstream, writer, metrics, data_dir=folder, late_seconds=late, clock=clock)
        confirmations.add_listener(intake.queue_confirmations)
        tasks.append(intake.run)
    tasks += _build_remote_write_senders(config, ledger.name, reader, writer, registry, clock=clock)
    api = CollectorApi(
        writer=writer,
        reader=reader,
        metrics=metrics,
        registry=registry,
        optional_routes=optional_routes,
        confirmations=confirmations,
        targets=lambda: [state for states in list_states for state in states()],
        access=access,
        totals_collector=totals_collector,
        late_seconds=config.late_seconds,
        body_seconds=config.request_seconds,
        clock=clock,
    )
    return Collector(
        config, metrics, ledger, writer, history, reader, confirmations, clients, counters, bookmarks, api, tuple(tasks)
    )


def _bookmark_owners(config: CollectorConfig) -> set[str]:
    """Return the names whose bookmarks (notes on how far a source has been counted) are kept. Others are deleted."""
    targets = (target for counters in config.service_counters for target in counters.targets)
    scraped = {target.name for target in targets if config.should_scrape(target)}
    return scraped | {log.name for log in config.own_logs} | set(config.services_with_a_past)


def _build_maintenance(
    config: CollectorConfig,
    ports: Ports,
    ledger: Ledger,
    writer: LedgerWriter,
    *,
    history: History | None,
    metrics: Metrics,
) -> list[Task]:
    """Return the background tasks that look after the stored data and its disk."""
    tasks: list[Task] = [
        Housekeeper(config, writer, metrics, clock=ports.clock).run,
        FileUpkeep(ledger, writer, ports.clock).run,
        partial(ports.watch_disk, config.data_dir, "collector"),
    ]
    if history is not None:
        tasks.append(HistoryMaintainer(config, history, writer, metrics, clock=ports.clock).run)
    return tasks


def _open_history_if_enabled(config: CollectorConfig) -> History | None:
    """Open the history if it is enabled. It is imported late, because the Parquet library takes 30 MB of memory."""
    if not config.history.enabled:
        return None
    return open_history(config, HistoryIndex(config.data_dir))


def _build_scraping(
    shared: LedgerAccess, ports: Ports, metrics: Metrics, ledger: str
) -> tuple[Callable[[], list[ScrapeState]], list[Task]]:
    """Return a function that lists the states of the scraped servers, and the tasks that query them."""
    config = shared.config
    writer = shared.writer
    clear_removed_targets(config)
    if not (config.scrape or config.service_counters):
        # With no router to ask about a failed probe, only the metric of such look-ups is kept up to date.
        writer.status.on_stored.append(metrics.count_unknown_routers)
        return list, []  # calling ``list`` gives no states
    checkpoints = CheckpointFiles(
        config.data_dir / "scraped",
        ledger,
        lambda: writer.status.newest,
        shared.reader.feed.read,
        Renames(config.renamed),
    )
    network = Network(config.scrape_timeout_seconds, ports.session)
    scraper = Scraper(config, writer, metrics, network, clock=ports.clock, checkpoints=checkpoints, ledger=shared)
    joiner = ServerOutcomeJoiner(config, writer, metrics, session=ports.session)
    writer.status.on_stored.append(joiner.on_stored)
    return scraper.states, [scraper.run, joiner.run]


def _build_remote_write_senders(
    config: CollectorConfig,
    ledger: str,
    reader: LedgerReader,
    writer: LedgerWriter,
    registry: CollectorRegistry,
    *,
    clock: Callable[[], float],
) -> list[Task]:
    """Create the remote-write senders.

    This happens before any batch is accepted, so that a new receiver misses none.
    """
    if not config.remote_write:
        return []
    metrics = RemoteWriteMetrics(registry)
    return [
        RemoteWriteSender(
            receiver,
            folder=config.data_dir,
            ledger=ledger,
            reader=reader,
            writer=writer,
            metrics=metrics,
            published_parts=config.published_parts,
            clock=clock,
        ).run
        for receiver in config.remote_write
    ]

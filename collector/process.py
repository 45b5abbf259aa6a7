"""The collector as a program: its parts, wired up, and the HTTP server before them (shell)."""

import asyncio
import time
from collections.abc import Callable, Coroutine
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import aiohttp
from prometheus_client import CollectorRegistry

from collector.api.confirmations import BoardApi
from collector.api.counters import CountersApi
from collector.api.http import access_of, listening
from collector.api.jetstream import JetStreamIntake
from collector.api.routes import Api
from collector.config import CollectorConfig
from collector.customers.receivers import CustomerReceivers
from collector.export.metrics import RemoteWriteFigures
from collector.export.page import MergedPage
from collector.export.sender import Sender
from collector.ingest.metrics import Metrics
from collector.ingest.submission import Submission
from collector.ledger.housekeeping import Housekeeper
from collector.ledger.ledger import Ledger
from collector.ledger.writer import Writer
from collector.queries.ledger import Reader
from collector.scrape.request_fates import Joiner
from collector.scrape.scraper import Scraper

if TYPE_CHECKING:
    from collector.history.reading import History


@dataclass(frozen=True, slots=True)
class Collector:
    """One collector's parts, wired up. ``tasks``: what runs beside the requests."""

    config: CollectorConfig
    metrics: Metrics
    ledger: Ledger
    writer: Writer
    history: "History | None"
    reader: Reader
    board: BoardApi
    customers: CustomerReceivers
    counters: CountersApi
    api: Api
    tasks: tuple[Callable[[], Coroutine[Any, Any, None]], ...]

    async def close(self) -> None:
        """Write what waits, then let go of all files."""
        await self.counters.close()
        await self.writer.close()
        await asyncio.to_thread(self.reader.close)
        self.ledger.close()


def _over_http(collector: Collector) -> AbstractAsyncContextManager[None]:
    return listening(collector.config, collector.api.application(), collector.metrics)


@dataclass(frozen=True, slots=True)
class Ports:
    """What is outside of a collector, and other in a simulation. Threads are the event loop's own matter.

    ``clock``: UTC; ``session``: makes what servers are asked with; ``listen``: lets others in as long as the block lasts.
    """

    clock: Callable[[], float] = time.time
    session: Callable[..., aiohttp.ClientSession] = aiohttp.ClientSession
    listen: Callable[[Collector], AbstractAsyncContextManager[None]] = _over_http


async def run(config: CollectorConfig, ready: asyncio.Event | None = None, ports: Ports | None = None) -> None:
    """Collect until cancelled.

    Sets ``ready`` once batches are accepted. Raises :class:`collector.ledger.file.LedgerError` when the folder is in use or
    holds a ledger that is not ours to write, and ``OSError`` when the address cannot be had.
    """
    ports = ports or Ports()
    collector = build(config, ports)
    try:
        if collector.history is not None:  # known before the first question can come
            await asyncio.to_thread(collector.history.recall)
        await collector.counters.start()
        async with ports.listen(collector), asyncio.TaskGroup() as group:
            for task in collector.tasks:
                group.create_task(task())
            if ready is not None:
                ready.set()
    finally:
        await collector.close()


def build(config: CollectorConfig, ports: Ports) -> Collector:
    """Every part of a collector, wired up; call it on the loop. Nothing runs yet; :meth:`Collector.close` it."""
    clock, access = ports.clock, access_of(config)
    ledger = Ledger(config.data_dir)
    history = _opened_history(config)
    writer, reader = Writer(ledger, clock=clock), Reader(config.data_dir, history)
    registry = CollectorRegistry()
    metrics = Metrics(registry)
    board = BoardApi(config.confirm_asks_per_minute, registry, clock)
    joiner = Joiner(config, writer, metrics, session=ports.session)
    scraper = Scraper(config, writer, metrics, clock=clock, session=ports.session)
    customers = CustomerReceivers(config, writer, registry, ledger, clock=clock)
    counters = CountersApi(config, registry, clock)
    merged = MergedPage() if config.expose_merged else None
    writer.figures.on_commit = metrics.committed
    writer.figures.on_stored = _each(joiner.stored, board.stored, *([merged.stored] if merged else []))
    housekeeper = Housekeeper(config, writer, metrics, clock=clock)
    tasks = [counters.run, scraper.run, joiner.run, customers.run, housekeeper.run]
    if history is not None:
        from collector.history.retention import Keeper  # noqa: PLC0415 (loaded with the history)

        tasks.append(Keeper(config, history, writer, metrics, clock=clock).run)
    if config.jetstream is not None:
        folder, late = config.data_dir, config.late_seconds
        intake = JetStreamIntake(config.jetstream, writer, metrics, data_dir=folder, late_seconds=late, clock=clock)
        board.listen(intake.ask)
        tasks.append(intake.run)
    tasks += [sender.run for sender in _senders(config, ledger.name, reader, writer, registry, clock=clock)]
    api = Api(
        writer=writer,
        reader=reader,
        metrics=metrics,
        registry=registry,
        counters=counters,
        customers=customers,
        board=board,
        targets=scraper.states,
        access=access,
        merged=merged,
        late_seconds=config.late_seconds,
        body_seconds=config.request_seconds,
        clock=clock,
    )
    return Collector(config, metrics, ledger, writer, history, reader, board, customers, counters, api, tuple(tasks))


def _opened_history(config: CollectorConfig) -> "History | None":
    """Parquet takes 30 MB of memory, so who keeps no history does not load it."""
    if not config.history.enabled:
        return None
    from collector.history.index import Index  # noqa: PLC0415
    from collector.history.retention import open_history  # noqa: PLC0415

    return open_history(config, Index(config.data_dir))


def _each(*listeners: Callable[[Submission, float], None]) -> Callable[[Submission, float], None]:
    """Who hears of what is durable."""

    def stored(submission: Submission, received_at: float) -> None:
        for listener in listeners:
            listener(submission, received_at)

    return stored


def _senders(
    config: CollectorConfig,
    ledger: str,
    reader: Reader,
    writer: Writer,
    registry: CollectorRegistry,
    *,
    clock: Callable[[], float],
) -> list[Sender]:
    """Made before the first batch is taken, so that a new receiver misses none."""
    if not config.remote_write:
        return []
    figures = RemoteWriteFigures(registry)
    return [
        Sender(one, folder=config.data_dir, ledger=ledger, reader=reader, writer=writer, figures=figures, clock=clock)
        for one in config.remote_write
    ]

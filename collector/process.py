"""Entry point of the collector process: build its components and run them behind the HTTP server (shell)."""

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
    """The components of one collector, wired together.

    ``tasks`` are the background loops that run beside the server.
    """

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
        """Flush pending writes, then close all files."""
        await self.counters.close()
        await self.writer.close()
        await asyncio.to_thread(self.reader.close)
        self.ledger.close()


def _over_http(collector: Collector) -> AbstractAsyncContextManager[None]:
    return listening(collector.config, collector.api.application(), collector.metrics)


@dataclass(frozen=True, slots=True)
class Ports:
    """The collector's external dependencies, which a simulation replaces. Threads are left to the event loop.

    ``clock`` returns UTC seconds; ``session`` creates the HTTP client for requests to servers; ``listen`` accepts
    connections for the duration of its ``async with`` block.
    """

    clock: Callable[[], float] = time.time
    session: Callable[..., aiohttp.ClientSession] = aiohttp.ClientSession
    listen: Callable[[Collector], AbstractAsyncContextManager[None]] = _over_http


async def run(config: CollectorConfig, ready: asyncio.Event | None = None, ports: Ports | None = None) -> None:
    """Run the collector until cancelled.

    Sets ``ready`` once batches are accepted. Raises :class:`collector.ledger.file.LedgerError` when the folder is in
    use or holds a ledger that this program cannot write, and ``OSError`` when the address cannot be bound.
    """
    ports = ports or Ports()
    collector = build(config, ports)
    try:
        if collector.history is not None:  # load it before the first query can arrive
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
    """Create and wire all components without starting any. Call it on the loop, and close the result afterwards."""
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
    """Open the history if it is enabled. It is imported late, because the Parquet library takes 30 MB of memory."""
    if not config.history.enabled:
        return None
    from collector.history.index import Index  # noqa: PLC0415
    from collector.history.retention import open_history  # noqa: PLC0415

    return open_history(config, Index(config.data_dir))


def _each(*listeners: Callable[[Submission, float], None]) -> Callable[[Submission, float], None]:
    """Return one callback that passes each durably stored submission to all ``listeners``."""

    def notify_all(submission: Submission, received_at: float) -> None:
        for listener in listeners:
            listener(submission, received_at)

    return notify_all


def _senders(
    config: CollectorConfig,
    ledger: str,
    reader: Reader,
    writer: Writer,
    registry: CollectorRegistry,
    *,
    clock: Callable[[], float],
) -> list[Sender]:
    """Create the remote-write senders.

    This happens before any batch is accepted, so that a new receiver misses none.
    """
    if not config.remote_write:
        return []
    stats = RemoteWriteFigures(registry)
    return [
        Sender(
            receiver, folder=config.data_dir, ledger=ledger, reader=reader, writer=writer, figures=stats, clock=clock
        )
        for receiver in config.remote_write
    ]

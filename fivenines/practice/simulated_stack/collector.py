"""Run the production collector in a simulated drill, with direct calls in place of HTTP (shell).

Canaries send the collector batches of probe results. The collector stores them, and the alarm engine reads them in
order from the collector's feed. The collector also passes on confirmation requests, which ask canaries to repeat a
probe that has failed elsewhere.
"""

import asyncio
import random
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path

from canary.reporting.backlog import BoundBatch
from canary.reporting.confirmation_requests import RequestHandler
from canary.reporting.transport import SendResult
from cfa.feeds.port import FeedUnavailable
from collector import process
from collector.config import CollectorConfig
from collector.dynamodb.sdk.csm_listener import FLUSH_SECONDS
from collector.dynamodb_wiring import build_sdk_listener
from collector.ingest.batch import RejectedError
from fivenines.practice.simulated_stack.fake_http import new_session
from fivenines_core.io.tasks import wait_at_most
from fivenines_core.wire.codec import decode_feed
from fivenines_core.wire.confirmation import ConfirmationRequests
from fivenines_core.wire.series import FeedEntry

type TraceWriter = Callable[[str, str], None]
"""Appends an event to the trace, given its kind and text."""
COMMIT_SECONDS = (0.001, 0.006)
"""The range of time that a batch takes to arrive, be committed and be acknowledged."""


class SimulatedCollector:
    """A collector that can be stopped and restarted. Canaries send it batches, and the alarm engine reads its feed."""

    def __init__(self, config: CollectorConfig, rng: random.Random, write_trace: TraceWriter) -> None:
        # SDK events are passed in directly, not through a socket.
        customers = config.customers.model_copy(update={"csm_port": None})
        self._config = config.model_copy(update={"customers": customers})
        self._rng, self._write_trace = rng, write_trace
        self._collector: process.Collector | None = None
        self._listeners: list[RequestHandler] = []
        self._ended: asyncio.Future[None]
        self._running: asyncio.Task[None]

    @property
    def down(self) -> bool:
        """True while the collector is stopped."""
        return self._collector is None

    # --- lifecycle --------------------------------------------------------------------------------------------------

    async def start(self) -> None:
        """Start the collector and wait until it is ready."""
        ready = asyncio.Event()
        ports = process.Ports(clock=time.time, session=new_session, listen=self._listening, watch_disk=_ignore_disk)
        self._running = asyncio.create_task(process.run(self._config, ready, ports))
        await ready.wait()

    async def stop(self) -> None:
        """Stop the collector as if its process had died. Durable data survives until the next start."""
        self._running.cancel()
        await asyncio.wait([self._running])

    @asynccontextmanager
    async def _listening(self, collector: process.Collector) -> AsyncIterator[None]:
        """Make the collector reachable for the duration of the block. This replaces its HTTP server."""
        collector.confirmations.add_listener(self._notify_listeners)
        self._collector, self._ended = collector, asyncio.get_running_loop().create_future()
        self._sdk_listener = build_sdk_listener(collector.clients.context, collector.writer, collector.ledger)
        flushing = asyncio.create_task(self._flush_periodically())
        try:
            yield
        finally:
            flushing.cancel()
            self._collector = None
            self._ended.set_result(None)

    # --- customers ----------------------------------------------------------------------------------------------------------

    def receive_sdk_event(self, datagram: bytes) -> None:
        """Ingest an SDK's monitoring event, or drop it while the collector is down."""
        if self._collector is not None:
            self._sdk_listener.ingest(datagram, time.time())

    async def _flush_periodically(self) -> None:
        while True:
            await asyncio.sleep(FLUSH_SECONDS)
            await self._sdk_listener.flush()

    # --- canaries -----------------------------------------------------------------------------------------------------------

    async def ingest_batch(self, body: bytes) -> SendResult:
        """Ingest a batch as ``POST /v1/batches`` does, and return the outcome as a canary would classify it."""
        if self._collector is None:
            return SendResult.NOT_TAKEN
        await asyncio.sleep(self._rng.uniform(*COMMIT_SECONDS))
        if self._collector is None:
            return SendResult.IN_DOUBT
        try:
            await self._collector.api.ingest_batch(body)
        except RejectedError:
            return SendResult.REFUSED
        return SendResult.TAKEN

    def _notify_listeners(self, requests: ConfirmationRequests) -> None:
        for request in requests.asks:
            for listener in self._listeners:
                asyncio.get_running_loop().call_later(self._rng.uniform(*COMMIT_SECONDS), listener, request)

    def listen(self, listener: RequestHandler) -> Callable[[], None]:
        """Call ``listener`` with each new confirmation request, until the returned function is called."""
        self._listeners.append(listener)
        return lambda: self._listeners.remove(listener)

    # --- the feed (:class:`cfa.feeds.port.Feed`) ---------------------------------------------------------------------------------

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Return the entries after the cursor; raise :class:`~cfa.feeds.port.FeedUnavailable` while stopped."""
        await asyncio.sleep(self._rng.uniform(*COMMIT_SECONDS) / 2)
        if self._collector is None:
            raise FeedUnavailable("connection refused")
        reading = asyncio.create_task(_read_feed(self._collector, after, limit, wait_seconds))
        try:
            await asyncio.wait((reading, self._ended), return_when=asyncio.FIRST_COMPLETED)
            if self._ended.done():
                raise FeedUnavailable("connection reset")
            entries = reading.result()
        finally:
            reading.cancel()
        for entry in entries:
            requests = sum(sum(summary.counts.values()) for summary in entry.readings)
            self._write_trace("stored", f"{entry.cursor} of {entry.host}: {requests} requests")
        return entries


async def _ignore_disk(_folder: Path, _component: str) -> None:
    """Keep the real disk's free space out of the simulation."""


async def _read_feed(collector: process.Collector, after: int, limit: int, wait_seconds: float) -> list[FeedEntry]:
    """Long-poll the feed as ``GET /v1/feed`` does."""
    await wait_at_most(wait_seconds, collector.writer.wait_for_entry(after))
    _, entries = await collector.reader.feed.read(after, limit)
    return decode_feed(b"[" + b",".join(map(collector.writer.tallies.added_to, entries)) + b"]")


class SimulatedTransport:
    """A canary's :class:`~canary.reporting.transport.Transport` to the collector."""

    def __init__(self, collector: SimulatedCollector, name: str) -> None:
        self._collector, self.name = collector, name

    async def offer(self, bound: BoundBatch) -> SendResult:
        """Deliver a batch to the collector and return the outcome."""
        return await self._collector.ingest_batch(bound.body)

    async def probe(self) -> bool:
        """Return whether the collector is up."""
        await asyncio.sleep(COMMIT_SECONDS[0])
        return not self._collector.down

    async def close(self) -> None:
        """Do nothing: there are no resources to release."""


class SimulatedConfirmationSource:
    """A :class:`~canary.reporting.confirmation_requests.ConfirmationSource` fed by the simulated collector."""

    def __init__(self, collector: SimulatedCollector) -> None:
        self._collector = collector

    async def run(self, hear: RequestHandler) -> None:
        """Pass the collector's confirmation requests to the callback until cancelled."""
        unsubscribe = self._collector.listen(hear)
        try:
            await asyncio.Event().wait()
        finally:
            unsubscribe()

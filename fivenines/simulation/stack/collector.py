"""The simulated collector: the production one, whose threads and clock are the loop's, asked without HTTP (shell)."""

import asyncio
import random
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress

from canary.reporting.backlog import Bound
from canary.reporting.confirmation_requests import Hear
from canary.reporting.port import Answer
from cfa.feeds.port import FeedUnavailable
from collector import process
from collector.config import CollectorConfig
from collector.customers.csm_server import FLUSH_SECONDS
from collector.ingest.batch import RefusedError
from fivenines.simulation.stack.pages import new_session
from fivenines_core.wire.codec import decode_feed
from fivenines_core.wire.confirmation import Asks
from fivenines_core.wire.series import FeedEntry

Note = Callable[[str, str], None]
"""Takes a line for the trace: its kind, and the text."""
COMMIT_SECONDS = (0.001, 0.006)
"""Bounds of the time for a batch to arrive, be committed and be answered."""


class SimulatedCollector:
    """One collector: canaries offer it batches, the judgement reads its feed. While it is ``down`` nobody hears from it."""

    def __init__(self, config: CollectorConfig, draw: random.Random, note: Note) -> None:
        customers = config.customers.model_copy(
            update={"csm_port": None}
        )  # events come by :meth:`hear`, not by a socket
        self._config = config.model_copy(update={"customers": customers})
        self._draw, self._note = draw, note
        self._parts: process.Collector | None = None
        self._listeners: list[Hear] = []
        self._ended: asyncio.Future[None]
        self._running: asyncio.Task[None]

    @property
    def down(self) -> bool:
        """Whether nobody hears from it."""
        return self._parts is None

    # --- life -------------------------------------------------------------------------------------------------------------

    async def start(self) -> None:
        """Switch it on."""
        ready = asyncio.Event()
        ports = process.Ports(clock=time.time, session=new_session, listen=self._listening)
        self._running = asyncio.create_task(process.run(self._config, ready, ports))
        await ready.wait()

    async def stop(self) -> None:
        """Its process is gone; what was durable is there when it comes back."""
        self._running.cancel()
        await asyncio.wait([self._running])

    @asynccontextmanager
    async def _listening(self, parts: process.Collector) -> AsyncIterator[None]:
        parts.board.listen(self._tell)
        self._parts, self._ended = parts, asyncio.get_running_loop().create_future()
        flushing = asyncio.create_task(self._keep_flushing(parts))
        try:
            yield
        finally:
            flushing.cancel()
            self._parts = None
            self._ended.set_result(None)

    # --- customers ----------------------------------------------------------------------------------------------------------

    def hear(self, datagram: bytes) -> None:
        """An SDK's event; nobody hears it while the collector is down."""
        if self._parts is not None:
            self._parts.customers.csm.take(datagram, time.time())

    async def _keep_flushing(self, parts: process.Collector) -> None:
        while True:
            await asyncio.sleep(FLUSH_SECONDS)
            await parts.customers.csm.flush()

    # --- canaries -----------------------------------------------------------------------------------------------------------

    async def take(self, body: bytes) -> Answer:
        """What ``POST /v1/batches`` does, and what a canary makes of its answer."""
        if self._parts is None:
            return Answer.NOT_TAKEN
        await asyncio.sleep(self._draw.uniform(*COMMIT_SECONDS))
        if self._parts is None:
            return Answer.IN_DOUBT
        try:
            await self._parts.api.take(body)
        except RefusedError:
            return Answer.REFUSED
        return Answer.TAKEN

    def _tell(self, asks: Asks) -> None:
        for ask in asks.asks:
            for hear in self._listeners:
                asyncio.get_running_loop().call_later(self._draw.uniform(*COMMIT_SECONDS), hear, ask)

    def listen(self, hear: Hear) -> Callable[[], None]:
        """Tell ``hear`` of each new request to confirm, until the returned function is called."""
        self._listeners.append(hear)
        return lambda: self._listeners.remove(hear)

    # --- the feed (:class:`cfa.feeds.port.Feed`) ---------------------------------------------------------------------------------

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Entries after the cursor; raises :class:`~cfa.feeds.port.FeedUnavailable` while the collector is down."""
        await asyncio.sleep(self._draw.uniform(*COMMIT_SECONDS) / 2)
        if self._parts is None:
            raise FeedUnavailable("connection refused")
        reading = asyncio.create_task(_feed(self._parts, after, limit, wait_seconds))
        try:
            await asyncio.wait((reading, self._ended), return_when=asyncio.FIRST_COMPLETED)
            if self._ended.done():
                raise FeedUnavailable("connection reset")
            entries = reading.result()
        finally:
            reading.cancel()
        for entry in entries:
            requests = sum(sum(one.counts.values()) for one in entry.readings)
            self._note("stored", f"{entry.cursor} of {entry.host}: {requests} requests")
        return entries


async def _feed(parts: process.Collector, after: int, limit: int, wait_seconds: float) -> list[FeedEntry]:
    """What ``GET /v1/feed`` does."""
    with suppress(TimeoutError):
        async with asyncio.timeout(wait_seconds):
            await parts.writer.grown(after)
    _, entries = await parts.reader.feed(after, limit)
    return decode_feed(b"[" + b",".join(entries) + b"]")


class Stream:
    """A canary's :class:`~canary.reporting.port.Transport` to the collector."""

    def __init__(self, collector: SimulatedCollector, name: str) -> None:
        self._collector, self.name = collector, name

    async def offer(self, bound: Bound) -> Answer:
        """See the port."""
        return await self._collector.take(bound.body)

    async def probe(self) -> bool:
        """See the port."""
        await asyncio.sleep(COMMIT_SECONDS[0])
        return not self._collector.down

    async def close(self) -> None:
        """Nothing is held."""


class Confirmations:
    """A canary's :class:`~canary.reporting.confirmation_requests.ConfirmationSource`."""

    def __init__(self, collector: SimulatedCollector) -> None:
        self._collector = collector

    async def run(self, hear: Hear) -> None:
        """Until cancelled."""
        leave = self._collector.listen(hear)
        try:
            await asyncio.Event().wait()
        finally:
            leave()

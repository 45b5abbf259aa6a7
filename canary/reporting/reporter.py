"""Deliver one canary host's results to the collectors, resending each batch until it is accepted (shell).

Results wait in the spool, which has a stream of batches for each collector. Each stream has its own sender task. If the
preferred collector is down or slow, the next stream sends the new results.
"""

import asyncio
import math
from collections.abc import Callable, Sequence
from time import monotonic

from canary.client.clock import Clock
from canary.reporting.counts import ResultCounts
from canary.reporting.spool import FAILOVER_SECONDS, Spool
from canary.reporting.transport import SendResult, Transport
from fivenines_core.io.tasks import wait_at_most
from fivenines_core.wire.series import Health

MIN_FLUSH_GAP_SECONDS = 0.05
PAUSE_SECONDS = (0.1, 0.2, 0.5, 1.0, 2.0)
PAUSE_AFTER_REFUSAL_SECONDS = 0.5


class Reporter:
    """Flushes the counts into the spool (failures at once, the rest each second), and sends the spool's batches.

    ``transports`` has one entry for each of the spool's streams, in the same order.
    """

    def __init__(
        self,
        counts: ResultCounts,
        spool: Spool,
        transports: Sequence[Transport],
        clock: Clock,
        health: Callable[[], Health | None],
    ) -> None:
        self._counts = counts
        self._spool = spool
        self._transports = list(transports)
        self._transport_added = asyncio.Event()
        self._clock = clock
        self._health = health
        self._flush_requested = asyncio.Event()
        self._wakeups = [asyncio.Event() for _ in transports]
        self.acknowledged = asyncio.Event()
        """Set once the first batch is acknowledged."""

    def flush_now(self) -> None:
        """Request a flush without waiting for the end of the second."""
        self._flush_requested.set()

    def add_transport(self, transport: Transport) -> None:
        """Send to a further collector when all others are down or slow."""
        self._spool.add_stream(transport.name)
        self._transports.append(transport)
        self._wakeups.append(asyncio.Event())
        self._transport_added.set()

    async def run(self) -> None:
        """Flush and send until cancelled. Unsent results are then left in the spool."""
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(self._flush())
                started = 0
                while True:
                    for stream in range(started, len(self._transports)):
                        group.create_task(self._send(stream, self._transports[stream]))
                    started = len(self._transports)
                    self._transport_added.clear()
                    await self._transport_added.wait()
        finally:
            self._spool.add(self._counts.flush(), None, self._clock.wall(), last=True)
            self._spool.close()
            for transport in self._transports:
                await transport.close()

    async def _flush(self) -> None:
        """Move the counts into the spool once a second, and on request, but then ``MIN_FLUSH_GAP_SECONDS`` apart."""
        next_urgent_at = -math.inf
        next_second = monotonic()
        while True:
            try:
                async with asyncio.timeout(next_second - monotonic()):
                    await self._flush_requested.wait()
                await asyncio.sleep(max(0.0, next_urgent_at - monotonic()))
                next_urgent_at = monotonic() + MIN_FLUSH_GAP_SECONDS
            except TimeoutError:  # the second is over without a request
                next_second = max(next_second + 1.0, monotonic())
            self._flush_requested.clear()
            self._spool.add(self._counts.flush(), self._health(), self._clock.wall())
            self._wake()

    def _wake(self) -> None:
        for wakeup in self._wakeups:
            wakeup.set()

    async def _send(self, stream: int, transport: Transport) -> None:
        """Send one stream's batches in order, backing off while its collector is down."""
        failures = 0
        while True:
            self._wakeups[stream].clear()
            batch = self._spool.next(self._clock.wall(), stream)
            if batch is None and self._spool.streams[stream].healthy:
                await self._wait(stream)
                continue
            # Without a batch here, the collector is down. It gets no new results until a readiness probe succeeds.
            result = await transport.offer(batch) if batch else await self._probe(transport)
            is_collector_up = self._apply_result(stream, result)
            if is_collector_up:
                failures = 0
                if result is SendResult.REFUSED:
                    await asyncio.sleep(PAUSE_AFTER_REFUSAL_SECONDS)
            else:
                failures += 1
                self._wake()  # another stream may now take over the results that this one has not delivered
                await asyncio.sleep(PAUSE_SECONDS[min(failures, len(PAUSE_SECONDS)) - 1])

    async def _wait(self, stream: int) -> None:
        """Wait for new results, or until a preferred stream has taken too long to respond."""
        timeout = None if self._spool.idle or stream == 0 else FAILOVER_SECONDS
        await wait_at_most(timeout, self._wakeups[stream].wait())

    async def _probe(self, transport: Transport) -> SendResult | None:
        return None if await transport.probe() else SendResult.NOT_TAKEN

    def _apply_result(self, stream: int, result: SendResult | None) -> bool:
        """Pass a send result (None: a successful readiness probe) to the spool. Return True if the collector is up."""
        match result:
            case None:
                self._spool.recovered(stream)
            case SendResult.TAKEN:
                self._spool.acknowledge(stream)
                self.acknowledged.set()
            case SendResult.REFUSED:
                self._spool.refuse("refused", self._clock.wall(), stream)
            case _:
                self._spool.failed(stream, doubtful=result is SendResult.IN_DOUBT)
                return False
        return True

"""Receive AWS SDK client-side monitoring (CSM) events over UDP, and store their counts every second (shell).

The kernel drops datagrams when the socket buffer is full. Linux reports how many (``SO_MEMINFO``), and they are
recorded as unobserved. Datagrams carry no id, so one that the network duplicates counts twice. On loopback that does
not happen.
"""

import asyncio
import contextlib
import logging
import socket
import struct
import sys

from collector.clients.batch_submitter import BatchSubmitter
from collector.clients.context import ReceiverContext
from collector.clients.counting import ClientBatch, CountBuffer, client_series
from collector.clients.directory import OTHER, IgnoreReason, UnknownCustomerError
from collector.config.customers import CustomersConfig
from collector.dynamodb.sdk import csm
from collector.dynamodb.sdk.csm import IgnoredError, SdkEvent
from collector.ingest.batch import RejectedError
from collector.ingest.downtime import DowntimeReporter, LastActivity
from collector.ledger.writer import BusyError, StorageUnavailableError
from fivenines_core.io.tasks import wait_at_most
from fivenines_core.wire.categories import Connection, Level, OperationClass, Source
from fivenines_core.wire.series import Reading, Series, Unobserved

logger = logging.getLogger("collector")

FLUSH_SECONDS = 1.0
DATAGRAMS_PER_READ = 512
"""The number of datagrams read before yielding to the event loop."""
PENDING_MAX = 5_000
"""Batches held while the ledger is unwritable. Beyond this the oldest is dropped and reported as unobserved."""
SERIES_MAX = 20_000
"""The size of the cache that maps an event's dimensions to its series."""
RECEIVER = "csm"
"""The host name under which this server reports the events that it lost."""

# This Linux socket option returns nine counters. The one at index ``_DROPS`` counts dropped datagrams.
_SO_MEMINFO = 55
_MEMINFO = struct.Struct("9I")
_DROPS = 8
_SO_RCVBUFFORCE = 33
"""Linux's number for this option, which Python may not know by name."""


class CsmListener:
    """The UDP listener for SDK events."""

    def __init__(self, context: ReceiverContext, submitter: BatchSubmitter, before: LastActivity | None = None) -> None:
        """Create the listener. ``before`` lists the customers that sent events before the restart, and until when."""
        self._context = context
        self._config = context.config
        self._metrics = context.metrics
        self._submitter = submitter
        self._previous_run = before or LastActivity()
        self._downtime = DowntimeReporter(LastActivity(), 0.0, late_seconds=0.0)
        """Reports the time in which the collector was down as unobserved. :meth:`run` replaces this empty one."""
        self._services = frozenset(self._config.csm_services)
        self._buffer = CountBuffer()
        self._series_cache: dict[tuple[str, OperationClass, Level, str], Series] = {}
        self._event_counts = dict.fromkeys(Level, 0)
        self._pending: list[ClientBatch] = []
        self._details_dropped_reported = 0
        self._dropped_reported = 0
        self._lost_by_reason: dict[str, int] = {}
        self.port: int | None = None

    async def run(self) -> None:
        """Listen until cancelled, then flush. If the address cannot be bound, log an error and return."""
        try:
            sock = _open_socket(self._config)
        except OSError as error:
            logger.error(  # noqa: TRY400 (no traceback is needed)
                "cannot listen for SDK events on %s:%s (UDP): %s. Set collector.customers.csm_port to a free port, or to 0",
                self._config.csm_host,
                self._config.csm_port,
                error.strerror,
            )
            self._metrics.listening.set(0)
            return
        loop = asyncio.get_running_loop()
        self.port = sock.getsockname()[1]
        self._metrics.listening.set(1)
        self._downtime = DowntimeReporter(
            self._previous_run, self._context.clock(), late_seconds=self._context.late_seconds
        )
        loop.add_reader(sock.fileno(), self._receive, sock)
        logger.info("listening for SDK events on %s:%d (UDP)", self._config.csm_host, self.port)
        try:
            while True:
                await asyncio.sleep(FLUSH_SECONDS)
                await self.flush(sock)
        finally:
            loop.remove_reader(sock.fileno())
            self._receive(sock)
            await wait_at_most(2.0, self.flush(sock))
            sock.close()
            self._metrics.listening.set(0)

    # --- receiving ---

    def _receive(self, sock: socket.socket) -> None:
        now = self._context.clock()
        for _ in range(DATAGRAMS_PER_READ):
            try:
                # The extra byte reveals an oversized datagram, which would otherwise be cut off unnoticed.
                datagram = sock.recv(csm.DATAGRAM_BYTES_MAX + 1)
            except BlockingIOError, InterruptedError:
                return
            except OSError:
                continue  # an ICMP error from a peer that has gone; irrelevant here
            self.ingest(datagram, now)

    def ingest(self, datagram: bytes, at: float) -> None:
        """Count one datagram that arrived at time ``at``, or count the reason for ignoring it."""
        try:
            self._count(
                csm.parse_event(datagram, at=at, services=self._services, late_seconds=self._context.late_seconds)
            )
        except IgnoredError as ignored:
            self._metrics.ignored.labels(ignored.reason.value).inc()
        except UnknownCustomerError as unknown:
            self._metrics.ignored.labels(IgnoreReason(str(unknown)).value).inc()

    def _count(self, event: SdkEvent) -> None:
        key = (event.client_id, event.operation, event.level, event.host)
        series = self._series_cache.get(key) or self._resolve_series(key)
        failure = event.failure(series.resource, series.check or event.host)
        self._buffer.add(series, int(event.at), event.outcome, bucket=event.bucket, failure=failure)
        self._event_counts[event.level] += 1

    def _resolve_series(self, key: tuple[str, OperationClass, Level, str]) -> Series:
        """Return the series for an event's dimensions, and cache it."""
        client_id, operation, level, host = key
        customer = self._context.directory.resolve_client_id(client_id)
        series = client_series(customer, operation, level, self._endpoint(host))
        if OTHER not in (customer.name, customer.resource):  # not cached, so that every overflow is counted
            if len(self._series_cache) >= SERIES_MAX:
                self._series_cache.clear()
            self._series_cache[key] = series
        return series

    def _endpoint(self, host: str) -> str | None:
        names = self._config.endpoints
        return names.get(host) or names.get(host.rpartition(":")[0])

    # --- flushing ---

    async def flush(self, sock: socket.socket | None = None) -> None:
        """Write the counts since the last flush to the ledger. If ``sock`` is given, also report its kernel drops."""
        if sock is not None:
            self._record_drops(sock)
        for level, count in self._event_counts.items():
            self._metrics.events.labels(level.value).inc(count)
        self._event_counts = dict.fromkeys(Level, 0)
        self._pending += self._buffer.drain()
        self._enforce_pending_limit()
        batches, self._pending = self._pending, []
        loss_batch = self._loss_batch()
        if loss_batch:
            batches.append(loss_batch)
        results = await asyncio.gather(*(self._submit(batch) for batch in batches), return_exceptions=True)
        # A batch whose submission has raised an exception is not retried.
        to_retry = [batch for batch, is_done in zip(batches, results, strict=True) if is_done is False]
        self._pending = to_retry + self._pending
        self._metrics.overflowed.set(self._context.directory.overflowed)

    async def _submit(self, batch: ClientBatch) -> bool:
        """Write one batch, with any downtime or lost events to report. Return False if the batch must be retried."""
        customer, zone, readings, *_ = batch
        is_loss_batch = customer == RECEIVER
        downtime = self._downtime.pop_unobserved(customer, self._context.clock())
        unobserved = downtime
        if is_loss_batch and self._lost_by_reason:
            unobserved = tuple(
                _build_unobserved(reason, count, readings[0].at) for reason, count in self._lost_by_reason.items()
            )
        try:
            await self._submitter.deliver(customer, zone, readings, unobserved)
        except BusyError, StorageUnavailableError:
            if downtime:
                self._downtime.requeue(customer)
            return is_loss_batch  # a loss batch needs no retry: the next flush rebuilds it
        except RejectedError as refused:
            logger.error("counts of %s were refused: %s", customer, refused)  # noqa: TRY400 (not a bug in this code)
        if is_loss_batch:
            self._lost_by_reason = {}
        return True

    def _loss_batch(self) -> ClientBatch | None:
        """Return a batch with one empty reading to carry the counts of lost events, or None if none were lost."""
        if not self._lost_by_reason:
            return None
        series = Series(
            source=Source.CUSTOMER,
            host=RECEIVER,
            zone="",
            operation=OperationClass.CHECK,
            resource="",
            level=Level.ATTEMPT,
        )
        return ClientBatch(RECEIVER, "", (Reading(series=series, at=int(self._context.clock()), counts={}),))

    def _enforce_pending_limit(self) -> None:
        """Drop the oldest pending batches beyond ``PENDING_MAX``, and update the metrics of dropped data."""
        details_dropped = self._buffer.details_dropped - self._details_dropped_reported
        self._details_dropped_reported += details_dropped
        self._metrics.failure_details_dropped.inc(details_dropped)
        while len(self._pending) > PENDING_MAX:
            readings = self._pending.pop(0).readings
            self._metrics.lost.inc(len(readings))
            lost = sum(sum(reading.counts.values()) for reading in readings)
            self._lost_by_reason["csm_lost"] = self._lost_by_reason.get("csm_lost", 0) + lost

    def _record_drops(self, sock: socket.socket) -> None:
        """Record the datagrams that the kernel has dropped since the last flush as lost events."""
        dropped = kernel_drop_count(sock)
        new = dropped - self._dropped_reported
        if new > 0:
            self._dropped_reported = dropped
            self._metrics.dropped.inc(new)
            self._lost_by_reason["csm_dropped"] = self._lost_by_reason.get("csm_dropped", 0) + new
            logger.warning("the kernel dropped %d SDK events: raise collector.customers.csm_buffer_bytes", new)


def _build_unobserved(reason: str, count: int, at: int) -> Unobserved:
    return Unobserved(
        check=RECEIVER,
        connection=Connection.POOLED,
        operation=OperationClass.CHECK,
        at=at,
        count=count,
        reason=reason,
    )


def kernel_drop_count(sock: socket.socket) -> int:
    """Return the number of datagrams that the kernel dropped from a full buffer, or 0 if it does not report that."""
    if sys.platform != "linux":
        return 0
    try:
        meminfo = sock.getsockopt(socket.SOL_SOCKET, _SO_MEMINFO, _MEMINFO.size)
    except OSError:
        return 0
    return int(_MEMINFO.unpack(meminfo)[_DROPS]) if len(meminfo) == _MEMINFO.size else 0


def _open_socket(config: CustomersConfig) -> socket.socket:
    sock = socket.socket(socket.AF_INET6 if ":" in config.csm_host else socket.AF_INET, socket.SOCK_DGRAM)
    try:
        _enlarge_buffer(sock, config.csm_buffer_bytes)
        sock.setblocking(False)
        if sock.family == socket.AF_INET6:  # "::" takes IPv4 too, whatever the system's default
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
        sock.bind((config.csm_host, config.csm_port or 0))
    except BaseException:
        sock.close()
        raise
    return sock


def _enlarge_buffer(sock: socket.socket, size: int) -> None:
    """Set the receive buffer's size: with ``SO_RCVBUFFORCE`` if permitted, else up to ``net.core.rmem_max``."""
    force = getattr(socket, "SO_RCVBUFFORCE", _SO_RCVBUFFORCE) if sys.platform == "linux" else None
    for option in (force, socket.SO_RCVBUF):
        if option is not None:
            with contextlib.suppress(OSError):
                sock.setsockopt(socket.SOL_SOCKET, option, size)
                return

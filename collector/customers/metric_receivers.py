"""The HTTP endpoints that receive customers' OTLP metrics and Prometheus remote write (shell).

A request's points are counted and written to the ledger before the response is sent. If the ledger cannot be written,
the counts stay in memory, the response is 503, and no more points are accepted until they are written. On the sender's
retry its points are then recognised as ``repeated``, so nothing is lost or counted twice.
"""

import asyncio
import contextlib
import json
from collections.abc import Callable, Iterable

from aiohttp import web

from collector.customers import otlp, otlp_protobuf, payloads, remote_write
from collector.customers.counting import Counting, Meaning, Portion, series_of
from collector.customers.directory import NobodyError
from collector.customers.outlet import Outlet
from collector.customers.payloads import JSON, PROTOBUF, NotTakenError, Series
from collector.customers.reception import Reception
from collector.customers.streams import Point, Streams, Values
from collector.ingest.batch import FUTURE_SECONDS, STATUS, Refusal, RefusedError
from collector.ingest.body import Bodies
from collector.ingest.shape import COUNT_MAX
from collector.ingest.submission import LastPoint
from collector.ledger.writer import BusyError, StorageUnavailableError
from fivenines_core.wire.codec import MAX_BODY_BYTES
from fivenines_core.wire.observation import Outcome

ARRIVING_BYTES_MAX = 64 * 1024 * 1024
AT_ONCE = 4
"""The number of requests whose bodies are decoded and counted at the same time."""
IDENTITY_LENGTH_MAX = 8 * 1024
"""The maximum total number of characters in a stream's labels."""
OTLP_PATH, REMOTE_WRITE_PATH = "/v1/otlp/v1/metrics", "/v1/write"


class MetricReceivers:
    """The handlers of both endpoints, with the state of their metric streams and the counts not yet written."""

    def __init__(
        self, reception: Reception, outlet: Outlet, *, body_seconds: float = 10.0, known: Iterable[LastPoint] = ()
    ) -> None:
        """Create the handlers. ``known`` holds the last points that an earlier process run counted."""
        self._reception = reception
        self._config = reception.config
        self._figures = reception.figures
        self._outlet = outlet
        self._body_seconds = body_seconds
        self._rules = remote_write.Rules(self._config)
        self._streams = Streams(self._config.streams_max, born_ns=int(reception.clock() * 1e9), known=known)
        self._counting = Counting()
        self._waiting: list[Portion] = []
        self._lock = asyncio.Lock()
        self._turns = asyncio.Semaphore(AT_ONCE)
        self._bodies = Bodies(MAX_BODY_BYTES, ARRIVING_BYTES_MAX)

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register ``POST /v1/otlp/v1/metrics`` and ``POST /v1/write``."""
        router.add_post(OTLP_PATH, self._otlp)
        router.add_post(REMOTE_WRITE_PATH, self._remote_write)

    # --- OTLP -----------------------------------------------------------------------------------------------------------------

    async def _otlp(self, request: web.Request) -> web.StreamResponse:
        kind = JSON if request.content_type == JSON else PROTOBUF
        try:
            if request.content_type not in (JSON, PROTOBUF):
                raise NotTakenError(415, "content_type", f"Content-Type: {PROTOBUF} or {JSON}")  # noqa: TRY301
            body, encoding = await self._body(request), request.headers.get("Content-Encoding", "identity").lower()
            async with self._turns:
                metrics = await asyncio.to_thread(payloads.read_otlp, body, kind, encoding)
                rejected = await asyncio.shield(asyncio.create_task(self._take_otlp(metrics)))
        except NotTakenError as error:
            return self._no(request, "otlp", error)
        detail = f"{rejected} points were not taken: see /metrics, collector_customers_points_total"
        if kind == JSON:
            result = (
                {"partialSuccess": {"rejectedDataPoints": str(rejected), "errorMessage": detail}} if rejected else {}
            )
            return web.json_response(result)
        return web.Response(body=otlp_protobuf.answer(rejected, detail), content_type=PROTOBUF)

    async def _take_otlp(self, metrics: list[otlp.Metric]) -> int:
        """Count and store all points, and return the number rejected. Unrelated metrics are not rejections."""
        duplicates = {id(metric) for metric in otlp.told_twice(metrics)}
        async with self._lock:
            await self._hand_on()
            results = [
                "repeated" if id(metric) in duplicates else self._otlp_point(metric, point)
                for metric in metrics
                for point in metric.points
            ]
            await self._hand_on()
        return self._note("otlp", results)

    def _otlp_point(self, metric: otlp.Metric, point: otlp.DataPoint) -> str:
        dimensions = otlp.meaning_of(metric, point, self._config)
        if isinstance(dimensions, str):
            return dimensions
        if _is_too_long((*metric.resource.items(), *point.attributes.items())):
            return "labels_too_long"
        if not point.values:
            return "stale"
        return self._count(
            dimensions, otlp.point_of(metric, point), lambda increase: otlp.latencies(metric, point, increase)
        )

    # --- remote write -----------------------------------------------------------------------------------------------------------

    async def _remote_write(self, request: web.Request) -> web.StreamResponse:
        try:
            payloads.check_version_1(
                request.headers.get("Content-Type", ""), request.headers.get("Content-Encoding", "")
            )
            body = await self._body(request)
            async with self._turns:
                series = await asyncio.to_thread(payloads.read_series, body)
                await asyncio.shield(asyncio.create_task(self._take_series(series)))
        except NotTakenError as error:
            return self._no(request, "remote_write", error)
        return web.Response(status=204)

    async def _take_series(self, series: list[Series]) -> None:
        async with self._lock:
            await self._hand_on()
            for labels, samples in series:
                self._rules.learn(labels, samples)
            results = [self._sample(labels, sample) for labels, samples in series for sample in samples]
            await self._hand_on()
        self._note("remote_write", results)

    def _sample(self, labels: remote_write.Labels, sample: remote_write.Sample) -> str:
        dimensions = self._rules.meaning_of(labels)
        if isinstance(dimensions, str):
            return dimensions
        if _is_too_long(labels.items()):
            return "labels_too_long"
        point = self._rules.point_of(labels, sample)
        return point if isinstance(point, str) else self._count(dimensions, point)

    # --- both -------------------------------------------------------------------------------------------------------------------

    def _count(
        self, dimensions: Meaning, point: Point, latencies: Callable[[Values], dict[int, int]] = lambda _: {}
    ) -> str:
        """Count the point's increase, and return a result code such as ``counted`` or ``repeated``."""
        if (problem := self._untimely(point.at_ns)) is not None:
            return problem
        increase = self._streams.grown(point)
        if isinstance(increase, str):
            return increase if dimensions.outcome is not None else "bad_outcome"
        if max(increase) > COUNT_MAX:
            return "count_too_large"
        try:
            customer = self._reception.directory.who(dimensions.customer, dimensions.table, dimensions.zone)
        except NobodyError as unknown:
            return str(unknown)
        series, at = (
            series_of(customer, dimensions.operation, dimensions.level, dimensions.endpoint),
            point.at_ns // 10**9,
        )
        if increase[0] and dimensions.outcome is None:
            self._counting.miss(series, at, increase[0])
        elif increase[0] and dimensions.outcome is not None:
            self._counting.add(series, at, dimensions.outcome, increase[0])
        if dimensions.outcome is Outcome.SUCCESS:
            for bucket, count in latencies(increase).items():
                self._counting.measure(series, at, bucket, count)
        self._counting.remember(series, at, self._streams.newest())
        return "bad_outcome" if dimensions.outcome is None else "counted"

    def _untimely(self, at_ns: int) -> str | None:
        now = self._reception.clock()
        if at_ns > (now + FUTURE_SECONDS) * 1e9:
            return "from_the_future"
        return "too_old" if at_ns < (now - self._reception.late_seconds) * 1e9 else None

    async def _hand_on(self) -> None:
        """Write all pending counts to the ledger. If that fails, keep them and raise :class:`NotTakenError`."""
        self._waiting += self._counting.drain()
        waiting, self._waiting = self._waiting, []
        deliveries = (
            self._outlet.deliver(batch.customer, batch.zone, batch.readings, batch.unobserved, batch.points)
            for batch in waiting
        )
        results = await asyncio.gather(*deliveries, return_exceptions=True)
        retryable = (BusyError, StorageUnavailableError)
        self._waiting = [batch for batch, result in zip(waiting, results, strict=True) if isinstance(result, retryable)]
        for result in results:
            if isinstance(result, BaseException) and not isinstance(result, (*retryable, RefusedError)):
                raise result
        if self._streams.unwritten and not self._waiting:
            with contextlib.suppress(StorageUnavailableError):  # retried at the next flush
                await self._outlet.note(tuple(self._streams.unwritten))
                self._streams.unwritten.clear()
        if self._waiting:
            raise NotTakenError(503, "busy", "the ledger cannot be written now: send it again")

    def _note(self, protocol: str, results: list[str]) -> int:
        for result in set(results):
            self._figures.points.labels(protocol, result).inc(results.count(result))
        self._figures.other.set(self._reception.directory.overflowed)
        not_rejected = ("counted", "repeated", "baseline", "stale", "other_metric", "other_service")
        return sum(result not in not_rejected for result in results)

    def _no(self, request: web.Request, protocol: str, error: NotTakenError) -> web.Response:
        self._figures.refused.labels(protocol, error.reason).inc()
        headers = {"Retry-After": "1"} if error.status == 503 else None
        body = json.dumps({"error": error.reason, "detail": error.detail})
        response = web.Response(text=body, status=error.status, headers=headers, content_type=JSON)
        if not request.content.at_eof():
            response.force_close()  # its body was not read to the end
        return response

    async def _body(self, request: web.Request) -> bytes:
        """Read the complete body. A timeout gives 503, not 408, because metric senders discard their data on a 408.

        Sources: Remote-Write 1.0, "Retries & Backoff"; the OTLP specification, "Retryable Response Codes".
        """
        try:
            return await self._bodies.read(request, self._body_seconds)
        except RefusedError as refused:
            status = 503 if refused.reason is Refusal.BODY_TIMEOUT else STATUS[refused.reason]
            raise NotTakenError(status, refused.reason.value, refused.detail) from refused


def _is_too_long(labels: Iterable[tuple[str, object]]) -> bool:
    return sum(len(key) + len(str(value)) for key, value in labels) > IDENTITY_LENGTH_MAX

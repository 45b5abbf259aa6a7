"""The HTTP endpoints that receive clients' OTLP metrics and Prometheus remote write (shell).

The increase from point to point is counted as requests, and written to the ledger before the response is sent.

If the ledger cannot be written, the counts stay in memory and the response is 503. No more points are accepted until
those counts are written. When the sender retries, its points are recognised as ``repeated``, so nothing is lost or
counted twice.

Each point ends with a *result code*, such as ``counted``, ``baseline`` or ``too_old``, which is a label in the
collector's own metrics. A step that returns a string in place of its usual value has ended the point with that code.
"""

import asyncio
import contextlib
import json
from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import groupby

from aiohttp import web
from msgspec import structs

from collector.clients import http_clients, http_servers, otlp, otlp_protobuf, payloads, remote_write
from collector.clients.batch_submitter import BatchSubmitter
from collector.clients.context import ReceiverContext
from collector.clients.counting import ClientBatch, CountBuffer, PointDimensions, Process, client_series
from collector.clients.directory import CustomerIdentity, UnknownCustomerError, check_names
from collector.clients.payloads import JSON, PROTOBUF, RequestRejectedError, Series
from collector.clients.pushed_doubts import PushedDoubts
from collector.clients.pushed_services import PushedServices
from collector.clients.streams import COUNT, StreamPoint, StreamTracker, Values
from collector.ingest.batch import FUTURE_SECONDS, STATUS, RejectedError, RejectionReason
from collector.ingest.body import BodyReader
from collector.ingest.shape import COUNT_MAX
from collector.ingest.submission import LastPoint
from collector.ledger.writer import BusyError, StorageUnavailableError
from fivenines_core.io.responses import closing_if_unread
from fivenines_core.model.resources import owner_of
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.codec import MAX_BODY_BYTES

ARRIVING_BYTES_MAX = 64 * 1024 * 1024
MAX_CONCURRENT_REQUESTS = 4
"""The number of requests whose bodies are decoded and counted at the same time."""
DOUBTS_EVERY_SECONDS = 10.0
"""The shortest time between two reports of the doubts about pushed metrics."""
IDENTITY_LENGTH_MAX = 8 * 1024
"""The maximum total number of characters in a stream's labels."""


class MetricReceivers:
    """The handlers of both endpoints, with the state of their metric streams and the counts not yet written."""

    def __init__(
        self,
        context: ReceiverContext,
        submitter: BatchSubmitter,
        *,
        started_at: float,
        body_seconds: float = 10.0,
        known: Iterable[LastPoint] = (),
    ) -> None:
        """``started_at`` is the collector's start; ``known`` holds the last points that it counted before then."""
        self._context = context
        self._config = context.config
        self._metrics = context.metrics
        self._submitter = submitter
        self._body_seconds = body_seconds
        self._counter_mapper = remote_write.CounterMapper(self._config)
        self._services = PushedServices(self._config, context.published_parts, context.probed_paths)
        self._streams = StreamTracker(self._config.streams_max, born_ns=int(started_at * 1e9), known=known)
        self.doubts = PushedDoubts(self._config.slow_ms)
        self._doubts_reported_at = 0.0
        self._buffer = CountBuffer()
        self._pending: list[ClientBatch] = []
        self._lock = asyncio.Lock()
        self._request_slots = asyncio.Semaphore(MAX_CONCURRENT_REQUESTS)
        self._body_reader = BodyReader(MAX_BODY_BYTES, ARRIVING_BYTES_MAX)

    # --- OTLP -----------------------------------------------------------------------------------------------------------------

    async def handle_otlp(self, request: web.Request) -> web.StreamResponse:
        """Handle ``POST /v1/otlp/v1/metrics``."""
        content_type = JSON if request.content_type == JSON else PROTOBUF
        try:
            if request.content_type not in (JSON, PROTOBUF):
                raise RequestRejectedError(415, "content_type", f"Content-Type: {PROTOBUF} or {JSON}")  # noqa: TRY301
            body = await self._read_body(request)
            encoding = request.headers.get("Content-Encoding", "identity").lower()
            async with self._request_slots:
                metrics = await asyncio.to_thread(payloads.read_otlp, body, content_type, encoding)
                # The shield keeps a cancelled request from interrupting the work between counting and storing.
                rejected = await asyncio.shield(asyncio.create_task(self._ingest_otlp(metrics)))
        except RequestRejectedError as error:
            return self._reject(request, "otlp", error)
        detail = f"{rejected} points were not accepted: see /metrics, collector_customers_points_total"
        if content_type == JSON:
            result = (
                {"partialSuccess": {"rejectedDataPoints": str(rejected), "errorMessage": detail}} if rejected else {}
            )
            return web.json_response(result)
        return web.Response(body=otlp_protobuf.encode_response(rejected, detail), content_type=PROTOBUF)

    async def _ingest_otlp(self, metrics: list[otlp.OtlpMetric]) -> int:
        """Count and store all points, and return the number rejected. Unrelated metrics are not rejections."""
        duplicates = {id(metric) for metric in otlp.duplicate_metrics(metrics)}
        async with self._lock:
            await self._flush()  # it refuses the request if earlier counts still cannot be written
            results = []
            # The buffer is drained after each process, so that its counts get batches of their own, marked with it.
            for process, metrics_of_process in groupby(metrics, self._process_of):
                results += [
                    "repeated" if id(metric) in duplicates else self._count_otlp_point(metric, point)
                    for metric in metrics_of_process
                    for point in metric.points
                ]
                self._pending += [batch.from_process(process) if process else batch for batch in self._buffer.drain()]
            await self._flush()
            await self._report_doubts()
        return self._record_results("otlp", results)

    async def _report_doubts(self) -> None:
        now = self._context.clock()
        states = self.doubts.states(now)
        if states and abs(now - self._doubts_reported_at) >= DOUBTS_EVERY_SECONDS:
            with contextlib.suppress(StorageUnavailableError, BusyError):  # retried at the next request
                await self._submitter.report(tuple(states))
                self._doubts_reported_at = now

    def _process_of(self, metric: otlp.OtlpMetric) -> Process | None:
        """Return the server or caller of a service that has pushed a metric, or None for any other metric.

        Processes are kept apart so that the successes of one do not pass for the recovery of another.
        """
        if self._config.services_by_host and metric.name in http_clients.METRICS:
            return Process(replica=metric.replica_number, name=metric.process_name)
        if self._config.services_by_name and metric.name in http_servers.METRICS:
            return Process(replica=None, name=metric.process_name)  # a server's number is in its series already
        return None

    def _count_otlp_point(self, metric: otlp.OtlpMetric, point: otlp.DataPoint) -> str:
        dimensions = otlp.dimensions_of(metric, point, self._config)
        if isinstance(dimensions, str):
            return dimensions
        if _is_too_long((*metric.resource.items(), *point.attributes.items())):
            return "labels_too_long"
        if not point.values:
            return "stale"
        slow_ms = None
        if dimensions.is_of_service:
            dimensions = self._services.sort(dimensions, metric, point)  # finds the part, and applies ``excluded``
            slow_ms = self._config.slow_ms.get(owner_of(dimensions.resource))
        if slow_ms and point.exponential:  # it was decoded before its service, and so its limit, was known
            point = otlp.with_exponential_buckets(point, metric.name, point.exponential, slow_ms)
        stream_point = otlp.to_stream_point(metric, point, dimensions.part_attribute)
        if dimensions.is_of_service:
            self._look_for_doubts(dimensions, metric, point, stream_point)
        return self._count(
            dimensions, stream_point, lambda increase: otlp.latency_buckets(metric, point, increase, slow_ms)
        )

    def _look_for_doubts(
        self, dimensions: PointDimensions, metric: otlp.OtlpMetric, point: otlp.DataPoint, stream_point: StreamPoint
    ) -> None:
        now = self._context.clock()
        side = "servers" if dimensions.source is Source.SERVER else "clients"
        source = f"{owner_of(dimensions.resource)}/{side}"
        if dimensions.outcome is Outcome.SUCCESS:
            self.doubts.check_buckets(source, metric, point, now)
        if last := self._streams.last_point(stream_point):
            self.doubts.check_identity(source, last, stream_point, now)

    # --- remote write -----------------------------------------------------------------------------------------------------------

    async def handle_remote_write(self, request: web.Request) -> web.StreamResponse:
        """Handle ``POST /v1/write``."""
        try:
            payloads.check_version_1(
                request.headers.get("Content-Type", ""), request.headers.get("Content-Encoding", "")
            )
            body = await self._read_body(request)
            async with self._request_slots:
                series = await asyncio.to_thread(payloads.read_series, body)
                await asyncio.shield(asyncio.create_task(self._ingest_series(series)))
        except RequestRejectedError as error:
            return self._reject(request, "remote_write", error)
        return web.Response(status=204)

    async def _ingest_series(self, series: list[Series]) -> None:
        async with self._lock:
            await self._flush()
            for labels, samples in series:
                self._counter_mapper.learn(labels, samples)
            results = [self._count_sample(labels, sample) for labels, samples in series for sample in samples]
            await self._flush()
        self._record_results("remote_write", results)

    def _count_sample(self, labels: remote_write.Labels, sample: remote_write.RemoteSample) -> str:
        dimensions = self._counter_mapper.dimensions_of(labels)
        if isinstance(dimensions, str):
            return dimensions
        if _is_too_long(labels.items()):
            return "labels_too_long"
        point = self._counter_mapper.to_stream_point(labels, sample)
        return point if isinstance(point, str) else self._count(dimensions, point)

    # --- both -------------------------------------------------------------------------------------------------------------------

    def _count(
        self,
        dimensions: PointDimensions,
        point: StreamPoint,
        latencies: Callable[[Values], dict[int, int]] = lambda _: {},
    ) -> str:
        """Count the point's increase, and return a result code such as ``counted`` or ``repeated``.

        ``latencies`` turns the increase of a histogram into counts by the ledger's latency bucket.
        """
        if (problem := self._check_timestamp(point.at_ns)) is not None:
            return problem
        covered_seconds = self._streams.covered_seconds(point)
        increase = self._streams.apply(point)
        if isinstance(increase, str):
            return increase if dimensions.outcome is not None else "bad_outcome"
        if max(increase) > COUNT_MAX:
            return "count_too_large"
        try:
            customer = self._customer(dimensions)
        except UnknownCustomerError as unknown:
            return str(unknown)
        series = client_series(customer, dimensions.operation, dimensions.level, dimensions.check)
        series = structs.replace(series, source=dimensions.source)
        at = point.at_ns // 10**9
        if requests := increase[COUNT]:
            if dimensions.outcome is None:
                self._buffer.add_unobserved(series, at, requests)
            else:
                self._buffer.add(series, at, dimensions.outcome, requests)
            if dimensions.refusal:
                self._buffer.add_refusals(series, at, dimensions.refusal, requests)
            if dimensions.may_be_a_probe is not None:
                self._buffer.add_possible_probes(series, at, requests if dimensions.may_be_a_probe else 0)
            self._buffer.cover(series, at, covered_seconds)
        if dimensions.outcome is Outcome.SUCCESS:
            for bucket, count in latencies(increase).items():
                self._buffer.add_latency(series, at, bucket, count)
        self._buffer.attach_point(series, at, self._streams.newest())
        return "bad_outcome" if dimensions.outcome is None else "counted"

    def _customer(self, dimensions: PointDimensions) -> CustomerIdentity:
        """Return who counted a point. Beyond the limits on names, a service's requests still count for the service."""
        if not dimensions.is_of_service:
            return self._context.directory.resolve(dimensions.customer, dimensions.resource, dimensions.zone)
        if dimensions.source is Source.SERVER:  # the service's own servers are none of its customers
            check_names(dimensions.zone)
            return CustomerIdentity(dimensions.customer, dimensions.zone, dimensions.resource)
        customer = self._context.directory.resolve(dimensions.customer, zone=dimensions.zone)
        return replace(customer, resource=dimensions.resource)

    def _check_timestamp(self, at_ns: int) -> str | None:
        now = self._context.clock()
        if at_ns > (now + FUTURE_SECONDS) * 1e9:
            return "from_the_future"
        return "too_old" if at_ns < (now - self._context.late_seconds) * 1e9 else None

    async def _flush(self) -> None:
        """Write all pending counts to the ledger. If that fails, keep them and raise :class:`RequestRejectedError`."""
        self._pending += self._buffer.drain()
        batches, self._pending = self._pending, []
        deliveries = (
            self._submitter.deliver(batch.customer, batch.zone, batch.readings, batch.unobserved, batch.points)
            for batch in batches
        )
        results = await asyncio.gather(*deliveries, return_exceptions=True)
        retryable = (BusyError, StorageUnavailableError)
        self._pending = [batch for batch, result in zip(batches, results, strict=True) if isinstance(result, retryable)]
        for result in results:
            if isinstance(result, BaseException) and not isinstance(result, (*retryable, RejectedError)):
                raise result
        if self._streams.unwritten and not self._pending:
            with contextlib.suppress(StorageUnavailableError):  # retried at the next flush
                await self._submitter.save_points(tuple(self._streams.unwritten))
                self._streams.unwritten.clear()
        if self._pending:
            raise RequestRejectedError(503, "busy", "the ledger cannot be written now: send it again")

    def _record_results(self, protocol: str, results: list[str]) -> int:
        """Count the points' result codes in the metrics, and return the number of points that were rejected."""
        for result in set(results):
            self._metrics.points.labels(protocol, result).inc(results.count(result))
        self._metrics.overflowed.set(self._context.directory.overflowed)
        not_rejected = ("counted", "repeated", "baseline", "stale", "other_metric", "other_service")
        return sum(result not in not_rejected for result in results)

    def _reject(self, request: web.Request, protocol: str, error: RequestRejectedError) -> web.Response:
        self._metrics.refused.labels(protocol, error.reason).inc()
        headers = {"Retry-After": "1"} if error.status == 503 else None
        body = json.dumps({"error": error.reason, "detail": error.detail})
        response = web.Response(text=body, status=error.status, headers=headers, content_type=JSON)
        return closing_if_unread(request, response)

    async def _read_body(self, request: web.Request) -> bytes:
        """Read the complete body. A timeout gives 503, not 408, because metric senders discard their data on a 408.

        Sources: Remote-Write 1.0, "Retries & Backoff"; the OTLP specification, "Retryable Response Codes".
        """
        try:
            return await self._body_reader.read(request, self._body_seconds)
        except RejectedError as refused:
            status = 503 if refused.reason is RejectionReason.BODY_TIMEOUT else STATUS[refused.reason]
            raise RequestRejectedError(status, refused.reason.value, refused.detail) from refused


def _is_too_long(labels: Iterable[tuple[str, object]]) -> bool:
    return sum(len(key) + len(str(value)) for key, value in labels) > IDENTITY_LENGTH_MAX

"""HTTP routes for bulk counters: request counts of up to millions of series, sent as binary columns (shell).

The counters' writer is opened on first use.

* ``POST /v1/counters``: one frame of :mod:`fivenines_core.dynamodb.column_batch` → 200 ``{"status": "accepted" |
  "duplicate" | "registered"}`` once it is durable; 409 ``unknown_series`` with ``ranges`` of numbers to register first;
  other rejections as in :mod:`collector.dynamodb.bulk.rejections`.
* ``GET /v1/counters/feed?after=CURSOR&wait=SECONDS`` → the accepted frames, concatenated, oldest first; 204 if there
  are none, 410 if ``after`` is no longer kept or was never reached.
* ``GET /v1/counters/series?first=ID&limit=N`` → one names frame with the collector's series ids (from 0, without gaps).
* ``GET /v1/counters/intervals?start&end&table`` → JSON rows in the format of ``/v1/intervals``.
* ``GET /v1/counters/senders`` → the known senders, as JSON.
* ``GET /v1/counters/totals?start&end`` → every table's sum over the span, in the format of ``/v1/totals``.
"""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from aiohttp import web
from aiohttp.typedefs import Handler

from collector.api import parameters as query
from collector.api.parameters import QueryError
from collector.config import CollectorConfig
from collector.dynamodb.bulk import queries
from collector.dynamodb.bulk.admission import AcceptedFrame, RegisteredFrame
from collector.dynamodb.bulk.metrics import BulkMetrics
from collector.dynamodb.bulk.rejections import MAX_BODY_BYTES, STATUS, BulkRejectedError, BulkRejectionReason
from collector.dynamodb.bulk.writer import CounterSettings, CounterWriter
from collector.ingest.batch import RejectedError
from collector.ingest.body import BodyReader, reject_compressed
from fivenines_core.io.responses import closing_if_unread, json_response
from fivenines_core.io.tasks import wait_at_most

ARRIVING_BYTES_MAX = 128 * 1024 * 1024
FEED_BYTES = 16 * 1024 * 1024
WAIT_SECONDS_MAX = 60.0
SPAN_SECONDS_MAX = 86400.0
"""The longest span of one query for a table's intervals; each sealed interval costs a few milliseconds."""
BODY_BYTES_PER_SECOND_MIN = 256 * 1024
"""The slowest upload allowed on top of the usual timeout; a slower client is only holding a connection open."""


def _frames_response(body: bytes) -> web.Response:
    return web.Response(body=body, status=200 if body else 204, content_type="application/octet-stream")


class CountersApi:
    """Handlers of the ``/v1/counters`` routes, and owner of the counters' writer."""

    def __init__(self, config: CollectorConfig, folder: Path, metrics: BulkMetrics, clock: Callable[[], float]) -> None:
        self._config, self._clock = config, clock
        self._folder, self._metrics = folder, metrics
        self._writer: CounterWriter | None = None
        self._opening = asyncio.Lock()
        self._opened = asyncio.Event()
        # The feed has its own thread, so that a long query does not delay the alarm engine.
        self._feed_thread = ThreadPoolExecutor(1, thread_name_prefix="counters-feed")
        self._query_thread = ThreadPoolExecutor(1, thread_name_prefix="counters-query")
        self._totals_thread = ThreadPoolExecutor(1, thread_name_prefix="counters-totals")
        self._body_reader = BodyReader(MAX_BODY_BYTES, ARRIVING_BYTES_MAX)
        self.handlers: dict[str, Handler] = {
            "/v1/counters": self._post,
            "/v1/counters/feed": self._get_feed,
            "/v1/counters/series": self._get_series,
            "/v1/counters/intervals": self._get_intervals,
            "/v1/counters/totals": self._get_totals,
            "/v1/counters/senders": self._get_senders,
        }

    # --- the writer -----------------------------------------------------------------------------------------------------------------

    async def run(self) -> None:
        """Wait until the writer is opened, then run its housekeeping until cancelled."""
        await self._opened.wait()
        await (await self.get_writer()).run_housekeeping()

    async def close(self) -> None:
        """Stop the query threads, finish the pending writes and close the writer."""
        for threads in (self._feed_thread, self._query_thread, self._totals_thread):
            await asyncio.to_thread(threads.shutdown, wait=True, cancel_futures=True)
        if self._writer is not None:
            await self._writer.close()

    async def get_writer(self) -> CounterWriter:
        """Return the writer, opening it on first use."""
        async with self._opening:
            if self._writer is None:
                self._writer = await self._open()
                self._opened.set()
        return self._writer

    async def _open(self) -> CounterWriter:
        config = self._config
        settings = CounterSettings(
            seal_after_seconds=config.seal_after_seconds,
            late_seconds=config.late_seconds,
            interval_retention_seconds=config.interval_retention_seconds,
            feed_bytes=config.counters_feed_bytes,
            series_max=config.counters_series_max,
        )
        writer = await CounterWriter.open(self._folder, settings, clock=self._clock)
        writer.status.on_commit = lambda seconds, _: self._metrics.commit_seconds.observe(seconds)
        writer.status.on_sealed = lambda version: self._metrics.sealed.labels(
            "first" if version == 1 else "reopened"
        ).inc()
        self._metrics.watch(writer)
        return writer

    # --- ingestion ----------------------------------------------------------------------------------------------------

    async def _post(self, request: web.Request) -> web.StreamResponse:
        try:
            return await self._ingest(request)
        except (BulkRejectedError, RejectedError) as rejection:
            reason = BulkRejectionReason(rejection.reason.value)
            self._metrics.count_rejection(reason)
            extra = rejection.more if isinstance(rejection, BulkRejectedError) else {}
            body = {"error": reason.value, "detail": rejection.detail, **extra}
            response = json_response(body, STATUS.get(reason, 422))
            return closing_if_unread(request, response)

    async def _ingest(self, request: web.Request) -> web.StreamResponse:
        reject_compressed(request)
        timeout = self._config.request_seconds + (request.content_length or 0) / BODY_BYTES_PER_SECOND_MIN
        body = await self._body_reader.read(request, timeout)
        decision = await (await self.get_writer()).submit(body)
        if isinstance(decision, AcceptedFrame):
            self._metrics.samples.inc(decision.samples)
            return self._acknowledge("accepted")
        if isinstance(decision, RegisteredFrame):
            return self._acknowledge("registered", added=decision.added)
        return self._acknowledge("duplicate")

    def _acknowledge(self, status: str, **extra: int) -> web.Response:
        self._metrics.bodies.labels(status).inc()
        return json_response({"status": status, **extra})

    # --- queries ------------------------------------------------------------------------------------------------------

    async def _get_feed(self, request: web.Request) -> web.StreamResponse:
        after, wait = query.parse_counters_feed(request.query, WAIT_SECONDS_MAX)
        writer = await self.get_writer()
        if after > writer.status.newest:
            return self._gone_response(
                writer, "the cursor is beyond the end of this feed, so it belongs to another log"
            )
        if wait:
            await wait_at_most(wait, writer.wait_for_entry(after))
        newest = writer.status.newest
        try:
            body = await self._run_in(self._feed_thread, lambda: writer.storage.log.read(after, FEED_BYTES))
        except FileNotFoundError:
            return self._gone_response(writer, "older entries are not kept any more")
        oldest = writer.storage.log.oldest()
        if after < newest and (oldest is None or after < oldest - 1):
            return self._gone_response(writer, "older entries are not kept any more")
        return _frames_response(body)

    def _gone_response(self, writer: CounterWriter, detail: str) -> web.Response:
        oldest = writer.storage.log.oldest()
        return json_response(
            {"error": "gone", "detail": f"after: {detail}", "oldest": oldest or writer.status.newest + 1}, status=410
        )

    async def _get_series(self, request: web.Request) -> web.StreamResponse:
        first, limit = query.parse_counters_page(request.query, queries.PAGE_MAX)
        writer = await self.get_writer()
        return _frames_response(
            await self._run_in(self._query_thread, lambda: queries.encode_series_page(writer.storage, first, limit))
        )

    async def _get_intervals(self, request: web.Request) -> web.StreamResponse:
        span, table = query.parse_counters_intervals(request.query)
        if span.end - span.start > SPAN_SECONDS_MAX:
            raise QueryError(f"end: at most {SPAN_SECONDS_MAX:.0f} s after start here")
        writer = await self.get_writer()
        return json_response(
            await self._run_in(
                self._query_thread, lambda: queries.read_intervals(writer.storage, span.start, span.end, table)
            )
        )

    async def _get_totals(self, request: web.Request) -> web.StreamResponse:
        span, writer = query.parse_span(request.query), await self.get_writer()
        body = await self._run_in(
            self._totals_thread, lambda: queries.read_totals(writer.storage, span.start, span.end).encode()
        )
        return web.Response(body=body, content_type="application/json")

    async def _get_senders(self, _request: web.Request) -> web.StreamResponse:
        writer = await self.get_writer()
        return json_response(await self._run_in(self._query_thread, lambda: queries.list_senders(writer.storage)))

    async def _run_in(self, threads: ThreadPoolExecutor, work: Callable[[], Any]) -> Any:
        return await asyncio.get_running_loop().run_in_executor(threads, work)

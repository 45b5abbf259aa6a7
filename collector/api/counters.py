"""HTTP routes for bulk counters: request counts of up to millions of series, sent as binary columns (shell).

The counters' writer is opened, and its libraries are imported, on first use.

* ``POST /v1/counters``: one frame of :mod:`fivenines_core.wire.column_batch` → 200 ``{"status": "accepted" |
  "duplicate" | "registered"}`` once it is durable; 409 ``unknown_series`` with ``ranges`` of numbers to register first;
  other rejections as in :mod:`collector.bulk.refusals`.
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
from typing import TYPE_CHECKING, Any

from aiohttp import web
from aiohttp.typedefs import Handler
from prometheus_client import CollectorRegistry

from collector.api import parameters as query
from collector.api.http import inviting
from collector.api.parameters import QueryError
from collector.bulk.metrics import BulkMetrics
from collector.bulk.refusals import STATUS, BulkRefusal, BulkRefusedError
from collector.config import CollectorConfig
from collector.ingest.batch import RefusedError
from collector.ingest.body import Bodies, refuse_encoded
from fivenines_core.io.responses import json_answer

if TYPE_CHECKING:
    from collector.bulk.writer import CounterWriter

MAX_BODY_BYTES = 16 * 1024 * 1024
ARRIVING_BYTES_MAX = 128 * 1024 * 1024
FEED_BYTES = 16 * 1024 * 1024
WAIT_SECONDS_MAX = 60.0
SPAN_SECONDS_MAX = 86400.0
"""The longest span of one query for a table's intervals; each sealed interval costs a few milliseconds."""
BODY_BYTES_A_SECOND = 256 * 1024
"""The slowest upload allowed on top of the usual timeout; a slower client is only holding a connection open."""


def _frames(body: bytes) -> web.Response:
    return web.Response(body=body, status=200 if body else 204, content_type="application/octet-stream")


class CountersApi:
    """Handlers of the ``/v1/counters`` routes, and owner of the counters' writer."""

    def __init__(self, config: CollectorConfig, registry: CollectorRegistry, clock: Callable[[], float]) -> None:
        self._config, self._clock = config, clock
        self._metrics = BulkMetrics(registry)
        self._writer: CounterWriter | None = None
        self._opening = asyncio.Lock()
        self._opened = asyncio.Event()
        # The feed has its own thread, so that a long query does not delay the alarm engine.
        self._feeding = ThreadPoolExecutor(1, thread_name_prefix="counters-feed")
        self._asking = ThreadPoolExecutor(1, thread_name_prefix="counters-query")
        self._summing = ThreadPoolExecutor(1, thread_name_prefix="counters-totals")
        self._bodies = Bodies(MAX_BODY_BYTES, ARRIVING_BYTES_MAX)

    def add_routes(self, router: web.UrlDispatcher, *, may: Callable[[web.Request], bool]) -> None:
        """Register the routes; ``may`` returns whether a request has the write token."""
        router.add_post("/v1/counters", self._refusing(self._post), expect_handler=inviting(MAX_BODY_BYTES, may))
        router.add_get("/v1/counters/feed", self._get_feed)
        router.add_get("/v1/counters/series", self._get_series)
        router.add_get("/v1/counters/intervals", self._get_intervals)
        router.add_get("/v1/counters/totals", self._get_totals)
        router.add_get("/v1/counters/senders", self._get_senders)

    # --- the writer -----------------------------------------------------------------------------------------------------------------

    async def start(self) -> None:
        """Open the writer now if an earlier process run left counters on disk.

        Raises :class:`collector.ledger.file.LedgerError` if they are damaged.
        """
        if self._folder.exists():
            await self.writer()

    async def run(self) -> None:
        """Wait until the writer is opened, then run its housekeeping until cancelled."""
        await self._opened.wait()
        await (await self.writer()).keep()

    async def close(self) -> None:
        """Stop the query threads, finish the pending writes and close the writer."""
        for threads in (self._feeding, self._asking, self._summing):
            await asyncio.to_thread(threads.shutdown, wait=True, cancel_futures=True)
        if self._writer is not None:
            await self._writer.close()

    @property
    def _folder(self) -> Path:
        return self._config.data_dir / "counters"

    async def writer(self) -> "CounterWriter":
        """Return the writer, opening it on first use."""
        async with self._opening:
            if self._writer is None:
                self._writer = await self._open()
                self._opened.set()
        return self._writer

    async def _open(self) -> "CounterWriter":
        from collector.bulk.writer import CounterSettings, CounterWriter  # noqa: PLC0415 (a collector without counters need not load numpy)

        config = self._config
        settings = CounterSettings(
            seal_after_seconds=config.seal_after_seconds,
            late_seconds=config.late_seconds,
            interval_retention_seconds=config.interval_retention_seconds,
            feed_bytes=config.counters_feed_bytes,
            series_max=config.counters_series_max,
        )
        writer = await CounterWriter.open(self._folder, settings, clock=self._clock)
        writer.figures.on_commit = lambda seconds, _: self._metrics.commit_seconds.observe(seconds)
        writer.figures.on_sealed = lambda version: self._metrics.sealed.labels(
            "first" if version == 1 else "reopened"
        ).inc()
        self._metrics.watch(writer)
        return writer

    # --- ingestion ----------------------------------------------------------------------------------------------------

    def _refusing(self, handler: Handler) -> Handler:
        async def wrapped(request: web.Request) -> web.StreamResponse:
            try:
                return await handler(request)
            except (BulkRefusedError, RefusedError) as rejection:
                reason = BulkRefusal(rejection.reason.value)
                self._metrics.refuse(reason)
                extra = rejection.more if isinstance(rejection, BulkRefusedError) else {}
                body = {"error": reason.value, "detail": rejection.detail, **extra}
                response = json_answer(body, STATUS.get(reason, 422))
                if not request.content.at_eof():
                    response.force_close()  # its body was not read, and will not be
                return response

        return wrapped

    async def _post(self, request: web.Request) -> web.StreamResponse:
        refuse_encoded(request)
        timeout = self._config.request_seconds + (request.content_length or 0) / BODY_BYTES_A_SECOND
        body = await self._bodies.read(request, timeout)
        decision = await (await self.writer()).submit(body)
        from collector.bulk.admission import Registered, Taken  # noqa: PLC0415 (loaded with the writer)

        if isinstance(decision, Taken):
            self._metrics.samples.inc(decision.samples)
            return self._told("accepted")
        if isinstance(decision, Registered):
            return self._told("registered", added=decision.added)
        return self._told("duplicate")

    def _told(self, status: str, **more: int) -> web.Response:
        self._metrics.bodies.labels(status).inc()
        return json_answer({"status": status, **more})

    # --- queries ------------------------------------------------------------------------------------------------------

    async def _get_feed(self, request: web.Request) -> web.StreamResponse:
        after, wait = query.counters_feed(request.query, WAIT_SECONDS_MAX)
        writer = await self.writer()
        if after > writer.figures.newest:
            return self._gone(writer, "this log has not come so far: it is another one")
        if wait:
            try:
                async with asyncio.timeout(wait):
                    await writer.grown(after)
            except TimeoutError:
                pass
        newest = writer.figures.newest
        try:
            body = await self._on(self._feeding, lambda: writer.store.log.read(after, FEED_BYTES))
        except FileNotFoundError:
            return self._gone(writer, "older entries are not kept any more")
        oldest = writer.store.log.oldest()
        if after < newest and (oldest is None or after < oldest - 1):
            return self._gone(writer, "older entries are not kept any more")
        return _frames(body)

    def _gone(self, writer: "CounterWriter", detail: str) -> web.Response:
        oldest = writer.store.log.oldest()
        return json_answer(
            {"error": "gone", "detail": f"after: {detail}", "oldest": oldest or writer.figures.newest + 1}, status=410
        )

    async def _get_series(self, request: web.Request) -> web.StreamResponse:
        from collector.queries import counters as reading  # noqa: PLC0415 (loaded with the writer)

        first, limit = query.counters_page(request.query, reading.PAGE_MAX)
        writer = await self.writer()
        return _frames(await self._on(self._asking, lambda: reading.names_page(writer.store, first, limit)))

    async def _get_intervals(self, request: web.Request) -> web.StreamResponse:
        from collector.queries import counters as reading  # noqa: PLC0415 (loaded with the writer)

        span, table = query.counters_intervals(request.query)
        if span.end - span.start > SPAN_SECONDS_MAX:
            raise QueryError(f"end: at most {SPAN_SECONDS_MAX:.0f} s after start here")
        writer = await self.writer()
        return json_answer(
            await self._on(self._asking, lambda: reading.intervals(writer.store, span.start, span.end, table))
        )

    async def _get_totals(self, request: web.Request) -> web.StreamResponse:
        from collector.queries import counters as reading  # noqa: PLC0415 (loaded with the writer)

        span, writer = query.span(request.query), await self.writer()
        body = await self._on(self._summing, lambda: reading.totals(writer.store, span.start, span.end).encode())
        return web.Response(body=body, content_type="application/json")

    async def _get_senders(self, _request: web.Request) -> web.StreamResponse:
        from collector.queries import counters as reading  # noqa: PLC0415 (loaded with the writer)

        writer = await self.writer()
        return json_answer(await self._on(self._asking, lambda: reading.senders(writer.store)))

    async def _on(self, threads: ThreadPoolExecutor, work: Callable[[], Any]) -> Any:
        return await asyncio.get_running_loop().run_in_executor(threads, work)

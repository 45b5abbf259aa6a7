"""The collector's HTTP application: accepts batches of results, and serves the feed and the ledger's data (shell).

The routes for bulk counters, clients' metrics, confirmation requests, totals and leases are mounted here too.
"""

import asyncio
import logging
import sqlite3
import time
from collections.abc import AsyncIterator, Callable, Sequence
from functools import partial
from typing import Any

from aiohttp import web
from aiohttp.typedefs import Handler
from prometheus_client import CollectorRegistry
from prometheus_client.registry import Collector

from collector.api import parameters as query
from collector.api.backlogs import BacklogQueue
from collector.api.confirmations import ConfirmationApi
from collector.api.http import answer_expect, render_metrics
from collector.api.leases import PATH as LEASE_PATH
from collector.api.leases import LeaseApi
from collector.api.ledger import LedgerApi
from collector.api.parameters import QueryError
from collector.ingest import batch as ingest
from collector.ingest.batch import STATUS, Duplicate, RejectedError, RejectionReason
from collector.ingest.body import BodyReader, reject_compressed
from collector.ingest.metrics import Metrics
from collector.ingest.name_servers import CanaryNameServers
from collector.ingest.overload import Overloads
from collector.ingest.submission import Stored, WriteResult
from collector.ledger.file import HistoryUnavailable, is_damage
from collector.ledger.writer import BusyError, LedgerWriter, StorageUnavailableError
from collector.queries.ledger import LedgerReader, encode_rows
from fivenines_core.io.access import AccessPolicy
from fivenines_core.io.file_shortage import FileShortages
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.responses import RequestRejected, closing_if_unread, json_response
from fivenines_core.io.tasks import wait_at_most
from fivenines_core.wire import codec
from fivenines_core.wire.codec import MAX_BODY_BYTES, Batch
from fivenines_core.wire.internal_problems import INTERNAL_PROBLEMS_PATH, InternalProblemKind
from fivenines_core.wire.series import ScrapeState
from fivenines_core.wire.totals import TRAFFIC_KINDS

logger = logging.getLogger("collector")

_BIG_BODY_BYTES = 64 * 1024
"""A larger body waits for its turn and is decoded on another thread, so that the event loop keeps serving requests."""

ARRIVING_BYTES_MAX = 128 * 1024 * 1024
"""The limit on all request bodies together that are being received."""

_QUERIES_WITHOUT_COMMIT = frozenset(
    {
        "/v1/feed",
        "/v1/targets",
        "/v1/failures",
        "/v1/asks",
        "/v1/exclusions",
        INTERNAL_PROBLEMS_PATH,
        "/ready",
        "/metrics",
    }
)
"""Most other queries make the ledger commit its pending results first, so that they see every accepted batch."""


def _error_response(status: int, code: str, detail: str, **extra: Any) -> web.Response:
    return json_response({"error": code, "detail": detail, **extra}, status)


class CollectorApi:
    """The collector's HTTP handlers, backed by the ledger's writer and reader.

    ``targets`` returns the state of each server that the collector scrapes. ``totals_collector``, if given, adds the
    ingested request counts to ``/metrics``. ``late_seconds`` is the maximum age of accepted data, and ``body_seconds``
    the timeout for receiving a request body.
    """

    def __init__(
        self,
        *,
        writer: LedgerWriter,
        reader: LedgerReader,
        metrics: Metrics,
        registry: CollectorRegistry,
        optional_routes: Sequence[Callable[[web.UrlDispatcher], None]],
        confirmations: ConfirmationApi,
        targets: Callable[[], list[ScrapeState]],
        access: AccessPolicy,
        totals_collector: Collector | None = None,
        late_seconds: float = ingest.LATE_SECONDS,
        body_seconds: float = 10.0,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._writer = writer
        self._reader = reader
        self._metrics = metrics
        self._registry = registry
        self._optional_routes = optional_routes
        self._confirmations = confirmations
        self._targets = targets
        self._access = access
        self._totals_collector = totals_collector
        self._file_shortages, self._overloads = FileShortages(), Overloads()
        self._canary_name_servers = CanaryNameServers()
        self._late_seconds = late_seconds
        self._body_seconds = body_seconds
        self._clock = clock
        self._feed_polled_at: float | None = None
        self._backlogs = BacklogQueue(self._ingest_big_body)
        self._body_reader = BodyReader(MAX_BODY_BYTES, ARRIVING_BYTES_MAX)

    def build_application(self) -> web.Application:
        """Build the aiohttp application with all routes."""
        application = web.Application(middlewares=[self._guard, self._serve_current_data])
        application.router.add_post(
            "/v1/batches",
            self._post_batch,
            expect_handler=partial(answer_expect, MAX_BODY_BYTES, self._access.may_write),
        )
        application.router.add_get("/v1/feed", self._get_feed)
        application.router.add_get("/v1/intervals", self._get_intervals)
        application.router.add_get("/v1/unobserved", self._get_unobserved)
        application.router.add_get("/v1/health_spans", self._get_health_spans)
        application.router.add_get("/v1/failures", self._get_failures)
        application.router.add_get("/v1/targets", self._get_targets)
        for add_routes in self._optional_routes:
            add_routes(application.router)
        self._confirmations.add_routes(application.router)
        LedgerApi(self._reader, self._writer, clock=self._clock).add_routes(application.router)
        LeaseApi(may_write=self._access.may_write).add_routes(application.router)
        application.router.add_get(INTERNAL_PROBLEMS_PATH, _get_internal_problems)
        application.router.add_get("/ready", self._get_ready)
        application.router.add_get("/metrics", self._get_metrics)
        application.on_cleanup.append(self._drop_backlogs)
        return application

    async def _drop_backlogs(self, _application: web.Application) -> None:
        self._backlogs.drop_all()

    # --- middleware ---------------------------------------------------------------------------------------------------

    @web.middleware
    async def _guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Check the request's token, and turn errors into JSON responses."""
        try:
            if not self._is_reader_lease_request(request):
                self._access.check(request)
            return await handler(request)
        except RequestRejected:
            if request.path == "/v1/batches":
                self._metrics.count_rejection(RejectionReason.UNAUTHORIZED)
            raise
        except RejectedError as rejection:
            return self._reject(request, rejection)
        except QueryError as error:
            return _error_response(400, "bad_query", str(error))
        except web.HTTPNotFound:
            return _error_response(404, "not_found", f"{request.path}: no such page")
        except web.HTTPMethodNotAllowed as error:
            return _error_response(
                405, "method_not_allowed", f"{request.path}: {', '.join(sorted(error.allowed_methods))} only"
            )
        except StorageUnavailableError as error:
            return _error_response(503, "storage_unavailable", str(error))
        except HistoryUnavailable as error:
            return _error_response(503, "history_unavailable", str(error))
        except web.HTTPException:
            raise
        except Exception:
            logger.exception("%s %s failed", request.method, request.path)
            return _error_response(500, "internal", "this is a fault of the collector; its log has the details")

    @web.middleware
    async def _serve_current_data(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Commit pending results before a query, and have the ledger repaired if the query finds it damaged."""
        if self._needs_commit(request):
            await self._writer.commit_pending()
        try:
            return await handler(request)
        except sqlite3.DatabaseError as error:
            if is_damage(error):
                await self._writer.report_damage(str(error))
            raise StorageUnavailableError(f"the ledger cannot be read: {error}") from error

    def _needs_commit(self, request: web.Request) -> bool:
        is_query = request.method == "GET" and not request.path.startswith("/v1/counters")
        if not is_query or request.path in _QUERIES_WITHOUT_COMMIT:
            return False
        # A commit writes a row for each part. With thousands, an open console would keep the writer busy, and delay
        # pages. Graphs and uptime then make do with the regular commit of each minute.
        is_for_uptime = "parts" in request.query or request.query.get("kind") in TRAFFIC_KINDS
        is_for_figures = is_for_uptime or request.path in ("/v1/points", "/v1/unobserved")
        return not (is_for_figures and self._reader.has_many_parts)

    def _is_reader_lease_request(self, request: web.Request) -> bool:
        """Return whether this is a lease request made with the read token.

        Such a POST is allowed, because an alarm engine may have no write token. :mod:`collector.api.lease` prevents
        other readers from taking that engine's lease.
        """
        # This applies the check for writers with the read token in the place of the write token.
        return request.path == LEASE_PATH and AccessPolicy(write=self._access.read).may_write(request)

    def _reject(self, request: web.Request, rejection: RejectedError) -> web.Response:
        if request.path == "/v1/batches":
            self._metrics.count_rejection(rejection.reason)
        response = _error_response(STATUS.get(rejection.reason, 422), rejection.reason.value, rejection.detail)
        return closing_if_unread(request, response)

    # --- ingestion ----------------------------------------------------------------------------------------------------

    async def _post_batch(self, request: web.Request) -> web.StreamResponse:
        reject_compressed(request)
        body = await self._body_reader.read(request, self._body_seconds)
        result = await self.ingest_batch(body, relaxed=request.headers.get("Durability") == "relaxed")
        return json_response({"status": "duplicate" if isinstance(result, Duplicate) else "accepted"})

    async def ingest_batch(self, body: bytes, *, relaxed: bool = False) -> Stored | Duplicate:
        """Decode, validate and store a batch, durable on return unless ``relaxed``; raises :class:`RejectedError`."""
        if len(body) > _BIG_BODY_BYTES:
            result = await self._backlogs.ingest(body, relaxed)
        else:
            result = await self._store(self._decode_and_check(body), len(body), relaxed)
        if isinstance(result, Duplicate):
            self._metrics.count_duplicate()
        return result

    async def _ingest_big_body(self, body: bytes, relaxed: bool) -> Stored | Duplicate:
        return await self._store(await asyncio.to_thread(self._decode_and_check, body), len(body), relaxed)

    async def _store(self, batch: Batch, size: int, relaxed: bool) -> Stored | Duplicate:
        result = await self._write(batch, size, relaxed)
        if isinstance(result, RejectedError):
            raise result
        if isinstance(result, Stored):
            self._metrics.count_batch(batch, result)
            self._report_canary_problems(batch)
        return result

    def _report_canary_problems(self, batch: Batch) -> None:
        now, canary = self._clock(), f"canary {batch.host}"
        self._file_shortages.record_batch(batch, now)
        self._canary_name_servers.record_batch(batch)
        # The result is True during an overload, False when one ends, and otherwise None.
        if is_overloaded := self._overloads.step(batch, now):
            INTERNAL_PROBLEMS.report(
                InternalProblemKind.OVERLOADED, canary, "every probe of a check was lost for a minute or more"
            )
        elif is_overloaded is not None:
            INTERNAL_PROBLEMS.clear(InternalProblemKind.OVERLOADED, canary)

    async def _write(self, batch: Batch, size: int, relaxed: bool) -> WriteResult:
        try:
            return await self._writer.submit(batch, size=size, relaxed=relaxed)
        except BusyError as error:
            raise RejectedError(RejectionReason.BUSY, "too many batches are waiting: send it again") from error
        except StorageUnavailableError as error:
            raise RejectedError(
                RejectionReason.STORAGE_UNAVAILABLE, f"nothing was stored, send it again: {error}"
            ) from error

    def _decode_and_check(self, body: bytes) -> Batch:
        batch = ingest.read(body)
        ingest.check(batch, at=self._clock(), late_seconds=self._late_seconds)
        return batch

    # --- queries ------------------------------------------------------------------------------------------------------

    async def _get_feed(self, request: web.Request) -> web.StreamResponse:
        params = query.parse_feed(request.query)
        self._feed_polled_at = self._clock()
        self._metrics.feed_lag.set(max(0, self._writer.status.newest - params.after))
        # ``status.issued`` is quick to read but can lag, so the writer's thread is asked before a cursor is refused.
        if params.after > self._writer.status.issued and params.after > await self._read_issued_cursor():
            oldest, _ = await self._reader.feed.read(0, 1)
            detail = "the cursor is beyond the end of this feed, so it belongs to another ledger"
            return self._gone_response(oldest, detail)
        if params.wait:
            await wait_at_most(params.wait, self._writer.wait_for_entry(params.after))
        oldest, entries = await self._reader.feed.read(params.after, params.limit)
        if oldest is not None and params.after < oldest - 1:
            return self._gone_response(oldest, "older entries are not kept any more")
        # The tallies, from which leads are found, are kept only in memory and so are not in the stored entries.
        entries = list(map(self._writer.tallies.added_to, entries))
        return web.Response(body=b"[" + b",".join(entries) + b"]", content_type="application/json")

    async def _read_issued_cursor(self) -> int:
        """Return the highest cursor that a reader may have seen, read on the writer's thread.

        The event loop's copy can lag: a client may read a new entry just before the loop is notified of it.
        """
        return await self._writer.work(lambda ledger: ledger.issued)

    def _gone_response(self, oldest: int | None, detail: str) -> web.Response:
        if oldest is None:  # the feed is empty
            oldest = self._writer.status.newest + 1
        return _error_response(410, "gone", f"after: {detail}", oldest=oldest)

    async def _get_intervals(self, request: web.Request) -> web.StreamResponse:
        params = query.parse_intervals(request.query)
        rows = self._reader.intervals(
            params.start, params.end, source=params.source, by=params.by, version=params.version
        )
        return await _stream_rows(request, rows)

    async def _get_unobserved(self, request: web.Request) -> web.StreamResponse:
        params = query.parse_span(request.query)
        return json_response(await self._reader.unobserved(params.start, params.end))

    async def _get_health_spans(self, request: web.Request) -> web.StreamResponse:
        params = query.parse_span(request.query)
        return json_response(await self._reader.canaries.health_spans(params.start, params.end))

    async def _get_failures(self, request: web.Request) -> web.StreamResponse:
        params = query.parse_span(request.query)
        return json_response(
            await self._reader.canaries.failures(
                params.start, params.end, query.parse_limit(request.query, 1000, 10_000)
            )
        )

    async def _get_targets(self, _request: web.Request) -> web.StreamResponse:
        return web.Response(body=codec.encode(self._targets()), content_type="application/json")

    async def _get_ready(self, _request: web.Request) -> web.StreamResponse:
        status = self._writer.status
        if status.healthy:
            return json_response({"ready": True})
        # It still accepts results and serves the feed; taking it out of service would stop the pages.
        return json_response({"ready": True, "reason": f"storage_unavailable: {status.problem}"})

    async def _get_metrics(self, request: web.Request) -> web.StreamResponse:
        status, now = self._writer.status, self._clock()
        self._metrics.ledger_writable.set(int(status.healthy))
        self._metrics.feed_newest.set(status.newest)
        self._metrics.clock_held.set(max(0.0, status.received_at - now))
        if self._feed_polled_at is not None:
            self._metrics.feed_lag_seconds.set(max(0.0, now - self._feed_polled_at))
        if self._totals_collector is not None and self._access.may_read(request):
            return render_metrics(request, self._registry, self._totals_collector)
        return render_metrics(request, self._registry)


async def _get_internal_problems(request: web.Request) -> web.StreamResponse:
    problems = INTERNAL_PROBLEMS.reports()
    if "kinds" in request.query:
        kinds = request.query["kinds"].split(",")
        problems = [problem for problem in problems if problem.kind in kinds]
    return json_response(problems)


async def _stream_rows(request: web.Request, chunks: AsyncIterator[list[Any]]) -> web.StreamResponse:
    """Stream chunks of rows as one JSON list, so that a month of data need not fit in memory."""
    response = web.StreamResponse(headers={"Content-Type": "application/json"})
    prepared = False
    async for rows in chunks:
        if not rows:
            continue
        if not prepared:
            await response.prepare(request)
        await response.write((b"," if prepared else b"[") + encode_rows(rows))
        prepared = True
    if not prepared:
        return json_response([])
    await response.write(b"]")
    await response.write_eof()
    return response

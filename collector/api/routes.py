"""The collector's HTTP application: accepts batches of results, and serves the feed and the ledger's data (shell).

The feed is the ordered log of accepted batches that the alarm engine reads. The routes for bulk counters, customers'
metrics, confirmation requests, totals and leases are mounted here too.
"""

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Callable
from typing import Any

from aiohttp import web
from aiohttp.typedefs import Handler
from prometheus_client import CollectorRegistry
from prometheus_client.registry import Collector

from collector.api import parameters as query
from collector.api.confirmations import BoardApi
from collector.api.counters import CountersApi
from collector.api.http import inviting, metrics_page
from collector.api.leases import PATH as LEASE_PATH
from collector.api.leases import LeaseApi
from collector.api.ledger import LedgerApi
from collector.api.parameters import QueryError
from collector.customers.receivers import CustomerReceivers
from collector.history.manifest import HistoryUnavailable
from collector.ingest import batch as ingest
from collector.ingest.batch import STATUS, Duplicate, Refusal, RefusedError
from collector.ingest.body import Bodies, refuse_encoded
from collector.ingest.metrics import Metrics
from collector.ingest.submission import Answer, Stored
from collector.ledger.writer import BusyError, StorageUnavailableError, Writer
from collector.queries.ledger import Reader, encode_rows
from fivenines_core.io.access import Access
from fivenines_core.io.responses import Refused, json_answer
from fivenines_core.wire import codec
from fivenines_core.wire.codec import MAX_BODY_BYTES, Batch
from fivenines_core.wire.series import TargetState

logger = logging.getLogger("collector")

_BIG_BODY_BYTES = 64 * 1024
"""A larger body is decoded on another thread, so that the event loop keeps serving other requests."""

ARRIVING_BYTES_MAX = 128 * 1024 * 1024


def _error(status: int, code: str, detail: str, **more: Any) -> web.Response:
    return json_answer({"error": code, "detail": detail, **more}, status)


class Api:
    """The collector's HTTP handlers, backed by the ledger's writer and reader."""

    def __init__(
        self,
        *,
        writer: Writer,
        reader: Reader,
        metrics: Metrics,
        registry: CollectorRegistry,
        counters: CountersApi,
        customers: CustomerReceivers,
        board: BoardApi,
        targets: Callable[[], list[TargetState]],
        access: Access,
        merged: Collector | None = None,
        late_seconds: float = ingest.LATE_SECONDS,
        body_seconds: float = 10.0,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._writer = writer
        self._reader = reader
        self._metrics = metrics
        self._registry = registry
        self._counters = counters
        self._customers = customers
        self._board = board
        self._targets = targets
        self._access = access
        self._merged = merged
        self._late_seconds = late_seconds
        self._body_seconds = body_seconds
        self._clock = clock
        self._feed_asked_at: float | None = None
        self._bodies = Bodies(MAX_BODY_BYTES, ARRIVING_BYTES_MAX)

    def application(self) -> web.Application:
        """Build the aiohttp application with all routes."""
        application = web.Application(middlewares=[self._guard])
        application.router.add_post(
            "/v1/batches", self._post_batch, expect_handler=inviting(MAX_BODY_BYTES, self._access.may_write)
        )
        application.router.add_get("/v1/feed", self._get_feed)
        application.router.add_get("/v1/intervals", self._get_intervals)
        application.router.add_get("/v1/unobserved", self._get_unobserved)
        application.router.add_get("/v1/health_spans", self._get_health_spans)
        application.router.add_get("/v1/failures", self._get_failures)
        application.router.add_get("/v1/targets", self._get_targets)
        self._counters.add_routes(application.router, may=self._access.may_write)
        self._customers.add_routes(application.router)
        self._board.add_routes(application.router)
        LedgerApi(self._reader, self._writer, clock=self._clock).add_routes(application.router)
        LeaseApi(may_write=self._access.may_write).add_routes(application.router)
        application.router.add_get("/ready", self._get_ready)
        application.router.add_get("/metrics", self._get_metrics)
        return application

    # --- middleware ---------------------------------------------------------------------------------------------------

    @web.middleware
    async def _guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Check the request's token, and turn errors into JSON responses."""
        try:
            if not self._is_lease_of_a_reader(request):
                self._access.check(request)
            return await handler(request)
        except Refused:
            if request.path == "/v1/batches":
                self._metrics.refuse(Refusal.UNAUTHORIZED)
            raise
        except RefusedError as rejection:
            return self._refuse(request, rejection)
        except QueryError as error:
            return _error(400, "bad_query", str(error))
        except web.HTTPNotFound:
            return _error(404, "not_found", f"{request.path}: no such page")
        except web.HTTPMethodNotAllowed as error:
            return _error(405, "method_not_allowed", f"{request.path}: {', '.join(sorted(error.allowed_methods))} only")
        except StorageUnavailableError as error:
            return _error(503, "storage_unavailable", str(error))
        except HistoryUnavailable as error:
            return _error(503, "history_unavailable", str(error))
        except web.HTTPException:
            raise
        except Exception:
            logger.exception("%s %s failed", request.method, request.path)
            return _error(500, "internal", "this is a fault of the collector; its log has the details")

    def _is_lease_of_a_reader(self, request: web.Request) -> bool:
        """Return whether this is a lease request with the read token, which may be all that an alarm engine has.

        :mod:`collector.api.lease` keeps other readers from taking its lease.
        """
        return request.path == LEASE_PATH and Access(write=self._access.read).may_write(request)

    def _refuse(self, request: web.Request, refused: RefusedError) -> web.Response:
        if request.path == "/v1/batches":
            self._metrics.refuse(refused.reason)
        response = _error(STATUS.get(refused.reason, 422), refused.reason.value, refused.detail)
        if not request.content.at_eof():
            response.force_close()  # its body was not read, and will not be
        return response

    # --- ingestion ----------------------------------------------------------------------------------------------------

    async def _post_batch(self, request: web.Request) -> web.StreamResponse:
        refuse_encoded(request)
        result = await self.take(await self._bodies.read(request, self._body_seconds))
        return json_answer({"status": "duplicate" if isinstance(result, Duplicate) else "accepted"})

    async def take(self, body: bytes) -> Stored | Duplicate:
        """Decode, validate and store a batch, durable on return; raises :class:`RefusedError`."""
        batch = await asyncio.to_thread(self._read, body) if len(body) > _BIG_BODY_BYTES else self._read(body)
        result = await self._write(batch, len(body))
        if isinstance(result, RefusedError):
            raise result
        self._metrics.answered(batch, result)
        return result

    async def _write(self, batch: Batch, size: int) -> Answer:
        try:
            return await self._writer.submit(batch, size=size)
        except BusyError as error:
            raise RefusedError(Refusal.BUSY, "too many batches are waiting: send it again") from error
        except StorageUnavailableError as error:
            raise RefusedError(Refusal.STORAGE_UNAVAILABLE, f"nothing was kept, send it again: {error}") from error

    def _read(self, body: bytes) -> Batch:
        batch = ingest.read(body)
        ingest.check(batch, at=self._clock(), late_seconds=self._late_seconds)
        return batch

    # --- queries ------------------------------------------------------------------------------------------------------

    async def _get_feed(self, request: web.Request) -> web.StreamResponse:
        params = query.feed(request.query)
        self._feed_asked_at = self._clock()
        self._metrics.feed_lag.set(max(0, self._writer.figures.newest - params.after))
        if params.after > self._writer.figures.newest and params.after > await self._newest():
            return self._gone(await self._reader.feed(0, 1), "this ledger has not come so far: it is another one")
        if params.wait and self._writer.figures.healthy:
            try:
                async with asyncio.timeout(params.wait):
                    await self._writer.grown(params.after)
            except TimeoutError:
                pass
        page = await self._reader.feed(params.after, params.limit)
        if page[0] is not None and params.after < page[0] - 1:
            return self._gone(page, "older entries are not kept any more")
        if not page[1] and not self._writer.figures.healthy:  # an empty feed would blame the canaries
            raise StorageUnavailableError(f"the collector cannot write to its disk: {self._writer.figures.problem}")
        return web.Response(body=b"[" + b",".join(page[1]) + b"]", content_type="application/json")

    async def _newest(self) -> int:
        """Get the newest cursor from the writer's thread: an entry is readable just before the loop learns of it."""
        return await self._writer.work(lambda ledger: ledger.newest)

    def _gone(self, found: tuple[int | None, list[bytes]], detail: str) -> web.Response:
        oldest = found[0] if found[0] is not None else self._writer.figures.newest + 1
        return _error(410, "gone", f"after: {detail}", oldest=oldest)

    async def _get_intervals(self, request: web.Request) -> web.StreamResponse:
        params = query.intervals(request.query)
        rows = self._reader.intervals(
            params.start, params.end, vantage=params.vantage, by=params.by, version=params.version
        )
        return await _stream(request, rows)

    async def _get_unobserved(self, request: web.Request) -> web.StreamResponse:
        params = query.span(request.query)
        return json_answer(await self._reader.unobserved(params.start, params.end))

    async def _get_health_spans(self, request: web.Request) -> web.StreamResponse:
        params = query.span(request.query)
        return json_answer(await self._reader.health_spans(params.start, params.end))

    async def _get_failures(self, request: web.Request) -> web.StreamResponse:
        params = query.span(request.query)
        return json_answer(
            await self._reader.failures(params.start, params.end, query.limit(request.query, 1000, 10_000))
        )

    async def _get_targets(self, _request: web.Request) -> web.StreamResponse:
        return web.Response(body=codec.encode(self._targets()), content_type="application/json")

    async def _get_ready(self, _request: web.Request) -> web.StreamResponse:
        status = self._writer.figures
        if status.healthy:
            return json_answer({"ready": True})
        return json_answer({"ready": False, "reason": f"storage_unavailable: {status.problem}"}, 503)

    async def _get_metrics(self, request: web.Request) -> web.StreamResponse:
        status, now = self._writer.figures, self._clock()
        self._metrics.ledger_writable.set(int(status.healthy))
        self._metrics.feed_newest.set(status.newest)
        self._metrics.clock_held.set(max(0.0, status.received_at - now))
        if self._feed_asked_at is not None:
            self._metrics.feed_lag_seconds.set(max(0.0, now - self._feed_asked_at))
        merged = () if self._merged is None or not self._access.may_read(request) else (self._merged,)
        return metrics_page(request, self._registry, *merged)


async def _stream(request: web.Request, lists: AsyncIterator[list[Any]]) -> web.StreamResponse:
    """Stream chunks of rows as one JSON list, so that a month of data need not fit in memory."""
    response = web.StreamResponse(headers={"Content-Type": "application/json"})
    prepared = False
    async for rows in lists:
        if not rows:
            continue
        if not prepared:
            await response.prepare(request)
        await response.write((b"," if prepared else b"[") + encode_rows(rows))
        prepared = True
    if not prepared:
        return json_answer([])
    await response.write(b"]")
    await response.write_eof()
    return response

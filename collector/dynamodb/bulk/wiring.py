"""Offer the routes and metrics of bulk counters, and import the rest of this folder at its first use (shell)."""

import asyncio
from collections.abc import Callable
from functools import partial

from aiohttp import web
from prometheus_client import CollectorRegistry

from collector.api.http import answer_expect
from collector.config import CollectorConfig
from collector.dynamodb.bulk.metrics import BulkMetrics
from collector.dynamodb.bulk.rejections import MAX_BODY_BYTES
lazy from collector.dynamodb.bulk.routes import CountersApi


class BulkCounters:
    """The collector's side of :mod:`collector.dynamodb.bulk.routes`."""

    def __init__(self, config: CollectorConfig, registry: CollectorRegistry, clock: Callable[[], float]) -> None:
        self._config, self._clock = config, clock
        self._folder = config.data_dir / "counters"
        self._metrics = BulkMetrics(registry)
        self._api: CountersApi | None = None
        self._loaded = asyncio.Event()

    def _load(self) -> CountersApi:
        if self._api is None:
            self._api = CountersApi(self._config, self._folder, self._metrics, self._clock)
            self._loaded.set()
        return self._api

    def add_routes(self, router: web.UrlDispatcher, *, may_write: Callable[[web.Request], bool]) -> None:
        """Register the routes; ``may_write`` returns whether a request has the write token."""
        router.add_post("/v1/counters", self._handle, expect_handler=partial(answer_expect, MAX_BODY_BYTES, may_write))
        for name in ("feed", "series", "intervals", "totals", "senders"):
            router.add_get(f"/v1/counters/{name}", self._handle)

    async def _handle(self, request: web.Request) -> web.StreamResponse:
        return await self._load().handlers[request.path](request)

    async def start(self) -> None:
        """Open the counters that an earlier process run left on disk; raises ``LedgerError`` if they are damaged."""
        if self._folder.exists():
            await self._load().get_writer()

    async def run(self) -> None:
        """Run the counters' housekeeping from their first use until cancelled."""
        await self._loaded.wait()
        await self._load().run()

    async def close(self) -> None:
        """Finish the pending writes and close the files."""
        if self._api is not None:
            await self._api.close()

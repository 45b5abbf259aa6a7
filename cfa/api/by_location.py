"""Serve ``GET /v1/by-location`` from the collectors' ledgers, in bounded time however many services exist (shell).

The ledgers are read in the background. A request waits for that only briefly, and otherwise gets the previous figures.
Their ``at`` is the time of their read, so that every view can show their age.
"""

import asyncio
import ssl
import time
from collections import defaultdict
from dataclasses import dataclass

import numpy as np
from aiohttp import web

from cfa.api.ledger_points import read_points
from cfa.api.parameters import parse_choice
from cfa.api.service_routes import ServicesApi
from cfa.engine.engine import Engine
from cfa.services.history import step_starts
from cfa.statistics.by_location import figures_by_location
from cfa.statistics.windows import Counts
from fivenines_core.io.background_refresh import BackgroundRefresh
from fivenines_core.io.responses import json_response
from fivenines_core.model.location_counts import WIDTH
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.by_location import ByLocation
from fivenines_core.wire.service_points import STORE

RANGES = ("1h", "1d", "30d")
DEFAULT_RANGE = "1d"
WAIT_SECONDS = 0.5
FRESH_SECONDS = 2.0
IDLE_FACTOR = 20
"""A query's figures are reused for this many times as long as their read took, to limit the load on the collectors.

That time is at least ``FRESH_SECONDS`` and at most ``FRESH_SECONDS_MAX``.
"""
FRESH_SECONDS_MAX = 60.0
EXPIRY_SECONDS = 300.0
"""Figures that have been due for a new read for this long are forgotten."""
READS_MAX = 4


@dataclass(slots=True)
class _CachedFigures:
    """The latest figures of one query, and their refresh."""

    refresh: BackgroundRefresh
    figures: ByLocation | None = None


class ByLocationApi:
    """The handler, with a cache for each service and range."""

    def __init__(self, engine: Engine, services: ServicesApi, tls: ssl.SSLContext | None) -> None:
        self._engine, self._services, self._tls = engine, services, tls
        self._entries: dict[tuple[str | None, str], _CachedFigures] = {}
        self._read_limit = asyncio.Semaphore(READS_MAX)

    async def get(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/by-location?service=NAME&range=1d``; without a name, for all services together."""
        service = request.query.get("service") or None
        if service and not (await self._services.board(only=service)).find(names={service}):
            raise web.HTTPNotFound(text=f"no service {service}")
        return json_response(await self.figures(service, parse_choice(request, "range", RANGES) or DEFAULT_RANGE))

    async def figures(self, service: str | None = None, range_name: str = DEFAULT_RANGE) -> ByLocation:
        """Return the newest figures that are available within :data:`WAIT_SECONDS`."""
        self._entries = {
            key: entry for key, entry in self._entries.items() if not entry.refresh.has_been_due_for(EXPIRY_SECONDS)
        }
        entry = self._entries.setdefault((service, range_name), _CachedFigures(BackgroundRefresh(WAIT_SECONDS)))
        if entry.refresh.is_due:
            entry.refresh.start(self._refresh(entry, service, range_name))
        await entry.refresh.wait_briefly()
        at = self._engine.now()
        return entry.figures or ByLocation(
            at=at, start=step_starts(range_name, at).start, range=range_name, service=service, loading=True
        )

    async def close(self) -> None:
        """Cancel the reads that are under way."""
        await asyncio.gather(*(entry.refresh.close() for entry in self._entries.values()))

    async def _refresh(self, entry: _CachedFigures, service: str | None, range_name: str) -> None:
        began = time.monotonic()
        try:
            async with self._read_limit:
                entry.figures = await self._read(service, range_name)
        finally:
            idle = min(FRESH_SECONDS_MAX, max(FRESH_SECONDS, IDLE_FACTOR * (time.monotonic() - began)))
            entry.refresh.rest(idle)

    async def _read(self, service: str | None, range_name: str) -> ByLocation:
        config, at = self._engine.config, self._engine.now()
        starts = step_starts(range_name, at)
        # The ledgers keep the tables that belong to no service under STORE. An empty list asks for all services.
        names = [STORE if service == self._services.catalogue.store else service] if service else []
        missing: dict[str, str] = {}
        counts: dict[str, Counts] = defaultdict(lambda: np.zeros(WIDTH, np.int64))
        for point in await read_points(config, self._tls, "locations", names, starts, missing=missing):
            counts[point.location] += point.counts
        slow = config.objectives.slow.get(service or "")
        rows = figures_by_location(counts, config.inventory, service, slow.limit_ms if slow else None)
        return ByLocation(
            at=at,
            start=starts.start,
            range=range_name,
            service=service,
            locations=rows if len(missing) < len(config.ledger_urls) else None,
            ledgers_missing=tuple(map(without_secrets, missing)),
        )

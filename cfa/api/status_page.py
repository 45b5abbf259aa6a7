"""Serve ``GET /v1/status-page``: everything that the public status page shows, and nothing else (shell)."""

import asyncio

from aiohttp import web

from cfa.api.daily_counts import DailyCounts
from cfa.api.public.days import calendar_until
from cfa.api.public.summary import SummaryBuilder, may_be_listed
from cfa.api.service_routes import ServicesApi
from cfa.config.policy import KEEP_CLOSED_SECONDS
from cfa.engine.engine import Engine
from cfa.incidents.actions import ANNOTATIONS
from cfa.incidents.incident import Incident
from cfa.state.database import StateStore
from fivenines_core.io.responses import json_response
from fivenines_core.wire.service_points import MAX_SERVICES


class StatusPageApi:
    """The route's handler. It reads the history of incidents once, and from then on only changes."""

    def __init__(self, engine: Engine, store: StateStore, services: ServicesApi, counts: DailyCounts) -> None:
        self._engine, self._store, self._services, self._counts = engine, store, services, counts
        self._last_action = 0
        self._incidents: dict[str, Incident] = {}
        self._read_at = 0.0
        self._lock = asyncio.Lock()

    async def get(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/status-page?service=NAME&service=…``."""
        names = request.query.getall("service", [])
        if len(names) > MAX_SERVICES:
            raise web.HTTPBadRequest(text=f"name at most {MAX_SERVICES} services")
        await asyncio.shield(self._catch_up())  # the first read may take longer than the client waits
        uptime = self._services.uptime
        await uptime.refresh()
        incidents = list(self._incidents.values())
        builder = SummaryBuilder(self._engine.evaluator, self._services.catalogue, incidents, names, uptime.book())
        counts = await self._counts.get(builder.rows, builder.calendar)
        return json_response(builder.build(uptime.maintenance, counts))

    async def _catch_up(self) -> None:
        """Read the incidents that may have changed since the last call, including old ones with a new update."""
        async with self._lock:
            now = self._engine.now()
            oldest = calendar_until(now, self._engine.config.inventory.time_zone).midnights[0]
            journal = await self._store.run(self._store.actions_after, self._last_action)
            changed = {}
            if self._read_at:
                for name in {recorded.action.subject for recorded in journal if recorded.action.kind in ANNOTATIONS}:
                    if (stored := await self._store.run(self._store.incident, name)) and may_be_listed(stored):
                        changed[name] = stored
            since = max(oldest, min(now, self._read_at) - KEEP_CLOSED_SECONDS)
            changed |= {incident.id: incident for incident in await self._services.incidents(since, may_be_listed)}
            self._incidents = {
                name: incident
                for name, incident in (self._incidents | changed).items()
                if incident.closed_at is None or incident.closed_at >= oldest
            }
            self._last_action = journal[-1].number if journal else self._last_action
            self._read_at = now

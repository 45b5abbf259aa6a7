"""Serve ``GET /v1/status-page``: everything that one status page shows, and nothing else (shell)."""

import asyncio
from collections.abc import Callable
from datetime import datetime
from typing import NamedTuple

from aiohttp import web
from msgspec.structs import replace

from cfa.api.daily_counts import DailyCounts
from cfa.api.public.days import calendar_until
from cfa.api.public.entries import moment
from cfa.api.public.situation import StatusSituation, may_be_listed
from cfa.api.public.summary import PageContent, names_on, page_content
from cfa.api.service_routes import ServicesApi
from cfa.config.policy import KEEP_CLOSED_SECONDS
from cfa.engine.engine import Engine
from cfa.incidents.actions import ANNOTATIONS
from cfa.incidents.incident import Incident
from cfa.services.published_parts import PublishedCounts
from cfa.state.database import EngineDatabase
from fivenines_core.io.responses import json_response
from fivenines_core.model.status_page import MAIN_PAGE, StatusPage, main_page, parts_on
from fivenines_core.wire.part import WholeService
from fivenines_core.wire.public_status import Summary
from fivenines_core.wire.service_points import MAX_SERVICES

SHARED_SECONDS = 1.0
"""The pages that are asked for within this time share one situation, unless an operator has acted."""


class _Cached(NamedTuple):
    situation: StatusSituation
    built_at: float
    last_action: int


class StatusPageApi:
    """The content of all status pages. It reads all past incidents once, and later only those that may have changed."""

    def __init__(self, engine: Engine, database: EngineDatabase, services: ServicesApi, counts: DailyCounts) -> None:
        self._engine = engine
        self._database = database
        self._services = services
        self._counts = counts
        self._pages = {page.name: page for page in engine.config.status_pages}
        self.part_counts = PublishedCounts(services.uptime, parts_on(self._pages.values()))
        self.by_contract: Callable[[StatusPage, Summary], Summary] | None = None
        """Makes a customer's page follow their contract. It is set if there are customers."""
        self._incidents: dict[str, Incident] = {}
        self._read_at = 0.0
        """When ``_incidents`` was last brought up to date, or 0 before the first read."""
        self._last_action = 0
        """The number of the latest operator action that this read took into account."""
        self._cached: _Cached | None = None
        self._lock = asyncio.Lock()

    async def close(self) -> None:
        """Cancel the reads that are in progress."""
        await self._counts.close()
        await self.part_counts.close()

    async def get(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/status-page?page=NAME``, or the main page with ``?service=NAME&service=…``."""
        names = request.query.getall("service", [])
        if len(names) > MAX_SERVICES:
            raise web.HTTPBadRequest(text=f"name at most {MAX_SERVICES} services")
        page = self._pages.get(request.query["page"]) if "page" in request.query else main_page(names)
        if page is None:
            raise web.HTTPNotFound(text="there is no such status page; see GET /v1/status-pages")
        # A visitor can ask for the badge of any name. With ``configured``, that does not reveal the services that are
        # known only from their metrics, or discovered and not published.
        if "configured" in request.query:
            situation = await self.situation()
            if not set(names) <= {*situation.configured_services(), *self._pages[MAIN_PAGE].services}:
                raise web.HTTPNotFound(text="there is no such configured service")
        content = await self.content(page)
        return json_response(content.summary)

    async def content(self, page: StatusPage) -> PageContent:
        """Return what a page shows now."""
        situation = await self.situation()
        whole_services = [name.service for name in names_on(page, situation) if isinstance(name, WholeService)]
        services = [name for name in whole_services if name in situation.numbers]
        counts = await self._counts.get(services, situation.calendar, situation.at)
        content = page_content(page, situation, counts)
        summary = replace(content.summary, counted_at=self._counted_at(page, situation, services))
        if self.by_contract:
            summary = self.by_contract(page, summary)
        return PageContent(summary, frozenset() if summary.contract_ended_on else content.open_alerts)

    def _counted_at(self, page: StatusPage, situation: StatusSituation, services: list[str]) -> datetime | None:
        """Return the time of the oldest counts behind a page's figures, or None if none have been read."""
        times = [self._counts.counted_at.get(name) for name in services]
        times.append(situation.counted_at)
        if parts_on([page]):
            times.append(situation.parts_counted_at)
        known = [at for at in times if at is not None]
        return moment(min(known)) if known else None

    async def situation(self) -> StatusSituation:
        """Return what the pages have in common now."""
        return await asyncio.shield(self._current_situation())  # the first read may take longer than a client waits

    async def _current_situation(self) -> StatusSituation:
        async with self._lock:
            last_action = self._engine.evaluator.triage.applied
            cached = self._cached
            if (
                cached
                and cached.last_action == last_action
                and abs(self._engine.now() - cached.built_at) < SHARED_SECONDS
            ):
                return cached.situation
            uptime = self._services.uptime
            part_counts = await self.part_counts.get()
            parts_counted_at = None if part_counts is None else self.part_counts.counted_at
            await uptime.refresh()
            await self._catch_up()
            situation = StatusSituation(
                self._engine.evaluator,
                self._services.catalogue,
                list(self._incidents.values()),
                uptime.calculator(),
                maintenance=uptime.maintenance,
                part_counts=part_counts,
                counted_at=uptime.counted_at,
                parts_counted_at=parts_counted_at,
            )
            self._cached = _Cached(situation, self._engine.now(), last_action)
            return situation

    async def _catch_up(self) -> None:
        """Read the incidents that may have changed since the last call, including old ones with a new update."""
        now = self._engine.now()
        oldest = calendar_until(now, self._engine.config.inventory.time_zone).midnights[0]
        journal = await self._database.run(self._database.actions_after, self._last_action)
        changed = {}
        # A note or an update may be added to an incident that closed long ago. The first call reads those anyway.
        if self._read_at:
            for name in {recorded.action.object_id for recorded in journal if recorded.action.kind in ANNOTATIONS}:
                if (stored := await self._database.run(self._database.incident, name)) and may_be_listed(stored):
                    changed[name] = stored
        # A closed incident can still change while the evaluator keeps it, so the read goes back that much further.
        since = max(oldest, min(now, self._read_at) - KEEP_CLOSED_SECONDS)
        changed |= {incident.id: incident for incident in await self._services.incidents(since, may_be_listed)}
        self._incidents = {
            name: incident
            for name, incident in (self._incidents | changed).items()
            if incident.closed_at is None or incident.closed_at >= oldest
        }
        self._last_action = journal[-1].number if journal else self._last_action
        self._read_at = now

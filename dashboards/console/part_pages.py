"""The console's pages on the parts of a service, such as its tenants (shell)."""

import asyncio
from urllib.parse import urlencode

from aiohttp import web

from dashboards.console.engine_client import AlarmEngineClient, NotFound
from dashboards.console.histories import HistoryCache, HistoryQuery
from dashboards.console.incident_traffic import commonest_status, is_limited_to_parts
from dashboards.console.pages import (
    MANY_PARTS,
    MANY_PARTS_WAIT_SECONDS,
    RANGES,
    offset_param,
    range_param,
    text_param,
    times_param,
)
from dashboards.console.part_banner import part_banner
from dashboards.console.rendering import Renderer, View, segment
from fivenines_core.model.part_detail import MAX_SEPARATE_PARTS
from fivenines_core.wire.api_incidents import Incident, Incidents
from fivenines_core.wire.api_parts import Parts, PartWithOutages
from fivenines_core.wire.part import Part

PAGE_SIZE = 50


class PartPages:
    """The list of a service's parts, and the page of one."""

    def __init__(self, engine: AlarmEngineClient, histories: HistoryCache, renderer: Renderer) -> None:
        self._engine = engine
        self._histories = histories
        self._renderer = renderer

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register both pages."""
        router.add_get("/services/{name:[^/]+}/parts", self._renderer.handler(self._parts))
        router.add_get("/services/{name:[^/]+}/part", self._renderer.handler(self._part))

    async def _parts(self, request: web.Request) -> View:
        offset = offset_param(request)
        parts = await self._read_parts(request, q=text_param(request, "q"), offset=offset, limit=PAGE_SIZE)
        return View("parts.html", {"parts": parts, "offset": offset, "size": PAGE_SIZE})

    async def _part(self, request: web.Request) -> View:
        name = request.query.get("part")
        parts = await self._read_parts(request, limit=0)  # only the facts about the list, without its rows
        if not name or parts.computed_at is None:
            return await self._parts(request)  # the list, which says why if there are no figures yet
        path = f"/v1/services/{segment(parts.service)}/part?{urlencode({'part': name})}"
        try:
            part = await self._engine.read(path, PartWithOutages)
        except NotFound as error:
            text = f"{parts.service} has had no requests of the {parts.label} {name} in the time measured. {parts.warning or ''}"
            raise NotFound(text.rstrip(". ")) from error
        full_name = str(Part(part.service, part.part))
        span = range_param(request)
        times = times_param(request)
        wait = MANY_PARTS_WAIT_SECONDS if parts.total > MANY_PARTS else None
        # One part's counts lie among those of all others, so a month of them would keep the collector busy.
        request_span = "1d" if span == "30d" and parts.total > MAX_SEPARATE_PARTS else span
        series, requests, latest, in_period = await asyncio.gather(
            self._histories.get([full_name], HistoryQuery(span)),
            self._histories.requests(full_name, part.counted_by, HistoryQuery(request_span), wait),
            self._incidents(full_name),
            self._incidents_in_period(part, times),
        )
        statuses = {incident.id: commonest_status(incident, part.service) for incident in latest}
        values = {
            "part": part,
            "parts": parts,
            "now": part.at,
            "banner": part_banner(part, latest),
            "times": times,
            "in_period": in_period,
            "statuses": statuses,
            "ranges": RANGES,
            "span": span,
            "series": series.get(full_name),
            "real_requests": requests,
            "request_span": request_span,
        }
        return View("part.html", values)

    async def _incidents_in_period(self, part: PartWithOutages, times: dict[str, int]) -> list[Incident]:
        """Return the incidents that name a part, and then those of its whole service; none without ``times``."""
        if not times:
            return []
        own, of_service = await asyncio.gather(
            self._incidents(str(Part(part.service, part.part)), **times), self._incidents(part.service, **times)
        )
        shared = [each for each in of_service if not is_limited_to_parts(each, part.service)]
        by_id = {each.id: each for each in (*own, *shared)}
        return list(by_id.values())

    async def _incidents(self, name: str, **times: int) -> list[Incident]:
        """Return the latest incidents that name a service or a part."""
        query = urlencode({"state": "all", "service": name, "limit": PAGE_SIZE, **times})
        found = await self._engine.read_optional(f"/v1/incidents?{query}", Incidents) or Incidents()
        return found.incidents

    async def _read_parts(self, request: web.Request, **query: str | int) -> Parts:
        service = request.match_info["name"]
        parts = await self._engine.read(f"/v1/services/{segment(service)}/parts?{urlencode(query)}", Parts)
        if not parts.label:
            raise NotFound(f"{service} has no parts. Set part under its counters or its clients")
        return parts

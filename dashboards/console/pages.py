"""The console's operator pages: each handler fetches data from the alarm engine and picks a template (shell)."""

import asyncio
import time
import zoneinfo
from collections.abc import Collection, Sequence
from contextlib import suppress
from functools import cache
from urllib.parse import urlencode

from aiohttp import web

from dashboards.console import evidence, incident_page, overview, scopes, service_list
from dashboards.console.engine_client import LONG_TIMEOUT_SECONDS, AlarmEngineClient, NotFound, Standby, Unavailable
from dashboards.console.histories import HistoryCache, HistoryQuery
from dashboards.console.incident_buttons import narrowed
from dashboards.console.incident_charts import charts
from dashboards.console.incident_leads import leads_by_service
from dashboards.console.incident_traffic import SERVICES_MAX, worst_parts
from dashboards.console.rendering import Renderer, View, error_view, segment
from fivenines_core.wire.api_exclusions import IncidentExclusions
from fivenines_core.wire.api_history import Series
from fivenines_core.wire.api_incidents import Incident, Incidents, Notifications
from fivenines_core.wire.api_monitoring import Mutes
from fivenines_core.wire.api_parts import Parts
from fivenines_core.wire.api_services import Service, ServiceDetail, Services
from fivenines_core.wire.api_status import Status
from fivenines_core.wire.by_location import ByLocation
from fivenines_core.wire.fleet import Fleet
from fivenines_core.wire.recorded_times import RecordedTimes

PAGE_SIZE = 20
SERVICES_PAGE_SIZE = 50
SEARCH_LENGTH_MAX = 200
TIME_DIGITS_MAX = 10
RANGES = {
    "1h": {"label": "1 hour", "after_last": "hour"},
    "1d": {"label": "24 hours", "after_last": "24 hours"},
    "30d": {"label": "30 days", "after_last": "30 days"},
}
"""The times that graphs can cover, each with its link's label and its words after "last"."""
HOME_PARTS = 24
"""The most parts, such as tables, that are fetched for a service on the home page."""
SERVICE_PARTS = 40
"""The same limit for a service's own page."""
WORST_PARTS = 6
MANY_PARTS = 1_000
MANY_PARTS_WAIT_SECONDS = 0.3
"""The first graphs of a service with over ``MANY_PARTS`` take seconds, so they come with the page's next update."""
SEARCH_WAIT_SECONDS = 0.05
"""A search shows its rows at once, and their graphs with the next update."""
LAST_DAY = HistoryQuery("1d")
DAYS = HistoryQuery("90d")
"""The query for the daily bars."""


class OperatorPages:
    """The page handlers. The last home page data is kept, to show as outdated if the alarm engine is unreachable."""

    def __init__(self, engine: AlarmEngineClient, histories: HistoryCache, renderer: Renderer) -> None:
        self._engine = engine
        self._read, self._read_optional = engine.read, engine.read_optional
        self._histories = histories
        self._renderer = renderer
        self._last_home_page: Services | None = None

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register every page. Those under ``/live`` are aliases."""
        view_functions = {
            "/": self._services,
            "/live": self._services,
            "/services/{name:[^/]+}": self._service,
            "/incidents": self._incidents,
            "/incidents/{id:[^/]+}": self._incident,
            "/live/incidents/{id:[^/]+}": self._incident,
            "/locations": self._locations,
            "/maintenance": self._maintenance,
            "/monitoring": self._monitoring,
            "/scopes": self._scopes,
        }
        for path, viewer in view_functions.items():
            router.add_get(path, self._renderer.handler(viewer))
        router.add_get("/incidents/{id:[^/]+}/parts.csv", self._parts_of_incident, allow_head=False)

    async def _services(self, request: web.Request) -> View:
        """Show the list of services. Its first screen, without a filter or an offset, is the home page."""
        search = text_param(request, "q")
        state = _choice_param(request, "state", overview.STATES)
        offset = offset_param(request)
        team, group = await self._team_and_group(request)
        by_budget = request.query.get("order") == "budget"
        is_first_screen = not (search or state or team or group or by_budget or "offset" in request.query)
        order = "budget" if by_budget else "group"
        query = _encode_query(
            q=search, state=state, team=team, group=group, order=order, offset=offset, limit=SERVICES_PAGE_SIZE
        )
        problem = None
        try:
            response = await self._read(f"/v1/services?{query}", Services)
            if is_first_screen:
                self._last_home_page = response
        except Unavailable as error:
            # Only the unfiltered home page falls back on old data. A standby is reported as such, not as unreachable.
            if isinstance(error, Standby) or not is_first_screen:
                raise
            response = self._last_home_page or Services(at=time.time())
            problem = str(error)
        is_table = service_list.is_table(response)
        is_detailed = is_first_screen and not problem and 0 < response.total <= service_list.DETAILED_CARDS_MAX
        names = [row.name for row in response.services]
        detailed_names = names if is_detailed else []
        # None means the cache's usual wait for graphs.
        wait = None if is_first_screen and not problem else SEARCH_WAIT_SECONDS
        last_day, days, details, by_location, fleet = await asyncio.gather(
            self._histories.get(names, HistoryQuery("1d", by_location=True) if is_detailed else LAST_DAY, wait),
            self._histories.get([] if is_table else names, DAYS, wait),
            self._details(detailed_names),
            asyncio.gather(*(self._by_location(name) for name in detailed_names)),
            self._fleet(is_reachable=not problem),
        )
        if by_budget:  # headings of groups would break up that order
            sections = [service_list.Section("", response.services, names_groups=True)]
        else:
            sections = service_list.sections(response, with_every_group=not (search or state or offset))
        values = {
            "found": response,
            "by_budget": by_budget,
            "now": response.at,
            "problem": problem,
            "is_table": is_table,
            "sections": sections,
            "fleet": fleet,
            "figures": dict(zip(detailed_names, by_location, strict=True)),
            "offset": offset,
            "size": SERVICES_PAGE_SIZE,
            "is_first_screen": is_first_screen,
            "team": team,
            "group": group,
            "hours": last_day,
            "days": days,
            "detailed": details,
        }
        return View("services.html", values)

    async def _team_and_group(self, request: web.Request) -> tuple[str, str]:
        """Return the team and the group to which the list is limited; "" for no limit."""
        team = text_param(request, "team")
        group = request.query.get("group", "")
        if team or group:
            known = await self._read("/v1/services?limit=0", Services)
            if team and team not in known.teams:
                raise NotFound(f"No team is called {team}")
            if group and group not in [each.title for each in known.groups or ()]:
                raise NotFound(f"No group is called {group}")
        return team, group

    async def _fleet(self, *, is_reachable: bool) -> Fleet | None:
        return await self._read_optional("/v1/locations", Fleet) if is_reachable else None

    async def _by_location(self, service: str = "", span: str = "1d", wait: float | None = None) -> ByLocation | None:
        """Return the figures by location of a service, or with "" of all. None if they are unavailable or too slow."""
        path = f"/v1/by-location?{urlencode({'service': service, 'range': span})}"
        try:
            return await asyncio.wait_for(self._read_optional(path, ByLocation), wait)
        except TimeoutError:
            return None

    async def _locations(self, _request: web.Request) -> View:
        fleet, figures = await asyncio.gather(self._read("/v1/locations", Fleet), self._by_location())
        return View("locations.html", {"fleet": fleet, "figures": figures, "now": fleet.at})

    async def _details(self, names: Sequence[str]) -> dict[str, ServiceDetail]:
        """Return these services in detail, or none if that fails: their rows are worth showing without it."""
        paths = (f"/v1/services/{segment(name)}?limit={HOME_PARTS}" for name in names)
        with suppress(Unavailable):
            services = await asyncio.gather(*(self._read(path, ServiceDetail) for path in paths))
            return {service.name: service for service in services}
        return {}

    async def _service(self, request: web.Request) -> View:
        name, span = request.match_info["name"], range_param(request)
        service = await self._read(f"/v1/services/{segment(name)}?limit={SERVICE_PARTS}", ServiceDetail)
        past_query = _encode_query(state="all", service=name, blips="exclude", limit=5)
        wait = MANY_PARTS_WAIT_SECONDS if service.parts_omitted > MANY_PARTS else None
        past, series, days, figures, parts, requests = await asyncio.gather(
            self._read(f"/v1/incidents?{past_query}", Incidents),
            self._histories.get([name], HistoryQuery(span, by_location=True), wait),
            self._histories.get([name], DAYS, wait),
            self._by_location(name, span, wait),
            self._worst_parts(service),
            self._histories.requests(name, _request_sources(service), HistoryQuery(span), wait),
        )
        graphs = {"ranges": RANGES, "span": span, "series": series.get(name), "days": days.get(name)}
        values = {"service": service, "now": service.at, "past": past, "by_location": figures, "parts": parts}
        return View("service.html", {**values, **graphs, "real_requests": requests})

    async def _worst_parts(self, service: Service) -> Parts | None:
        if not service.traffic:
            return None
        return await self._read_optional(f"/v1/services/{segment(service.name)}/parts?limit={WORST_PARTS}", Parts)

    async def _incidents(self, request: web.Request) -> View:
        days = _choice_param(request, "days", ("1", "7", "30", "90"))
        times = {"since": _days_ago(int(days))} if days else times_param(request)
        query = _encode_query(
            state=_choice_param(request, "state", ("open", "closed")) or "all",
            severity=_choice_param(request, "severity", ("page", "ticket", "watch")),
            blips="only" if request.query.get("severity") == "blip" else "exclude",
            q=text_param(request, "q"),
            service=text_param(request, "service"),
            offset=offset_param(request),
            **times,
        )
        response = await self._read(f"/v1/incidents?{query}", Incidents)
        paging = {"offset": offset_param(request), "size": PAGE_SIZE}
        return View("incidents.html", {"found": response, "times": times_param(request), **paging})

    async def _incident(self, request: web.Request) -> View:
        incident = await self._read(f"/v1/incidents/{segment(request.match_info['id'])}?wait=false", Incident)
        # A team's link names some of the incident's services. The buttons, leads, costs and graphs are then for those.
        team_services = request.query.get("services", "")
        graphed_names = incident_page.graphed_services(narrowed(incident, team_services) or incident)
        now = time.time()
        start, end = incident_page.graph_span(incident, now)
        part_names = [part.name for part in worst_parts(incident)]
        services = await self._with_dependencies(incident_page.services_of(incident))
        requests, simultaneous, series, part_series, excluded, overview_now = await asyncio.gather(
            self._requests_around(incident, [services[name] for name in graphed_names if name in services], now),
            self._simultaneous(incident),
            self._histories.get(graphed_names, HistoryQuery(start=start, end=end)),
            self._histories.get(part_names, HistoryQuery(start=start, end=end)),
            self._read_optional(f"/v1/incidents/{segment(incident.id)}/exclusions", IncidentExclusions),
            self._read_optional("/v1/services?limit=0", Services),
        )
        series |= part_series
        incident = incident_page.with_recovery(incident, services)
        graphed_services = [services.get(name) or Service(name=name) for name in graphed_names]
        mutes = overview_now.monitoring.mutes if overview_now else []
        team_incident = narrowed(incident, team_services)  # None without a team's link
        values = {
            "incident": incident,
            "now": now,
            "services": services,
            "series": series,
            "charts": charts(incident, graphed_services, series, requests),
            "page": incident_page.build(incident, services, simultaneous, now, narrowed=team_incident, mutes=mutes),
            "evidence": evidence.build(incident),
            "all_leads": list(leads_by_service(team_incident or incident, now))[:SERVICES_MAX],
            "own": team_incident,
            "mutes": mutes,
            "exclusions": excluded.exclusions if excluded else (),
        }
        return View("incident.html", values)

    async def _parts_of_incident(self, request: web.Request) -> web.Response:
        path = f"/v1/incidents/{segment(request.match_info['id'])}/parts.csv"
        response = await self._engine.get(path, LONG_TIMEOUT_SECONDS)
        if response.status != 200:
            return self._renderer.respond(error_view(Unavailable(response.failure_reason()), request), request)
        headers = {"Content-Disposition": "attachment"}
        return web.Response(body=response.body, content_type="text/csv", charset="utf-8", headers=headers)

    async def _requests_around(
        self, incident: Incident, services: Sequence[Service], now: float
    ) -> dict[str, dict[str, Series | None]]:
        """Return the real requests around an incident, by service and source."""
        start, end = incident_page.graph_span(incident, now, has_fine_steps=False)
        query = HistoryQuery(start=start, end=end)
        loads = (self._histories.requests(each.name, _request_sources(each), query) for each in services)
        return {each.name: found for each, found in zip(services, await asyncio.gather(*loads), strict=True)}

    async def _with_dependencies(self, names: Sequence[str]) -> dict[str, Service]:
        """Return these services and those that they need, as far as the alarm engine provides them."""
        services: dict[str, Service] = {}
        with suppress(Unavailable):
            services |= await self._named(names)
            needed = {need for service in services.values() for need in service.needs}
            services |= await self._named(sorted(needed - set(names)))
        return services

    async def _named(self, names: Sequence[str]) -> dict[str, Service]:
        if not names:
            return {}
        query = urlencode({"service": names[:SERVICES_MAX]}, doseq=True)
        return {row.name: row for row in (await self._read(f"/v1/services?{query}", Services)).services}

    async def _simultaneous(self, incident: Incident) -> list[Incident]:
        """Return the incidents that were open at the same time, or none if the search fails."""
        query = _encode_query(state="all", since=int(incident.started_at), until=incident.ended_at or 0)
        with suppress(Unavailable):
            return (await self._read(f"/v1/incidents?{query}", Incidents)).incidents
        return []

    async def _maintenance(self, _request: web.Request) -> View:
        windows = await self._read("/v1/maintenance", Mutes)
        silences = await self._read("/v1/silences", Mutes)
        response = await self._read(f"/v1/services?{_encode_query(limit=200)}", Services)
        notices = await self._read_optional("/v1/notices", Mutes) or Mutes()
        has_requests = any(row.traffic for row in response.services)
        recorded = await self._read_optional("/v1/recorded-times", RecordedTimes) if has_requests else None
        choices = {
            "recorded_times": recorded,
            "notices": notices.notices,
            "titles": {row.name: row.title for row in response.services if row.kind != "store"},
            "teams": response.teams,
            "groups": [group.title for group in response.groups or ()],
            "zones": await asyncio.to_thread(_time_zones),
        }
        return View("maintenance.html", {"windows": windows.maintenance, "silences": silences.silences, **choices})

    async def _monitoring(self, _request: web.Request) -> View:
        response = await self._read(f"/v1/services?{_encode_query()}", Services)
        notices = await self._read(f"/v1/pages?since={_days_ago(7)}", Notifications)
        values = {"monitoring": response.monitoring, "now": response.at, "notices": notices.pages[:PAGE_SIZE]}
        titles = [response.monitoring.title_of(each.name) for each in response.monitoring.delivery.destinations]
        return View("monitoring.html", values | {"destinations": titles})

    async def _scopes(self, _request: web.Request) -> View:
        status = await self._read("/v1/status", Status, LONG_TIMEOUT_SECONDS)
        # ``seen_late`` has the tables that no canary probes, where an outage would be detected late.
        groups = scopes.build_groups([*status.availability, *status.seen_late])
        return View("scopes.html", {"groups": groups, "windows": scopes.WINDOWS, "now": status.at})


def _request_sources(service: Service) -> list[str]:
    """Return who counts a service's real requests. The store's are counted by resource, and have no such graph."""
    return [] if service.kind == "store" else list(service.traffic)


def _encode_query(**values: str | float) -> str:
    """Return a query string, by default for one page of rows. Values that are empty or 0 are left out."""
    return urlencode({"limit": PAGE_SIZE, **{name: value for name, value in values.items() if value}})


def text_param(request: web.Request, name: str) -> str:
    """Return the text of a search field."""
    return request.query.get(name, "").strip()[:SEARCH_LENGTH_MAX]


def _choice_param(request: web.Request, name: str, choices: Collection[str]) -> str:
    """Return a query parameter if it is one of ``choices``. Otherwise return "", which the form shows as no filter."""
    return request.query[name] if request.query.get(name) in choices else ""


def range_param(request: web.Request) -> str:
    """Return the time that a page's graphs cover: one of the ``RANGES``."""
    return _choice_param(request, "range", RANGES) or "1d"


def offset_param(request: web.Request) -> int:
    """Return the number of rows before the requested page of a list."""
    text = text_param(request, "offset")
    return int(text) if text.isdecimal() and len(text) < 8 else 0


def times_param(request: web.Request) -> dict[str, int]:
    """Return ``since`` and ``until``, with which a link names a customer's period; nothing unless both are times."""
    texts = {name: text_param(request, name) for name in ("since", "until")}
    if all(text.isdecimal() and len(text) <= TIME_DIGITS_MAX for text in texts.values()):
        return {name: int(text) for name, text in texts.items()}
    return {}


def _days_ago(days: int) -> int:
    """Return the time ``days`` ago, rounded down to the minute so that browsers share a cached response."""
    return (int(time.time()) - days * 86400) // 60 * 60


@cache
def _time_zones() -> list[str]:
    return sorted(zoneinfo.available_timezones())

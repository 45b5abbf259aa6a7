"""HTTP endpoints that list services, show one service, and search incidents (shell).

The data comes from a cached :class:`cfa.services.board.ServiceBoard`. See ``docs/reference/api.md``.
"""

import time
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from aiohttp import web
from msgspec.structs import replace

from cfa.api.parameters import parse_choice, parse_page, parse_time, team_services
from cfa.config.policy import BLIND_SECONDS
from cfa.engine.engine import Engine
from cfa.engine.views import active_mutes, overview_of, untrusted_hosts
from cfa.incidents.incident import Incident
from cfa.incidents.search import matches_search, names_part
from cfa.messages.view import incident_view
from cfa.services.board import ServiceBoard, build_board
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.detail import service_detail
from cfa.services.groups import GroupedServices, GroupIndex
from cfa.services.live import LiveUptime
from cfa.services.open_incidents import recovered_at, worst_first
from cfa.services.source_views import source_figures
from cfa.services.state_rule import STATES
from cfa.state.database import EngineDatabase
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.part_name import typed_name
from fivenines_core.wire.api_monitoring import Canaries, Monitoring
from fivenines_core.wire.incident import SEVERITY_ORDER

BOARD_CACHE_SECONDS = 0.25
BLIP_HISTORY_SECONDS = 30 * 86_400
BLIPS_CACHE_SECONDS = 30.0
"""Listing blips (outages too short to page) reads a month of incidents, too much for every scrape or page view."""
MAX_INCIDENTS = 50
SEARCH_PARAMETERS = frozenset({"q", "service", "severity", "blips", "until", "limit", "offset"})
"""With one of these parameters, ``GET /v1/incidents`` is a search."""


class ServicesApi:
    """Handlers for ``/v1/services`` and incident search. ``with_health`` fills in the engine's own health."""

    def __init__(
        self,
        engine: Engine,
        database: EngineDatabase,
        uptime: LiveUptime,
        with_health: Callable[[Monitoring], Monitoring],
    ) -> None:
        self._engine, self._database, self.uptime, self._with_health = engine, database, uptime, with_health
        self.catalogue = ServiceCatalogue(engine.config.listed_services)
        self._groups = GroupIndex(engine.config.inventory)
        self._cached: tuple[float, int, ServiceBoard] | None = None
        """When the board was built, the number of the latest operator action at that time, and the board."""
        self._counted_at: float | None = None
        """The time of the cached board's counts of requests."""
        self._stored_blips: tuple[float, dict[str, Incident]] | None = None

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Add the service routes to ``router``."""
        router.add_get("/v1/services", self._list_services)
        router.add_get("/v1/services/{name}", self._get_service)

    async def board(self, only: str | None = None) -> ServiceBoard:
        """Return a board with all services, or with at least this one. It is shared for a moment between requests."""
        await self.uptime.refresh()
        evaluator = self._engine.evaluator
        if self._cached:
            built_at, last_action, board = self._cached
            is_current = time.monotonic() - built_at <= BOARD_CACHE_SECONDS and last_action == evaluator.triage.applied
            if is_current and board.only in (None, only):
                return board
        calculator = self.uptime.calculator()
        self._counted_at = self.uptime.counted_at
        incidents = self._live_incidents().values()
        durations = self.uptime.latency.durations
        board = build_board(
            evaluator, self.catalogue, incidents, calculator.at, calculator, only=only, durations=durations
        )
        self._cached = (time.monotonic(), evaluator.triage.applied, board)
        return board

    def _live_incidents(self) -> dict[str, Incident]:
        return {
            incident.id: incident
            for incident in (*self._engine.counter_incidents(), *self._engine.evaluator.incidents())
        }

    async def _list_services(self, request: web.Request) -> web.Response:
        stored = {incident.id: incident for incident in await self._database.run(self._database.open_incidents)}
        known = (stored | self._live_incidents()).values()
        # The ticket that says that customers' reports are ready is no fault.
        incidents = worst_first(each for each in known if each.state == "open" and not each.is_about_drafts)
        board = await self.board()
        names = set(request.query.getall("service", ())) - {""}
        matches = board.find(request.query.get("q", ""), parse_choice(request, "state", STATES), names)
        # ``counted`` and ``matches`` hold services by their numbers. The totals by state follow the team and the group,
        # not the search.
        inventory = self._engine.config.inventory
        counted = board.order
        if (own := chosen_services(request, inventory)) is not None:
            counted = [number for number in counted if board.names[number] in own]
            matches = [number for number in matches if board.names[number] in own]
            incidents = [each for each in incidents if self._concerns(each, own)]
        grouped = GroupedServices(board, counted, self._groups)
        order = parse_choice(request, "order", ("worst", "group", "budget"))
        if order == "group":
            matches = grouped.in_order(matches)
        elif order == "budget":
            matches = board.by_budget(matches, self.catalogue.budget_spent)
        groups = grouped.summaries()
        return json_response(
            {
                "at": board.at,
                "counted_at": self._counted_at,
                "reading_past": sorted(self.uptime.reading_past()),
                "region": self._engine.config.region,
                "time_zone": inventory.time_zone,
                "teams": dict(inventory.teams),
                "team_services": [name for name in inventory.services if name in own] if own else [],
                "counts": board.count_by_state(counted),
                **({"groups": groups} if groups else {}),
                "total": len(matches),
                "services": [board.row(number) for number in matches[parse_page(request)]],
                "incidents": await self._incidents_json(incidents[:MAX_INCIDENTS]),
                "incidents_open": len(incidents),
                "monitoring": self._monitoring_status(board.at),
            }
        )

    def _concerns(self, incident: Incident, services: set[str]) -> bool:
        """Return whether one of these services is still in an incident. Broken monitoring concerns them all."""
        recovered = {each.service for each in incident.affected if each.state == "recovered"}
        if incident.category == "monitoring":
            return True
        return not (services - recovered).isdisjoint(self.catalogue.services_of(incident))

    def _monitoring_status(self, at: float) -> Monitoring:
        evaluator = self._engine.evaluator
        overview = overview_of(evaluator, at, self._engine.counter_incidents())
        report_times = evaluator.observers.last_seen_at.values()
        heard = sum(at - last <= BLIND_SECONDS for last in report_times)
        monitoring = Monitoring(
            state=overview.state,
            data_age_seconds=overview.data_age_seconds,
            canaries=Canaries(heard=heard, known=len(report_times)),
            targets_down=[target for target in overview.targets if not target.up],
            destination_titles=dict(self._engine.config.inventory.destinations),
            untrusted=untrusted_hosts(evaluator),
            mutes=active_mutes(evaluator, at),
            services_not_followed=len(self.catalogue.not_followed),
        )
        return self._with_health(monitoring)

    async def _get_service(self, request: web.Request) -> web.Response:
        name = request.match_info["name"]
        blips = [blip for blip in await self._blips() if name in blip.services]
        board = await self.board(only=name)
        if not (matches := board.find(names={name})):
            board = await self.board()
            suggestions = ", ".join(board.names[number] for number in (board.find(name[:3]) or board.order)[:5])
            raise web.HTTPNotFound(text=f"no service {name}" + (f"; try {suggestions}" if suggestions else ""))
        limit = parse_page(request).stop if request.query.get("limit") else None
        evaluator = self._engine.evaluator
        detail = service_detail(evaluator, self.catalogue, board, matches[0], limit, blips=blips)
        sources = source_figures(evaluator, board.calculator, name)
        counted_at = self._counted_at if sources else None
        reading_past = sorted(self.uptime.reading_past() & {name})
        return json_response(replace(detail, sources=sources, counted_at=counted_at, reading_past=reading_past))

    async def blip_counts(self) -> Counter[str]:
        """Return the number of blips of the last 30 days by service."""
        return Counter(name for blip in await self._blips() for name in blip.services)

    async def _blips(self) -> list[Incident]:
        """Return the blips of the last 30 days, newest first. New ones come from the evaluator, so they show at once."""
        if self._stored_blips is None or time.monotonic() - self._stored_blips[0] > BLIPS_CACHE_SECONDS:
            stored = await self.incidents(self._engine.now() - BLIP_HISTORY_SECONDS, lambda each: each.is_blip)
            self._stored_blips = (time.monotonic(), {blip.id: blip for blip in stored})
        _, stored_by_id = self._stored_blips
        return _newest_first(each for each in (stored_by_id | self._live_incidents()).values() if each.is_blip)

    async def search(self, request: web.Request, state: str, since: float) -> web.Response:
        """Serve ``GET /v1/incidents`` when it has one of the :data:`SEARCH_PARAMETERS` parameters."""
        text, service = request.query.get("q", ""), request.query.get("service", "").strip()
        severity, page_slice = parse_choice(request, "severity", SEVERITY_ORDER), parse_page(request)
        blips, until = parse_choice(request, "blips", ("only", "exclude")), parse_time(request, "until")

        def matches(incident: Incident) -> bool:
            if state not in ("all", incident.state) or severity not in (None, incident.severity):
                return False
            if until is not None and incident.episodes[0].first_failure_at > until:
                return False
            if blips is not None and incident.is_blip != (blips == "only"):
                return False
            if service and service not in self.catalogue.services_of(incident):
                return names_part(incident, typed_name(service)) and matches_search(incident, text)
            return matches_search(incident, text)

        results = await self.incidents(since, matches)
        return json_response({"incidents": await self._incidents_json(results[page_slice]), "total": len(results)})

    async def incidents(self, since: float, matches: Callable[[Incident], bool]) -> list[Incident]:
        """Return the matching incidents that were open at any time since ``since``, newest first.

        The database is read in batches, so that a page that must be stored does not wait for the whole search.
        """
        evaluator = self._engine.evaluator
        live = self._live_incidents()
        self.catalogue.update(evaluator)
        results = [
            incident
            for incident in live.values()
            if (incident.closed_at is None or incident.closed_at >= since) and matches(incident)
        ]
        last_id = ""
        while batch := await self._database.run(self._database.incidents_after, last_id, since):
            results += [incident for incident in batch if incident.id not in live and matches(incident)]
            last_id = batch[-1].id
        return _newest_first(results)

    async def _incidents_json(self, incidents: Sequence[Incident]) -> list[dict[str, Any]]:
        inventory, jobs = self._engine.config.inventory, self._engine.evaluator.jobs.jobs
        views = [
            incident_view(each, inventory)
            | {"services": self.catalogue.services_of(each), "recovered_at": recovered_at(each, jobs)}
            for each in incidents
        ]
        return await self._database.run(self._database.with_deliveries, views)


def chosen_services(request: web.Request, inventory: Inventory) -> set[str] | None:
    """Return the services that are in both the ``team`` and the ``group``, or None if the request names neither."""
    choices = []
    if team := request.query.get("team"):
        choices.append(set(team_services(inventory, team, 400)))
    if group := request.query.get("group"):
        members = inventory.groups().get(group)
        if members is None:
            raise RequestRejected(400, "bad_value", inventory.unknown_group(group))
        choices.append(set(members))
    return set.intersection(*choices) if choices else None


def _newest_first(incidents: Iterable[Incident]) -> list[Incident]:
    return sorted(incidents, key=lambda incident: (incident.opened_at, incident.id), reverse=True)

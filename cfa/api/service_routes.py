"""HTTP endpoints that list services, show one service, and search incidents (shell).

The data comes from a cached :class:`cfa.api.services.board.Board`. See ``docs/reference/api.md``.
"""

import time
from collections.abc import Callable, Sequence
from typing import Any

from aiohttp import web

from cfa.api.parameters import choice, page
from cfa.api.services.board import STATES, Board, worst_first
from cfa.api.services.catalogue import Catalogue
from cfa.api.services.detail import detail
from cfa.config.policy import BLIND_SECONDS
from cfa.engine.engine import Engine
from cfa.engine.state.database import StateStore
from cfa.incidents.incident import SEVERITY_ORDER, Incident
from cfa.incidents.search import mentions
from fivenines_core.io.responses import json_answer

BOARD_KEPT_SECONDS = 0.25
INCIDENTS_MOST = 50
SEARCH = frozenset({"q", "service", "severity", "limit", "offset"})
"""With one of these parameters, ``GET /v1/incidents`` is a search."""


class ServicesApi:
    """Handlers for ``/v1/services`` and incident search. ``health`` returns the engine's own health fields."""

    def __init__(self, engine: Engine, store: StateStore, health: Callable[[], dict[str, Any]]) -> None:
        self._engine, self._store, self._health = engine, store, health
        self.catalogue = Catalogue(engine.config.services)
        self._kept: tuple[float, int, Board] | None = None

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Add the service routes to ``router``."""
        router.add_get("/v1/services", self._services)
        router.add_get("/v1/services/{name}", self._service)

    def board(self) -> Board:
        """Return the board that all viewers share, rebuilding it when it is stale or an operator has acted."""
        evaluator, cached = self._engine.judge, self._kept
        if cached is None or time.monotonic() - cached[0] > BOARD_KEPT_SECONDS or cached[1] != evaluator.triage.applied:
            board = Board(evaluator, self.catalogue, self._live().values(), max(self._engine.now(), evaluator.at))
            cached = self._kept = (time.monotonic(), evaluator.triage.applied, board)
        return cached[2]

    def _live(self) -> dict[str, Incident]:
        return {incident.id: incident for incident in (*self._engine.beside(), *self._engine.judge.incidents())}

    async def _services(self, request: web.Request) -> web.Response:
        stored = {incident.id: incident for incident in await self._store.run(self._store.open_incidents)}
        incidents = worst_first(incident for incident in (stored | self._live()).values() if incident.state == "open")
        board, names = self.board(), set(request.query.getall("service", ())) - {""}
        matches = board.find(request.query.get("q", ""), choice(request, "state", STATES), names)
        return json_answer(
            {
                "at": board.at,
                "region": self._engine.config.region,
                "counts": board.by_state(),
                "total": len(matches),
                "services": [board.row(number) for number in matches[page(request)]],
                "incidents": await self._shown(incidents[:INCIDENTS_MOST]),
                "incidents_open": len(incidents),
                "monitoring": self._monitoring(board.at),
            }
        )

    def _monitoring(self, at: float) -> dict[str, Any]:
        evaluator = self._engine.judge
        overview: dict[str, Any] = evaluator.overview(at)
        targets, report_times = overview.pop("targets"), evaluator.witnesses.heard_at.values()
        return {
            **overview,
            **self._health(),
            "canaries": {"heard": sum(at - last <= BLIND_SECONDS for last in report_times), "known": len(report_times)},
            "targets_down": [target for target in targets if not target["up"]],
            "recused": evaluator.witnesses.view(),
            "mutes": evaluator.triage.in_force(at),
            "services_not_followed": len(self.catalogue.not_followed),
        }

    async def _service(self, request: web.Request) -> web.Response:
        board, name = self.board(), request.match_info["name"]
        if not (matches := board.find(names={name})):
            suggestions = ", ".join(board.names[number] for number in (board.find(name[:3]) or board.order)[:5])
            raise web.HTTPNotFound(text=f"no service {name}" + (f"; try {suggestions}" if suggestions else ""))
        return json_answer(detail(self._engine.judge, self.catalogue, board, matches[0]))

    async def search(self, request: web.Request, state: str, since: float) -> web.Response:
        """Serve ``GET /v1/incidents`` when it has one of the :data:`SEARCH` parameters."""
        text, service = request.query.get("q", ""), request.query.get("service", "").strip()
        severity, page_slice = choice(request, "severity", SEVERITY_ORDER), page(request)

        def matches(incident: Incident) -> bool:
            is_kind = state in ("all", incident.state) and severity in (None, incident.severity)
            return (
                is_kind
                and (not service or service in self.catalogue.services_of(incident))
                and mentions(incident, text)
            )

        results = await self.incidents(since, matches)
        return json_answer({"incidents": await self._shown(results[page_slice]), "total": len(results)})

    async def incidents(self, since: float, matches: Callable[[Incident], bool]) -> list[Incident]:
        """Return the matching incidents that were open at any time since ``since``, newest first.

        The database is read in batches, so that a search never delays a page.
        """
        evaluator, live, after = self._engine.judge, self._live(), ""
        self.catalogue.learn(evaluator.intake, evaluator.counters.fleet.roster)
        results = [
            incident
            for incident in live.values()
            if (incident.closed_at is None or incident.closed_at >= since) and matches(incident)
        ]
        while batch := await self._store.run(self._store.incidents_after, after, since):
            results += [incident for incident in batch if incident.id not in live and matches(incident)]
            after = batch[-1].id
        return sorted(results, key=lambda incident: (incident.opened_at, incident.id), reverse=True)

    async def _shown(self, incidents: Sequence[Incident]) -> list[dict[str, Any]]:
        recipients = await self._store.run(self._store.recipients, [incident.id for incident in incidents])
        return [
            incident.to_json() | {"told": recipients[incident.id], "services": self.catalogue.services_of(incident)}
            for incident in incidents
        ]

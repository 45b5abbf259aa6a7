"""Services and the search for their incidents over HTTP, as ``docs/reference/api.md`` says (shell)."""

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
    """``health``: what the status says of the engine itself."""

    def __init__(self, engine: Engine, store: StateStore, health: Callable[[], dict[str, Any]]) -> None:
        self._engine, self._store, self._health = engine, store, health
        self.catalogue = Catalogue(engine.config.services)
        self._kept: tuple[float, int, Board] | None = None

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Adds every route."""
        router.add_get("/v1/services", self._services)
        router.add_get("/v1/services/{name}", self._service)

    def board(self) -> Board:
        """All viewers share one; an operator's action shows at once."""
        judge, kept = self._engine.judge, self._kept
        if kept is None or time.monotonic() - kept[0] > BOARD_KEPT_SECONDS or kept[1] != judge.triage.applied:
            board = Board(judge, self.catalogue, self._live().values(), max(self._engine.now(), judge.at))
            kept = self._kept = (time.monotonic(), judge.triage.applied, board)
        return kept[2]

    def _live(self) -> dict[str, Incident]:
        return {one.id: one for one in (*self._engine.beside(), *self._engine.judge.incidents())}

    async def _services(self, request: web.Request) -> web.Response:
        stored = {one.id: one for one in await self._store.run(self._store.open_incidents)}
        incidents = worst_first(one for one in (stored | self._live()).values() if one.state == "open")
        board, names = self.board(), set(request.query.getall("service", ())) - {""}
        found = board.find(request.query.get("q", ""), choice(request, "state", STATES), names)
        return json_answer(
            {
                "at": board.at,
                "region": self._engine.config.region,
                "counts": board.by_state(),
                "total": len(found),
                "services": [board.row(number) for number in found[page(request)]],
                "incidents": await self._shown(incidents[:INCIDENTS_MOST]),
                "incidents_open": len(incidents),
                "monitoring": self._monitoring(board.at),
            }
        )

    def _monitoring(self, at: float) -> dict[str, Any]:
        judge = self._engine.judge
        overview: dict[str, Any] = judge.overview(at)
        targets, heard = overview.pop("targets"), judge.witnesses.heard_at.values()
        return {
            **overview,
            **self._health(),
            "canaries": {"heard": sum(at - last <= BLIND_SECONDS for last in heard), "known": len(heard)},
            "targets_down": [one for one in targets if not one["up"]],
            "recused": judge.witnesses.view(),
            "mutes": judge.triage.in_force(at),
            "services_not_followed": len(self.catalogue.not_followed),
        }

    async def _service(self, request: web.Request) -> web.Response:
        board, name = self.board(), request.match_info["name"]
        if not (found := board.find(names={name})):
            near = ", ".join(board.names[number] for number in (board.find(name[:3]) or board.order)[:5])
            raise web.HTTPNotFound(text=f"no service {name}" + (f"; try {near}" if near else ""))
        return json_answer(detail(self._engine.judge, self.catalogue, board, found[0]))

    async def search(self, request: web.Request, state: str, since: float) -> web.Response:
        """``GET /v1/incidents`` with a parameter of :data:`SEARCH`."""
        text, service = request.query.get("q", ""), request.query.get("service", "").strip()
        severity, wanted = choice(request, "severity", SEVERITY_ORDER), page(request)

        def matches(one: Incident) -> bool:
            is_kind = state in ("all", one.state) and severity in (None, one.severity)
            return is_kind and (not service or service in self.catalogue.services_of(one)) and mentions(one, text)

        found = await self.incidents(since, matches)
        return json_answer({"incidents": await self._shown(found[wanted]), "total": len(found)})

    async def incidents(self, since: float, matches: Callable[[Incident], bool]) -> list[Incident]:
        """All that were open since then and match, newest first. The store is read in pieces: no page waits for a search."""
        judge, live, after = self._engine.judge, self._live(), ""
        self.catalogue.learn(judge.intake, judge.counters.fleet.roster)
        found = [one for one in live.values() if (one.closed_at is None or one.closed_at >= since) and matches(one)]
        while piece := await self._store.run(self._store.incidents_after, after, since):
            found += [one for one in piece if one.id not in live and matches(one)]
            after = piece[-1].id
        return sorted(found, key=lambda one: (one.opened_at, one.id), reverse=True)

    async def _shown(self, incidents: Sequence[Incident]) -> list[dict[str, Any]]:
        told = await self._store.run(self._store.recipients, [one.id for one in incidents])
        return [
            one.to_json() | {"told": told[one.id], "services": self.catalogue.services_of(one)} for one in incidents
        ]

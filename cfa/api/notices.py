"""HTTP endpoints that post, list and end the status page's notices, which live in the journal of actions (shell)."""

import secrets
from collections.abc import Sequence

from aiohttp import web

from cfa.api.operators import OperatorApi, parse_body
from cfa.api.service_routes import ServicesApi
from cfa.incidents.actions import OperatorAction
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.model.name_lists import unknown_name_remedy
from fivenines_core.model.part_name import counted_form
from fivenines_core.model.status_page import StatusPage, parts_on
from fivenines_core.wire.api_requests import NoticeBody
from fivenines_core.wire.notice import Notice
from fivenines_core.wire.part import parse_part

MAX_NOTICES = 20


class NoticeApi:
    """Handlers for ``/v1/notices``."""

    def __init__(self, operators: OperatorApi, services: ServicesApi, pages: Sequence[StatusPage]) -> None:
        self._operators = operators
        self._services = services
        self._parts = set(map(str, parts_on(pages)))

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Add the routes to ``router``."""
        router.add_get("/v1/notices", self._list)
        router.add_post("/v1/notices", self._post)
        router.add_delete("/v1/notices/{id}", self._end)

    async def _all(self) -> dict[str, Notice]:
        await self._services.uptime.refresh()
        return self._services.uptime.maintenance.notices

    async def _current(self) -> list[Notice]:
        return [notice for notice in (await self._all()).values() if notice.ended_at is None]

    async def _list(self, request: web.Request) -> web.Response:
        everything = request.query.get("state") == "all"
        return json_response({"notices": list((await self._all()).values()) if everything else await self._current()})

    async def _post(self, request: web.Request) -> web.Response:
        body = await parse_body(request, NoticeBody)
        services = tuple(dict.fromkeys(map(counted_form, body.services)))
        unknown = set(services) - self._parts - set((await self._services.board()).names)
        if parts := sorted(filter(parse_part, unknown)):
            raise RequestRejected(422, "bad_value", f"no status page shows {parts[0]!r}; add it to status_pages")
        if unknown:
            remedy = unknown_name_remedy(min(unknown)) or "see: fivenines status"
            raise RequestRejected(422, "bad_value", f"there is no service {min(unknown)!r}; {remedy}")
        if len(await self._current()) >= MAX_NOTICES:
            raise RequestRejected(429, "too_many", f"{MAX_NOTICES} notices are posted; end some first")
        name = f"n-{secrets.token_hex(4)}"
        await self._operators.submit(
            OperatorAction(kind="notice", by=body.by, object_id=name, text=body.text.strip(), services=services)
        )
        return json_response((await self._all())[name], 201)

    async def _end(self, request: web.Request) -> web.Response:
        name = request.match_info["id"]
        if all(notice.id != name for notice in await self._current()):
            raise RequestRejected(404, "unknown_notice", f"no notice {name} is posted; see: fivenines notice list")
        await self._operators.submit(OperatorAction(kind="end_notice", by=request.query.get("by", ""), object_id=name))
        return json_response((await self._all())[name])

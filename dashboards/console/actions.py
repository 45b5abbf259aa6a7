"""Forward operators' actions, such as acknowledging or sending reports, from the console to the alarm engine (shell).

The alarm engine checks the token or the session. The console has write access of its own only for single sign-on
and for an extension's guest.
"""

from collections.abc import Callable
from urllib.parse import urlencode

import msgspec
from aiohttp import web

from dashboards.console.engine_client import (
    COMPUTING_TIMEOUT_SECONDS,
    LONG_TIMEOUT_SECONDS,
    AlarmEngineClient,
    Unavailable,
)
from dashboards.console.mute_form import MuteForm, to_request_body
from dashboards.console.recording import RecordForm
from dashboards.console.rendering import segment
from dashboards.console.visitors import Visitors
from fivenines_core.io.responses import RequestRejected, json_body, rejecting_bad_values
from fivenines_core.wire.api_customers import SendBody
from fivenines_core.wire.api_exclusions import ExcludeBody


class OperatorRemark(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The body of an action: the operator's name, an optional comment, and the services that it is for if not all.

    ``to`` has the addressees of a public update, and ``update`` is the number of one to retract.
    """

    by: str = ""
    text: str = ""
    services: list[str] | msgspec.UnsetType = msgspec.UNSET
    to: list[str] | msgspec.UnsetType = msgspec.UNSET
    update: int | msgspec.UnsetType = msgspec.UNSET


class ActionRoutes:
    """The routes that change state. ``on_change`` is called after each successful action."""

    def __init__(self, engine: AlarmEngineClient, visitors: Visitors, on_change: Callable[[], None]) -> None:
        self._engine, self._visitors = engine, visitors
        self._on_change = on_change

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the action routes."""
        router.add_post(
            "/api/incidents/{id:[^/]+}/{action:acknowledge|note|resolve|publish|retract|include}", self._on_incident
        )
        router.add_post("/api/incidents/{id:[^/]+}/exclude", self._exclude)
        router.add_post("/api/recorded-times", self._record)
        router.add_post("/api/recorded-times/{id:[^/]+}/undo", self._undo_record)
        router.add_post("/api/customers/{action:send|cancel}", self._on_reports)
        router.add_post("/api/{kind:silences|maintenance}", self._create_mute)
        router.add_post("/api/notices", self._post_notice)
        router.add_post("/api/{kind:silences|maintenance|notices}/{id:[^/]+}/end", self._end)

    async def _read[Body: (OperatorRemark, MuteForm, ExcludeBody, RecordForm, SendBody)](
        self, request: web.Request, kind: type[Body]
    ) -> tuple[str, Body]:
        """Return an operator's ``Authorization`` and request. A verified name replaces the typed one."""
        authorization, name = await self._visitors.operator(request)
        body = await json_body(request, kind)
        return authorization, msgspec.structs.replace(body, by=name or body.by)

    async def _on_incident(self, request: web.Request) -> web.Response:
        token, remark = await self._read(request, OperatorRemark)
        path = f"/v1/incidents/{segment(request.match_info['id'])}/{request.match_info['action']}"
        return await self._forward("POST", path, msgspec.to_builtins(remark), token)

    async def _exclude(self, request: web.Request) -> web.Response:
        token, body = await self._read(request, ExcludeBody)
        path = f"/v1/incidents/{segment(request.match_info['id'])}/exclude"
        return await self._forward("POST", path, msgspec.to_builtins(body), token)

    async def _record(self, request: web.Request) -> web.Response:
        token, form = await self._read(request, RecordForm)
        with rejecting_bad_values(422):
            body = form.to_request_body()
        return await self._forward("POST", "/v1/recorded-times", msgspec.to_builtins(body), token)

    async def _undo_record(self, request: web.Request) -> web.Response:
        token, remark = await self._read(request, OperatorRemark)
        query = urlencode({"by": remark.by, "service": remark.services or []}, doseq=True)
        path = f"/v1/recorded-times/{segment(request.match_info['id'])}?{query}"
        return await self._forward("DELETE", path, None, token)

    async def _on_reports(self, request: web.Request) -> web.Response:
        token, body = await self._read(request, SendBody)
        path = f"/v1/customers/{request.match_info['action']}"
        return await self._forward("POST", path, msgspec.to_builtins(body), token, COMPUTING_TIMEOUT_SECONDS)

    async def _create_mute(self, request: web.Request) -> web.Response:
        token, form = await self._read(request, MuteForm)
        with rejecting_bad_values(422):
            body = to_request_body(form)
        return await self._forward("POST", f"/v1/{request.match_info['kind']}", body, token)

    async def _post_notice(self, request: web.Request) -> web.Response:
        token, remark = await self._read(request, OperatorRemark)
        return await self._forward("POST", "/v1/notices", msgspec.to_builtins(remark), token)

    async def _end(self, request: web.Request) -> web.Response:
        token, remark = await self._read(request, OperatorRemark)
        options = {key: request.query[key] for key in ("occurrence", "exclusion") if key in request.query}
        query = urlencode({"by": remark.by, **options})
        path = f"/v1/{request.match_info['kind']}/{segment(request.match_info['id'])}?{query}"
        return await self._forward("DELETE", path, None, token)

    async def _forward(
        self, method: str, path: str, body: object, authorization: str, timeout_seconds: float = LONG_TIMEOUT_SECONDS
    ) -> web.Response:
        try:
            response = await self._engine.send_action(method, path, body, authorization, timeout_seconds)
        except Unavailable as error:
            raise RequestRejected(503, "no_alarm_engine", str(error)) from error
        if response.status == 401:
            raise RequestRejected(401, "unauthorized", "this is not the token of cfa.operator_token_file")
        if response.status < 300:
            self._on_change()
        return web.Response(body=response.body, status=response.status, content_type="application/json")

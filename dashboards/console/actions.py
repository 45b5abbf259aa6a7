"""Forward operators' actions (acknowledge, note, resolve, publish, silence) from the console to the alarm engine (shell).

The alarm engine checks the operator's token. The console itself has no write access, and no cookie or login grants any,
so a cross-site request has no credentials to abuse.
"""

from collections.abc import Callable
from urllib.parse import urlencode

import msgspec
from aiohttp import web

from dashboards.console.engine_client import AlarmEngineClient, Unavailable
from dashboards.console.mute_form import MuteForm, to_request_body
from dashboards.console.rendering import segment
from fivenines_core.io.responses import RequestRejected, json_body


class OperatorRemark(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The body of an action: the operator's name, an optional comment, and the services that it is for if not all."""

    by: str
    text: str = ""
    services: list[str] | msgspec.UnsetType = msgspec.UNSET


class ActionRoutes:
    """The routes that change state. ``on_change`` is called after each successful action."""

    def __init__(self, engine: AlarmEngineClient, on_change: Callable[[], None]) -> None:
        self._engine = engine
        self._on_change = on_change

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the action routes."""
        router.add_post(
            "/api/incidents/{id:[^/]+}/{action:acknowledge|note|resolve|publish|retract}", self._on_incident
        )
        router.add_post("/api/{kind:silences|maintenance}", self._create_mute)
        router.add_post("/api/notices", self._post_notice)
        router.add_post("/api/{kind:silences|maintenance|notices}/{id:[^/]+}/end", self._end)

    async def _on_incident(self, request: web.Request) -> web.Response:
        token, remark = _authorization(request), await json_body(request, OperatorRemark)
        path = f"/v1/incidents/{segment(request.match_info['id'])}/{request.match_info['action']}"
        return await self._forward("POST", path, msgspec.to_builtins(remark), token)

    async def _create_mute(self, request: web.Request) -> web.Response:
        token, form = _authorization(request), await json_body(request, MuteForm)
        try:
            body = to_request_body(form)
        except ValueError as error:
            raise RequestRejected(422, "bad_value", str(error)) from error
        return await self._forward("POST", f"/v1/{request.match_info['kind']}", body, token)

    async def _post_notice(self, request: web.Request) -> web.Response:
        token, remark = _authorization(request), await json_body(request, OperatorRemark)
        return await self._forward("POST", "/v1/notices", msgspec.to_builtins(remark), token)

    async def _end(self, request: web.Request) -> web.Response:
        token, remark = _authorization(request), await json_body(request, OperatorRemark)
        path = f"/v1/{request.match_info['kind']}/{segment(request.match_info['id'])}?{urlencode({'by': remark.by})}"
        return await self._forward("DELETE", path, None, token)

    async def _forward(self, method: str, path: str, body: object, authorization: str) -> web.Response:
        try:
            response = await self._engine.send_action(method, path, body, authorization)
        except Unavailable as error:
            raise RequestRejected(503, "no_alarm_engine", str(error)) from error
        if response.status == 401:
            raise RequestRejected(401, "unauthorized", "this is not the token of cfa.operator_token_file")
        if response.status < 300:
            self._on_change()
        return web.Response(body=response.body, status=response.status, content_type="application/json")


def _authorization(request: web.Request) -> str:
    """Return the request's ``Authorization`` header. Raise :class:`RequestRejected` if it is cross-site or has no bearer token.

    Browsers name the origin in ``Sec-Fetch-Site`` (W3C Fetch Metadata), but only over HTTPS and on loopback. Elsewhere
    another site still cannot send ``Authorization``, because the console grants no CORS preflight.
    """
    if request.headers.get("Sec-Fetch-Site", "same-origin") != "same-origin":
        raise RequestRejected(403, "not_from_here", "other sites may not write")
    header = request.headers.get("Authorization", "")
    if not header.lower().startswith("bearer ") or not header.isprintable():
        raise RequestRejected(
            401, "unauthorized", "send the token of cfa.operator_token_file, in UTF-8, as Authorization: Bearer TOKEN"
        )
    return header

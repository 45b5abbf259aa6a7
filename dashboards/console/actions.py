"""Forward operators' actions (acknowledge, note, resolve, silence) from the console to the alarm engine (shell).

The alarm engine checks the operator's token. The console itself has no write access, and no cookie or login grants any,
so a cross-site request has no credentials to abuse.
"""

from collections.abc import Callable
from urllib.parse import urlencode

import msgspec
from aiohttp import web

from dashboards.console.mute_form import MuteForm, request_of
from dashboards.console.rendering import segment
from dashboards.console.upstream import Judgement, Unavailable
from fivenines_core.io.responses import Refused, json_body


class Remark(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The body of an action: the operator's name and an optional comment."""

    by: str
    text: str = ""


class Actions:
    """The routes that change state. ``on_change`` is called after each successful action."""

    def __init__(self, judgement: Judgement, on_change: Callable[[], None]) -> None:
        self._judgement = judgement
        self._on_change = on_change

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the action routes."""
        router.add_post("/api/incidents/{id:[^/]+}/{action:acknowledge|note|resolve}", self._on_incident)
        router.add_post("/api/{kind:silences|maintenance}", self._mute)
        router.add_post("/api/{kind:silences|maintenance}/{id:[^/]+}/end", self._end)

    async def _on_incident(self, request: web.Request) -> web.Response:
        token, remark = _authorization(request), await json_body(request, Remark)
        path = f"/v1/incidents/{segment(request.match_info['id'])}/{request.match_info['action']}"
        return await self._pass_on("POST", path, msgspec.to_builtins(remark), token)

    async def _mute(self, request: web.Request) -> web.Response:
        token, form = _authorization(request), await json_body(request, MuteForm)
        try:
            body = request_of(form)
        except ValueError as error:
            raise Refused(422, "bad_value", str(error)) from error
        return await self._pass_on("POST", f"/v1/{request.match_info['kind']}", body, token)

    async def _end(self, request: web.Request) -> web.Response:
        token, remark = _authorization(request), await json_body(request, Remark)
        path = f"/v1/{request.match_info['kind']}/{segment(request.match_info['id'])}?{urlencode({'by': remark.by})}"
        return await self._pass_on("DELETE", path, None, token)

    async def _pass_on(self, method: str, path: str, body: object, authorization: str) -> web.Response:
        try:
            response = await self._judgement.act(method, path, body, authorization)
        except Unavailable as error:
            raise Refused(503, "no_alarm_engine", str(error)) from error
        if response.status == 401:
            raise Refused(401, "unauthorized", "this is not the token of cfa.operator_token_file")
        if response.status < 300:
            self._on_change()
        return web.Response(body=response.body, status=response.status, content_type="application/json")


def _authorization(request: web.Request) -> str:
    """Return the request's ``Authorization`` header. Raise :class:`Refused` if it is cross-site or has no bearer token.

    Browsers name the origin in ``Sec-Fetch-Site`` (W3C Fetch Metadata), but only over HTTPS and on loopback. Elsewhere
    another site still cannot send ``Authorization``, because the console grants no CORS preflight.
    """
    if request.headers.get("Sec-Fetch-Site", "same-origin") != "same-origin":
        raise Refused(403, "not_from_here", "other sites may not write")
    header = request.headers.get("Authorization", "")
    if not header.lower().startswith("bearer ") or not header.isprintable():
        raise Refused(
            401, "unauthorized", "send the token of cfa.operator_token_file, in UTF-8, as Authorization: Bearer TOKEN"
        )
    return header

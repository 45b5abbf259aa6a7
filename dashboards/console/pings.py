"""Receive the pings of jobs at ``/ping/TOKEN`` and forward them to the alarm engine (shell).

The URLs and responses are those of Healthchecks, except for those with a slug. A job that was written for Uptime Kuma,
Gatus or Cronitor may keep its query. The token is the only credential, and no response or log line repeats it.
"""

import asyncio
import contextlib
import re
from collections.abc import Mapping
from weakref import WeakValueDictionary

import msgspec
from aiohttp import web
from aiohttp.http import HttpProcessingError

from dashboards.console.engine_client import AlarmEngineClient, Unavailable
from fivenines_core.wire.ping import (
    HOLD_SECONDS,
    MAX_EXIT_STATUS,
    MAX_OUTPUT_BYTES,
    MAX_TOKEN_CHARS,
    Ping,
    PingKind,
    PingRequest,
)

METHODS = ("GET", "HEAD", "POST", "PUT")
BODY_SECONDS = 5.0
"""A slower body is cut off, and the ping still counts."""
RETRY_SECONDS = 0.2
HEADERS = {"Ping-Body-Limit": "10000000", "Access-Control-Allow-Origin": "*"}
"""Clients that read ``Ping-Body-Limit`` send only that much of their output's end. A longer body is read too."""

_PATH = re.compile(rf"([\w-]{{1,{MAX_TOKEN_CHARS}}})(?:/(start|fail|log|-?[0-9]{{1,20}})?)?", re.ASCII)
"""The token and an optional action or exit status, as in ``TOKEN``, ``TOKEN/``, ``TOKEN/start`` or ``TOKEN/137``."""
_UUID = re.compile(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}")
_KINDS: dict[str, PingKind] = {"": "success", "start": "start", "fail": "fail", "log": "log"}
_GOOD_STATUSES = ("", "up", "ok", "success", "0")
"""Kuma takes every ``status`` but ``up`` for a failure. The other words here cannot be meant as one."""
_MESSAGE_PARAMETERS = ("msg", "error", "message")
"""The job's message for Kuma, Gatus and Cronitor."""
_HEADERS_BY_STATUS = {405: {"Allow": "POST"}, 503: {"Retry-After": "1"}}
"""The alarm engine responds with 405 only for a job that is limited to POST."""


class _Rejection(msgspec.Struct):
    detail: str


class PingRoutes:
    """The routes that jobs call."""

    def __init__(self, engine: AlarmEngineClient) -> None:
        self._engine = engine
        self._held: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        """A lock for each token that has pings waiting for the alarm engine.

        The pings queue at the lock. Only they refer to it, so its entry vanishes when the last of them is done.
        """

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register one route for all paths and methods, because the console's general errors quote the path."""
        router.add_route("*", "/ping/{path:(?s:.*)}", self._receive)

    async def _receive(self, request: web.Request) -> web.Response:
        if request.method not in METHODS:
            return web.Response(status=405, text="method not allowed", headers={"Allow": ", ".join(METHODS)})
        if not (path := _PATH.fullmatch(request.match_info["path"])):
            return _response(404, "not found")
        token = path[1]
        action = path[2] or _action_in_query(request.query)
        run_id = request.query.get("rid")
        exit_status = None if action in _KINDS else int(action)
        is_status_in_range = -MAX_EXIT_STATUS - 1 <= (exit_status or 0) <= MAX_EXIT_STATUS
        if run_id is not None and not _UUID.fullmatch(run_id):
            return _response(400, "invalid uuid format")
        ping = Ping(
            kind=_KINDS.get(action, "fail" if exit_status else "success"),
            exit_status=exit_status if is_status_in_range else None,
            run_id=run_id and run_id.lower(),
            output=_with_message(await _read_end_of_body(request), request.query),
        )
        # The listener cancels a request whose body is still arriving, and its ping must count all the same.
        return await asyncio.shield(self._forward(PingRequest(token=token, ping=ping, method=request.method)))

    async def _forward(self, ping: PingRequest) -> web.Response:
        """Hold a ping until an alarm engine takes it. A job's held pings keep their order, so no end passes its start."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(HOLD_SECONDS):
                has_earlier_pings = ping.token in self._held
                if not has_earlier_pings and (response := await self._send(ping)) is not None:
                    return response
                async with self._held.setdefault(ping.token, asyncio.Lock()):
                    while (response := await self._send(ping)) is None:
                        await asyncio.sleep(RETRY_SECONDS)
                    return response
        return _response(503, "the ping could not be stored; send it again")

    async def _send(self, ping: PingRequest) -> web.Response | None:
        """Return the response for the job, or None if no alarm engine can take the ping now."""
        with contextlib.suppress(Unavailable, msgspec.DecodeError):
            response = await self._engine.send_ping(ping)
            if response.status == 200:
                return _response(200, "OK")
            if response.status != 503:
                return _response(response.status, msgspec.json.decode(response.body, type=_Rejection).detail)
        return None


def _action_in_query(query: Mapping[str, str]) -> str:
    """Translate Kuma's ``status``, Gatus' ``success`` or Cronitor's ``state`` into the end of a ping's path."""
    status, success, state = (query.get(name, "").lower() for name in ("status", "success", "state"))
    if status not in _GOOD_STATUSES or success in ("false", "0") or state == "fail":
        return "fail"
    return "start" if state == "run" else ""


def _with_message(body: str, query: Mapping[str, str]) -> str:
    """Return the job's output. A message in the query comes last, because a page quotes the output's end."""
    texts = [body, *(query.get(name, "") for name in _MESSAGE_PARAMETERS)]
    return "\n".join(filter(None, texts))[-MAX_OUTPUT_BYTES:]


async def _read_end_of_body(request: web.Request) -> str:
    end = b""
    try:
        async with asyncio.timeout(BODY_SECONDS):
            while chunk := await request.content.readany():
                end = (end + chunk)[-MAX_OUTPUT_BYTES:]
                await asyncio.sleep(0)  # a compressed body can yield chunks without ever waiting for the network
    except TimeoutError, ConnectionError, HttpProcessingError, web.RequestPayloadError:
        end += b" [cut off]" if end else b""
    return end.decode(errors="replace")


def _response(status: int, text: str) -> web.Response:
    return web.Response(status=status, text=text, headers=HEADERS | _HEADERS_BY_STATUS.get(status, {}))

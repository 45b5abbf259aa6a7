"""Receive the pings of jobs at ``/ping/TOKEN`` and forward them to the alarm engine (shell).

The URLs and responses are those of Healthchecks, so its clients work unchanged. The token is the only credential, and
no response or log line repeats it.
"""

import asyncio
import contextlib
import re

import msgspec
from aiohttp import web
from aiohttp.http import HttpProcessingError

from dashboards.console.engine_client import AlarmEngineClient, Unavailable
from fivenines_core.wire.ping import MAX_OUTPUT_BYTES, MAX_TOKEN_CHARS, Ping, PingKind, PingRequest

METHODS = ("GET", "HEAD", "POST")
MAX_BODY_BYTES = 10_000_000
BODY_SECONDS = 5.0
"""A longer or slower body is cut off, and the ping still counts."""
RETRY_DELAYS = (0.1, 0.4, 0.5, 1.0, 1.0)
"""A reload restarts the alarm engine, which must not cost a ping."""
HEADERS = {"Ping-Body-Limit": str(MAX_BODY_BYTES), "Access-Control-Allow-Origin": "*"}

_PATH = re.compile(rf"([\w-]{{1,{MAX_TOKEN_CHARS}}})(?:/(start|fail|log|[0-9]{{1,20}})?)?", re.ASCII)
_UUID = re.compile(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}")
_KINDS: dict[str, PingKind] = {"": "success", "start": "start", "fail": "fail", "log": "log"}


class _Rejection(msgspec.Struct):
    detail: str


class PingRoutes:
    """The routes that jobs call."""

    def __init__(self, engine: AlarmEngineClient) -> None:
        self._engine = engine

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register one route for all paths and methods, because the console's general errors quote the path."""
        router.add_route("*", "/ping/{path:(?s:.*)}", self._receive)

    async def _receive(self, request: web.Request) -> web.Response:
        if request.method not in METHODS:
            return web.Response(status=405, text="method not allowed", headers={"Allow": ", ".join(METHODS)})
        if not (path := _PATH.fullmatch(request.match_info["path"])):
            return _response(404, "not found")
        token, action, run_id = path[1], path[2] or "", request.query.get("rid")
        exit_status = int(action) if action.isdigit() else None
        if (exit_status or 0) > 255:
            return _response(400, "invalid url format")
        if run_id is not None and not _UUID.fullmatch(run_id):
            return _response(400, "invalid uuid format")
        ping = Ping(
            kind=_KINDS.get(action, "fail" if exit_status else "success"),
            exit_status=exit_status,
            run_id=run_id and run_id.lower(),
            output=await _read_end_of_body(request),
        )
        return await self._forward(PingRequest(token=token, ping=ping))

    async def _forward(self, ping: PingRequest) -> web.Response:
        for delay in (0.0, *RETRY_DELAYS):
            await asyncio.sleep(delay)
            try:
                response = await self._engine.send_ping(ping)
            except Unavailable as error:
                if isinstance(error.__cause__, TimeoutError):
                    break
                continue
            if response.status == 200:
                return _response(200, "OK")
            with contextlib.suppress(msgspec.DecodeError):
                return _response(response.status, msgspec.json.decode(response.body, type=_Rejection).detail)
        return _response(503, "the ping could not be stored; send it again")


async def _read_end_of_body(request: web.Request) -> str:
    end, size = b"", 0
    with contextlib.suppress(TimeoutError, ConnectionError, HttpProcessingError, web.RequestPayloadError):
        async with asyncio.timeout(BODY_SECONDS):
            while size < MAX_BODY_BYTES and (chunk := await request.content.readany()):
                end, size = (end + chunk)[-MAX_OUTPUT_BYTES:], size + len(chunk)
    return end.decode(errors="replace")


def _response(status: int, text: str) -> web.Response:
    return web.Response(status=status, text=text, headers=HEADERS | ({"Retry-After": "1"} if status == 503 else {}))

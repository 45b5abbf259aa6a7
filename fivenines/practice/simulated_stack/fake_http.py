"""A minimal HTTP server and a stand-in for aiohttp's client, both on the simulation's sockets (shell).

The simulated stack uses them for metrics endpoints, the canaries' echo endpoint and customers' requests.
"""

import asyncio
import errno
import json
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from dataclasses import dataclass
from types import TracebackType
from typing import Any, Self, cast
from urllib.parse import urlsplit

import aiohttp
import msgspec
from aiohttp.client_reqrep import ConnectionKey
from multidict import CIMultiDict

from canary.client.connection import ConnectionLost, HttpConnection, connect
from canary.client.response import MalformedHttp
from cluster.api.connection import Connections, Limits, Request, Response
from cluster.config.topology import Address

type PathHandler = Callable[[str], Awaitable[tuple[int, bytes]]]
"""Returns the status and the body for a request path."""


class SimpleSite:
    """A :class:`cluster.api.connection.Site` that passes the path of every request to one handler."""

    def __init__(self, handler: PathHandler) -> None:
        self._handler = handler

    async def answer(self, request: Request) -> Response:
        """Return the handler's response for the request's path."""
        return Response(*await self._handler(request.target))

    def begin(self, request: Request, then: Callable[[bytes | None], None]) -> None:  # noqa: ARG002 - Site's signature
        """Decline the fast path, so that every request is handled in a task."""
        then(None)

    def refuse(self, reason: str) -> Response:
        """Reject a malformed request with 400; simulated clients do not send any."""
        return Response(400, reason.encode())

    def max_body_bytes(self, _headers: dict[str, str]) -> int:
        """Return 0: requests to this site have no body."""
        return 0


@asynccontextmanager
async def serve_http(handler: PathHandler, address: Address) -> AsyncIterator[None]:
    """Serve ``handler`` at ``address`` for the duration of the block."""
    connections = Connections(SimpleSite(handler), Limits())
    server = await connections.loop.create_server(lambda: connections.accept(""), address.host, address.port)
    try:
        yield
    finally:
        server.close()
        await connections.close(0.0)


def _connection_refused_error(host: str, port: int) -> aiohttp.ClientConnectorError:
    key = ConnectionKey(host, port, False, True, None, None, None)
    return aiohttp.ClientConnectorError(
        key, ConnectionRefusedError(errno.ECONNREFUSED, os.strerror(errno.ECONNREFUSED))
    )


class _Content(msgspec.Struct):
    body: bytes

    async def iter_any(self) -> AsyncIterator[bytes]:
        yield self.body


@dataclass(frozen=True, slots=True)
class FakeResponse:
    """The subset of :class:`aiohttp.ClientResponse` that the simulated programs use."""

    status: int
    headers: Mapping[str, str]
    content: _Content

    async def read(self) -> bytes:
        """Return the whole body."""
        return self.content.body

    async def json(self, **_options: object) -> Any:
        """Parse the body as JSON."""
        return json.loads(self.content.body)


class FakeSession:
    """The subset of :class:`aiohttp.ClientSession` that the simulated programs use, with one timeout per request."""

    def __init__(self, *, timeout: aiohttp.ClientTimeout, **_options: Any) -> None:
        self.timeout = timeout
        self._idle: dict[tuple[str, int], list[HttpConnection]] = {}

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, _kind: type[BaseException] | None, _error: object, _trace: TracebackType | None) -> None:
        for idle in self._idle.values():
            for connection in idle:
                connection.abort()

    def get(self, url: Any, **_options: object) -> AbstractAsyncContextManager[FakeResponse]:
        """Send a GET request; raise TimeoutError or :class:`aiohttp.ClientError` on failure."""
        return self._request("GET", str(url), {}, b"")

    def post(self, url: str, *, data: bytes, headers: Mapping[str, str]) -> AbstractAsyncContextManager[FakeResponse]:
        """Send a POST request; raise the same errors as :meth:`get`."""
        return self._request("POST", url, headers, data)

    @asynccontextmanager
    async def _request(
        self, method: str, url: str, headers: Mapping[str, str], data: bytes
    ) -> AsyncIterator[FakeResponse]:
        parts = urlsplit(url)
        address = (parts.hostname or "", parts.port or 80)
        target = f"{parts.path or '/'}?{parts.query}" if parts.query else parts.path or "/"
        lines = [f"{method} {target} HTTP/1.1", f"Host: {parts.netloc}"]
        lines += [f"{name}: {value}" for name, value in headers.items()]
        request = "\r\n".join([*lines, f"Content-Length: {len(data)}", "\r\n"]).encode() + data
        async with asyncio.timeout(self.timeout.total):
            connection = await self._get_connection(address)
            try:
                response = await connection.request(request)
            except (ConnectionLost, MalformedHttp) as error:
                raise aiohttp.ServerDisconnectedError(str(error)) from error
            except BaseException:
                connection.abort()
                raise
        self._idle.setdefault(address, []).append(connection)
        yield FakeResponse(response.status, CIMultiDict(response.headers), _Content(response.body))

    async def _get_connection(self, address: tuple[str, int]) -> HttpConnection:
        idle = self._idle.get(address)
        while idle:
            connection = idle.pop()
            if connection.usable:
                return connection
        try:
            return await connect(asyncio.get_running_loop(), *address)
        except ConnectionRefusedError as error:
            raise _connection_refused_error(*address) from error


new_session = cast("Callable[..., aiohttp.ClientSession]", FakeSession)
"""The session's constructor, typed as aiohttp's for code that expects a real session."""

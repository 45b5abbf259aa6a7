"""The optional port of a joined canary: ``/live``, ``/ready`` and ``/metrics`` (shell).

It does without aiohttp, which would take a fifth of the canary's memory.
"""

import asyncio
import contextlib
import re
from collections.abc import AsyncIterator, Callable
from http import HTTPStatus

from prometheus_client import CONTENT_TYPE_LATEST

from fivenines_core.io.own_names import is_own_name, look_up_machine_name
from fivenines_core.model.listening import ListenAddress

REQUEST_SECONDS = 5.0
MAX_CONNECTIONS = 32
"""More are closed at once, so that clients cannot use up the open files that probes need."""
_HOST_HEADER = re.compile(r"\r\nhost:[ \t]*(\S*)", re.IGNORECASE)


class HealthPort:
    """Responds to one request per connection. ``is_ready`` tells whether an assignment is running.

    ``metrics_page`` is told whether the request used one of this machine's own names.
    """

    def __init__(self, metrics_page: Callable[[bool], bytes], is_ready: Callable[[], bool]) -> None:
        self._metrics_page = metrics_page
        self._is_ready = is_ready
        self._connections = 0

    @contextlib.asynccontextmanager
    async def listening(self, host: str, port: int) -> AsyncIterator[None]:
        """Serve for the duration of the block. Raises ``OSError`` with the remedy."""
        look_up_machine_name()
        address = ListenAddress(host, port)
        try:
            server = await asyncio.start_server(self._serve, address.bound_hosts, port)
        except OSError as error:
            raise OSError(f"cannot listen on {address} ({error.strerror}); choose another --health-port") from error
        with contextlib.closing(server):
            yield

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._connections += 1
        try:
            with contextlib.suppress(OSError, ValueError, asyncio.IncompleteReadError, asyncio.LimitOverrunError):
                if self._connections <= MAX_CONNECTIONS:
                    async with asyncio.timeout(REQUEST_SECONDS):
                        method, target, headers = (await reader.readuntil(b"\r\n\r\n")).split(b" ", 2)
                        writer.write(self._response(method, target.partition(b"?")[0], headers))
                        writer.close()
                        await writer.wait_closed()
        finally:
            self._connections -= 1
            writer.transport.abort()

    def _response(self, method: bytes, path: bytes, headers: bytes) -> bytes:
        status, kind, body = HTTPStatus.OK, "text/plain", b"ok\n"
        if method not in (b"GET", b"HEAD") or path not in (b"/live", b"/healthz", b"/ready", b"/metrics"):
            status, body = HTTPStatus.NOT_FOUND, b"use GET /live, /ready or /metrics\n"
        elif path == b"/metrics":
            hosts = _HOST_HEADER.findall(headers.decode("latin-1"))
            kind, body = CONTENT_TYPE_LATEST, self._metrics_page(all(map(is_own_name, hosts)))
        elif path == b"/ready" and not self._is_ready():
            status, body = HTTPStatus.SERVICE_UNAVAILABLE, b"no assignment yet\n"
        head = f"HTTP/1.1 {status:d} {status.phrase}\r\nContent-Type: {kind}\r\nContent-Length: {len(body)}\r\n"
        return f"{head}Connection: close\r\n\r\n".encode() + (body if method != b"HEAD" else b"")

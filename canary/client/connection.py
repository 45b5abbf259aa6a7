"""A minimal HTTP/1.1 client connection: one request at a time, no retries, parsed by httptools (shell)."""

import asyncio
import errno
import os
import socket
import ssl
from collections.abc import Callable
from typing import cast

import httptools
import msgspec

from canary.client.resolver import is_address

MAX_BODY_BYTES = 1024 * 1024
MAX_HEADERS = 100
MAX_NAMES = 500
_LENGTH_HEADERS = frozenset({b"content-length", b"transfer-encoding"})


class ConnectionLost(ConnectionError):
    """The peer closed the connection before the response was complete."""


class MalformedHttp(Exception):
    """The response is not valid HTTP, or has too many headers."""


class Response(msgspec.Struct):
    """An HTTP response. ``fields`` holds the raw headers. ``body`` is cut off shortly after ``MAX_BODY_BYTES``."""

    status: int
    fields: dict[bytes, bytes]
    body: bytes

    @property
    def headers(self) -> dict[str, str]:
        """The headers with lower-case names, decoded on each access."""
        return {
            _NAMES.get(name) or _normalize_name(name): value.decode("latin-1") for name, value in self.fields.items()
        }


ResponseCallback = Callable[[Response | Exception], None]
"""A callback that receives the response, or else an ``OSError`` or :class:`MalformedHttp`."""


class HttpConnection(asyncio.Protocol):
    """One TCP or TLS connection. ``usable`` is True if another request may be sent."""

    __slots__ = (
        "_body",
        "_callback",
        "_fields",
        "_headers_complete",
        "_loop",
        "_parser",
        "_response",
        "_size",
        "_transport",
        "idle_since",
        "on_header",
        "usable",
    )

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._transport: asyncio.Transport | None = None
        self._fields: dict[bytes, bytes] = {}
        self.on_header = self._fields.__setitem__
        """The callback that httptools calls for each header. A built-in method is faster than any Python function."""
        self._parser = httptools.HttpResponseParser(self)
        self._callback: ResponseCallback | None = None
        self._response: Response | None = None
        self._body: list[bytes] = []
        self._size = 0
        self._headers_complete = False
        self.usable = False
        self.idle_since = 0.0

    def send(self, request: bytes, on_result: ResponseCallback) -> None:
        """Send one request, and call ``on_result`` once with its result. Raises ConnectionLost if it cannot be sent."""
        if self._transport is None or not self.usable:
            raise ConnectionLost("closed")
        self._callback = on_result
        self._fields.clear()
        self._body, self._size, self._headers_complete = [], 0, False
        self.usable = False
        self._transport.write(request)

    async def request(self, request: bytes) -> Response:
        """Send one request and return the complete response. Raises OSError or MalformedHttp."""
        future: asyncio.Future[Response] = self._loop.create_future()

        def on_result(result: Response | Exception) -> None:
            if future.done():
                return
            if isinstance(result, Response):
                future.set_result(result)
            else:
                future.set_exception(result)

        self.send(request, on_result)
        try:
            return await future
        finally:
            self._callback = None

    def drop(self) -> None:
        """Close the connection at once, without calling the pending callback."""
        self._callback = None
        self.abort()

    def abort(self) -> None:
        """Close at once."""
        self.usable = False
        if self._transport is not None:
            self._transport.abort()
            self._transport = None

    async def secure(self, tls: ssl.SSLContext, server_name: str) -> None:
        """Upgrade the connection to TLS. Raises OSError (TLS errors included); any error closes the connection."""
        plain = self._transport
        if plain is None:
            raise ConnectionLost("closed")
        try:
            self._transport = await self._loop.start_tls(
                plain, self, tls, server_hostname=server_name, ssl_shutdown_timeout=1.0
            )
        except BaseException:
            plain.abort()
            raise

    # asyncio.Protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Store the transport and mark the connection usable."""
        # uvloop transports are no subclasses of asyncio ones.
        self._transport = cast("asyncio.Transport", transport)
        self.usable = True

    def data_received(self, data: bytes) -> None:
        """Parse response bytes. Unsolicited bytes abort the connection."""
        if self._callback is None:
            self.abort()
            return
        try:
            self._parser.feed_data(data)
            if len(self._fields) > MAX_HEADERS:
                raise MalformedHttp("too many headers")  # noqa: TRY301
        except (httptools.HttpParserError, MalformedHttp) as error:
            self._deliver(error if isinstance(error, MalformedHttp) else MalformedHttp(str(error)))
            self.abort()
            return
        if self._response is None and self._size > MAX_BODY_BYTES:
            self._response = self._build_response()
            self.abort()
        if self._response is not None:
            response, self._response = self._response, None
            self._deliver(response)

    def eof_received(self) -> None:
        """Mark the connection unusable, since the peer has closed its side."""
        self.usable = False

    def connection_lost(self, exc: Exception | None) -> None:
        """Fail the pending request, or complete a response that has no declared length (RFC 9112, section 6.3)."""
        self.usable = False
        self._transport = None
        if exc is None and self._headers_complete and _LENGTH_HEADERS.isdisjoint(name.lower() for name in self._fields):
            self._deliver(self._build_response())
        else:
            self._deliver(exc or ConnectionLost("closed by the peer"))

    # httptools

    def on_headers_complete(self) -> None:
        """Record that the headers are complete."""
        self._headers_complete = True

    def on_body(self, body: bytes) -> None:
        """Collect a chunk of the body."""
        self._size += len(body)
        self._body.append(body)

    def on_message_complete(self) -> None:
        """Finish the response, skipping an informational (1xx) one."""
        status = self._parser.get_status_code()
        if status < 200:
            self._fields.clear()
            self._body, self._size, self._headers_complete = [], 0, False
            return
        self.usable = self._transport is not None and self._parser.should_keep_alive()
        self._response = self._build_response()

    def _build_response(self) -> Response:
        return Response(self._parser.get_status_code(), self._fields.copy(), b"".join(self._body))

    def _deliver(self, result: Response | Exception) -> None:
        callback, self._callback = self._callback, None
        if callback is not None:
            callback(result)


_NAMES: dict[bytes, str] = {}
"""Cache of lower-case header names by their raw form. It is bounded, because a server may invent names."""


def _normalize_name(name: bytes) -> str:
    lowered = name.decode("latin-1").lower()
    if len(_NAMES) < MAX_NAMES:
        _NAMES[name] = lowered
    return lowered


async def connect(loop: asyncio.AbstractEventLoop, ip: str, port: int) -> HttpConnection:
    """Open an HTTP connection over TCP. Raises OSError.

    ``ip`` must be an address, because the event loop would need a thread to resolve a name.
    """
    _, connection = await loop.create_connection(lambda: HttpConnection(loop), ip, port)
    return connection


async def open_tcp(loop: asyncio.AbstractEventLoop, ip: str, port: int) -> socket.socket:
    """Return a connected non-blocking TCP socket. Raises OSError."""
    sock = socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET, socket.SOCK_STREAM)
    try:
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        await _connect_socket(loop, sock, ip, port)
    except BaseException:
        sock.close()
        raise
    return sock


async def _connect_socket(loop: asyncio.AbstractEventLoop, sock: socket.socket, ip: str, port: int) -> None:
    """Connect like ``loop.sock_connect``, but without the thread in which uvloop resolves even IP addresses."""
    if not is_address(ip):
        await loop.sock_connect(sock, (ip, port))
        return
    error = sock.connect_ex((ip, port))
    if error in (errno.EINPROGRESS, errno.EWOULDBLOCK):
        writable = asyncio.Event()
        loop.add_writer(sock, writable.set)
        try:
            await writable.wait()
        finally:
            loop.remove_writer(sock)
        error = sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
    if error:
        raise OSError(error, os.strerror(error))


async def open_http(
    loop: asyncio.AbstractEventLoop, sock: socket.socket, tls: ssl.SSLContext | None, server_name: str
) -> HttpConnection:
    """Start HTTP on a connected socket and take ownership of it, after a TLS handshake if ``tls`` is given."""
    try:
        if tls is None:
            _, connection = await loop.create_connection(lambda: HttpConnection(loop), sock=sock)
        else:
            _, connection = await loop.create_connection(
                lambda: HttpConnection(loop), sock=sock, ssl=tls, server_hostname=server_name, ssl_shutdown_timeout=1.0
            )
    except BaseException:
        sock.close()
        raise
    return connection

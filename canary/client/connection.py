"""A minimal HTTP/1.1 client connection: one request at a time, no retries (shell)."""

import asyncio
import contextlib
import socket
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from time import monotonic
from typing import cast

from canary.client.expiry import Chain
from canary.client.response import MAX_BODY_BYTES, MalformedHttp, Response, ResponseParser
from canary.client.tls_layer import TlsLayer
from canary.config.names import is_address
from fivenines_core.io.tcp import connect_to_ip

OPEN_BODY_POLL_SECONDS = 0.1
"""How often a body of unknown length is evaluated. An ordinary page has ended by then, and is judged whole."""


class ConnectionLost(ConnectionError):
    """The peer closed the connection before the response was complete."""


type ResponseCallback = Callable[[Response | Exception], None]
"""A callback that receives the response, or else an ``OSError`` or :class:`MalformedHttp`."""
type IsEnough = Callable[[Response], Awaitable[bool]]
"""Decides whether the part of a response that has arrived suffices, so that an endless body need not end."""


class HttpConnection(asyncio.Protocol):
    """One TCP or TLS connection. ``usable`` is True if another request may be sent.

    ``data_received`` feeds the response to a parser, and ``_deliver`` passes the result to the request's callback. Two
    kinds of response need more than that:

    * A body in many tiny chunks is parsed a portion at a time, so that it does not hold up other probes. Reading is
      paused after each portion, and ``_catch_up`` continues in the next iteration of the event loop.
    * A body of unknown length may never end. If the request has an ``is_enough``, ``_evaluate_open_body`` shows it the
      body so far at intervals, and ends the response once that suffices.
    """

    __slots__ = (
        "_backlog",
        "_callback",
        "_is_enough",
        "_loop",
        "_parser",
        "_poll",
        "_transport",
        "chain",
        "idle_since",
        "max_body_bytes",
        "opened_at",
        "usable",
    )

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._transport: asyncio.Transport | None = None
        self._parser: ResponseParser | None = None
        self._callback: ResponseCallback | None = None
        self._is_enough: IsEnough | None = None
        self._poll: asyncio.TimerHandle | asyncio.Task[None] | None = None
        """The timer that will start ``_evaluate_open_body``, and then the task that runs it."""
        self._backlog: bytes | None = None
        """What has arrived since the parser fell behind. None while it keeps up."""
        self.usable = False
        self.chain: Chain = ()
        """The certificates of a check's connection."""
        self.opened_at = monotonic()
        self.idle_since = 0.0
        self.max_body_bytes = MAX_BODY_BYTES

    @property
    def ssl_object(self) -> ssl.SSLObject | None:
        """The state of TLS, while the connection is open and has any."""
        return self._transport.get_extra_info("ssl_object") if self._transport else None

    @property
    def has_response_begun(self) -> bool:
        """True if any part of a response to the last request has arrived."""
        return self._parser is not None and self._parser.has_begun

    def send(self, request: bytes, on_result: ResponseCallback) -> None:
        """Send one request, and call ``on_result`` once with its result. Raises ConnectionLost if it cannot be sent."""
        self._parser = ResponseParser(request.startswith(b"HEAD "), self.max_body_bytes)
        if self._transport is None or not self.usable:
            raise ConnectionLost("closed")
        self._callback = on_result
        self.usable = False
        self._transport.write(request)

    async def request(self, request: bytes, is_enough: IsEnough | None = None) -> Response:
        """Send one request and return its response. Raises OSError or MalformedHttp."""
        future: asyncio.Future[Response] = self._loop.create_future()

        def on_result(result: Response | Exception) -> None:
            if future.done():
                return
            if isinstance(result, Response):
                future.set_result(result)
            else:
                future.set_exception(result)

        self.send(request, on_result)
        self._is_enough = is_enough
        try:
            return await future
        finally:
            self._callback = self._is_enough = None
            if self._poll is not None:
                self._poll.cancel()
                self._poll = None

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
            if plain.get_extra_info("is_simulated"):  # a simulated network has its own handshake
                self._transport = await self._loop.start_tls(plain, self, tls, server_hostname=server_name)
            else:
                layer = TlsLayer(plain, self, tls, server_name)
                self._transport = cast("asyncio.Transport", layer)
                await layer.handshake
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
        if self._backlog is not None:
            self._backlog += data
            return
        parser = self._parser
        if self._callback is None or parser is None:
            self.abort()
            return
        try:
            response = parser.feed(data)
        except MalformedHttp as error:
            self._deliver(error)
            self.abort()
            return
        if response is not None:
            self.usable = parser.keep_alive and self._transport is not None
            self._parser = None  # an idle connection holds no body
            self._deliver(response)
            return
        if parser.is_behind:
            self._backlog = b""
            self._loop.call_soon(self._catch_up)
            if self._transport is not None:
                self._transport.pause_reading()
        if self._is_enough is not None and self._poll is None:
            self._poll = self._loop.call_later(OPEN_BODY_POLL_SECONDS, self._start_polling, parser, self._is_enough)

    def eof_received(self) -> None:
        """Mark the connection unusable, since the peer has closed its side."""
        self.usable = False

    def connection_lost(self, exc: Exception | None) -> None:
        """Fail the pending request, or complete a response that has no declared length (RFC 9112, section 6.3)."""
        self.usable = False
        self._transport = None
        if self._callback is None or self._parser is None:
            return
        if self._backlog is not None:
            # The rest of the response may be among the bytes that are yet to be parsed.
            self._loop.call_soon(self.connection_lost, exc)
            return
        try:
            self._deliver(exc or self._parser.finish() or ConnectionLost("closed by the peer"))
        except MalformedHttp as error:
            self._deliver(error)

    def _catch_up(self) -> None:
        data, self._backlog = self._backlog or b"", None
        if self._transport is not None:
            self._transport.resume_reading()
        self.data_received(data)

    def _start_polling(self, parser: ResponseParser, is_enough: IsEnough) -> None:
        self._poll = self._loop.create_task(self._evaluate_open_body(parser, is_enough))

    async def _evaluate_open_body(self, parser: ResponseParser, is_enough: IsEnough) -> None:
        """Deliver the response if its start suffices. Repeat that if more of it arrived during the evaluation."""
        try:
            while self._callback and (response := parser.open_ended()):
                if await is_enough(response):
                    self._deliver(response)
                    self.abort()
                # If nothing new has arrived, stop until ``data_received`` starts the polling again.
                elif parser.open_ended() == response:
                    break
                await asyncio.sleep(OPEN_BODY_POLL_SECONDS)
        except Exception as error:  # noqa: BLE001 -- raised in the task that awaits the response
            self._deliver(error)
        self._poll = None

    def _deliver(self, result: Response | Exception) -> None:
        callback, self._callback = self._callback, None
        if callback is not None:
            callback(result)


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
        if is_address(ip):
            await connect_to_ip(loop, sock, ip, port)
        else:
            await loop.sock_connect(sock, (ip, port))
    except BaseException:
        sock.close()
        raise
    return sock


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


@contextlib.asynccontextmanager
async def open_stream(sock: socket.socket) -> AsyncIterator[tuple[asyncio.StreamReader, asyncio.StreamWriter]]:
    """Yield streams on a connected socket, and close it at once afterwards, even if TLS was started on it."""
    reader, writer = await asyncio.open_connection(sock=sock)
    plain = writer.transport
    try:
        yield reader, writer
    finally:
        writer.transport.abort()
        plain.abort()

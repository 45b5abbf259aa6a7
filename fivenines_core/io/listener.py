"""The HTTP server that all components use, hardened so that idle and slow clients cannot lock others out (shell).

A listener holds a limited number of connections. At the limit, it closes the connection that has waited longest for its
client (RFC 9112 §9.5). It accepts connections itself, so that unfinished TLS handshakes count towards the limit.
"""

import asyncio
import contextlib
import errno
import logging
import os
import resource
import socket
import ssl
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, cast

from aiohttp import StreamReader, web, web_app
from aiohttp.typedefs import Handler

from fivenines_core.io.access import READ_METHODS
from fivenines_core.io.own_names import look_up_machine_name
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.model.listening import ListenAddress

logger = logging.getLogger("fivenines")

SERVING_PATH = "/healthz"
"""Every listener responds here with 200, for the health checks of orchestrators such as Kubernetes. The response does
not depend on the component's peers, its disk or the monitored services, because it is needed most when those fail."""
KEEPALIVE_SECONDS = 75.0
LONG_READ_SECONDS = 1.0
"""A GET or HEAD that takes longer is a long poll or has a slow client. It may be evicted if no connection is idle."""
GRACE_SECONDS = 0.5
"""Added to the body timeout, so that a handler with its own deadline for the body responds first."""
HEADER_BYTES_MAX = 64 * 1024
"""The limit of one header. A sign-on proxy keeps a user's tokens and groups in cookies, and passes them all on."""
ALL_HEADERS_BYTES_MAX = 1024 * 1024
"""The limit of all headers of a request, which bounds the memory that a client without a token can take."""
_BUSY_RESPONSE = (
    b"HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\nContent-Length: 69\r\nRetry-After: 1\r\nConnection: close\r\n\r\n"
    b'{"error": "busy", "detail": "too many connections: try again later."}'
)
_ALL_LISTENERS: set[_Listener] = set()
"""The listeners of this process. They share its file descriptors, even if they run on different threads."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ListenerOptions:
    """Limits, TLS context and callbacks of one listener."""

    connections_max: int = 256
    request_seconds: float = 10.0
    """Timeout for a new connection's handshake and headers, and for each request body."""
    tls: ssl.SSLContext | None = None
    headers: Mapping[str, str] = field(default_factory=dict)
    """Headers added to every response."""
    decompress: bool = True
    """False if the handlers decompress request bodies themselves."""
    cancel_on_hangup: bool = False
    """True if a handler is cancelled when its client disconnects."""
    on_dropped: Callable[[str], None] = lambda _reason: None
    """Called with the reason when a connection is closed as ``idle`` or refused as ``too_many``."""
    on_response: Callable[[web.BaseRequest, int], None] = lambda _request, _status: None


@contextlib.asynccontextmanager
async def listening(
    app: web.Application, host: str, port: int, options: ListenerOptions | None = None
) -> AsyncIterator[None]:
    """Serve ``app`` during the block, then give requests in flight a second to finish.

    Raises ``OSError`` if the address is in use.
    """
    look_up_machine_name()
    listener = _Listener(app, options or ListenerOptions())
    async with contextlib.AsyncExitStack() as stack:
        await listener.runner.setup()
        stack.push_async_callback(listener.close)
        _ALL_LISTENERS.add(listener)
        listener.sweep()
        found: list[tuple[Any, ...]] = []
        for each in ListenAddress(host, port).bound_hosts:
            found += await listener.loop.getaddrinfo(
                each or None, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
            )
        for server_socket in _bind(host, port, found, stack):
            listener.loop.add_reader(server_socket, listener.accept, server_socket)
            stack.callback(listener.loop.remove_reader, server_socket)
        yield


def try_listening(host: str, port: int) -> None:
    """Raise ``OSError`` if :func:`listening` could not bind this address now."""
    found: list[tuple[Any, ...]] = []
    for each in ListenAddress(host, port).bound_hosts:
        found += socket.getaddrinfo(each or None, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
    with contextlib.ExitStack() as stack:
        _bind(host, port, found, stack)


def _bind(
    host: str, port: int, addresses: Iterable[tuple[Any, ...]], stack: contextlib.ExitStack | contextlib.AsyncExitStack
) -> list[socket.socket]:
    """Bind a socket to each address of ``host``, skipping those this machine lacks (::1 if IPv6 is off)."""
    sockets = []
    for family, *_, address in dict.fromkeys(addresses):
        try:
            sockets.append(stack.enter_context(socket.create_server(address, family=family, backlog=1024)))
            sockets[-1].setblocking(False)
        except OSError as error:
            if error.errno not in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT):
                reason = os.strerror(error.errno or 0).lower()
                raise OSError(error.errno, f"cannot listen on {ListenAddress(host, port)}: {reason}") from error
    if not sockets:
        raise OSError(errno.EADDRNOTAVAIL, f"cannot listen on {host}: it is not an address of this machine")
    return sockets


@web.middleware
async def _report_serving(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Respond to :data:`SERVING_PATH` before the application's own tokens and limits apply."""
    if request.path != SERVING_PATH or request.method not in READ_METHODS:
        return await handler(request)
    response = json_response({"serving": True})
    response.force_close()  # this path needs no token, so it must not let a client keep a connection open
    return response


class _Connection(web.RequestHandler):
    """An aiohttp connection that tracks its current ``request`` and ``since`` when it has been idle or busy."""

    def __init__(self, listener: _Listener, accepted: socket.socket) -> None:
        super().__init__(
            cast("web.Server", listener.runner.server),
            loop=listener.loop,
            auto_decompress=listener.options.decompress,
            keepalive_timeout=KEEPALIVE_SECONDS,
            lingering_time=1.0,
            max_field_size=HEADER_BYTES_MAX,
        )
        self._listener, self._socket = listener, accepted
        self.request: web.Request | None = None
        self.since = listener.loop.time()
        self.idle_seconds = listener.options.request_seconds
        """How long it may stay idle. After its first request, this becomes ``KEEPALIVE_SECONDS``."""
        self._head_bytes = 0
        self._latest_body: StreamReader | None = None

    @property
    def is_waiting_for_client(self) -> bool:
        """True if it is idle, or the request's body is still arriving."""
        return self.request is None or not self.request.content.is_eof()

    @property
    def is_serving_read(self) -> bool:
        """True during a GET or HEAD."""
        return self.request is not None and self.request.method in READ_METHODS

    def begin(self, request: web.Request) -> None:
        """Record that a request's headers have arrived."""
        self.request = request
        self.since = self._listener.loop.time()
        self._head_bytes = 0
        self._latest_body = request.content

    def data_received(self, data: bytes) -> None:
        """Drop a client whose headers do not end. aiohttp limits only their number and the size of each."""
        if self._head_bytes > ALL_HEADERS_BYTES_MAX:
            self.drop()
            return
        # Bytes that arrive while no body is outstanding belong to the next request's headers.
        if self._latest_body is None or self._latest_body.is_eof():
            self._head_bytes += len(data)
        super().data_received(data)

    async def open(self) -> None:
        try:
            await self._listener.loop.connect_accepted_socket(
                lambda: self, self._socket, ssl=self._listener.options.tls
            )
        except OSError:  # the TLS handshake failed, or the client is gone
            self._listener.connections.discard(self)

    def drop(self) -> None:
        """Abort the connection at once, even during a handshake or with a response that the client is not reading."""
        self._listener.connections.discard(self)
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        if self.transport is not None:
            self.transport.abort()

    def connection_lost(self, exc: BaseException | None) -> None:
        self._listener.connections.discard(self)
        super().connection_lost(exc)

    # aiohttp calls this after every response.
    def log_access(self, request: web.BaseRequest, response: web.StreamResponse, time: float | None) -> None:  # noqa: ARG002
        self._listener.options.on_response(request, response.status)

    def handle_error(
        self, request: web.BaseRequest, status: int = 500, exc: BaseException | None = None, message: str | None = None
    ) -> web.StreamResponse:
        """Respond to malformed HTTP here, because aiohttp would log and echo the bad line, which may hold a token."""
        if status != 400:
            return super().handle_error(request, status, exc, message)
        response = RequestRejected(
            400, "not_http", "the request is not valid HTTP, or a line of it is too long"
        ).to_response()
        response.headers.update(self._listener.headers)
        response.force_close()
        return response


class _Listener:
    """Accepts, limits and times out the connections of one application."""

    def __init__(self, app: web.Application, options: ListenerOptions) -> None:
        self.options = options
        self.headers = {"Server": "fivenines", "X-Content-Type-Options": "nosniff", **options.headers}
        self.loop = asyncio.get_running_loop()
        self.connections: set[_Connection] = set()
        self._opening: set[asyncio.Task[None]] = set()
        app.middlewares[:0] = [self._track, _report_serving]
        app.on_response_prepare.append(self._add_headers)
        self.runner = web.AppRunner(app, shutdown_timeout=1.0, handler_cancellation=options.cancel_on_hangup)

    def accept(self, server_socket: socket.socket) -> None:
        """Accept one connection per loop iteration, so that evictions and first reads keep up with new arrivals."""
        try:
            accepted, _ = server_socket.accept()
        except OSError as error:
            if error.errno in (errno.EMFILE, errno.ENFILE) and not self._evict_connection():
                logger.warning("cannot accept connections: %s", error.strerror)
                self.loop.remove_reader(server_socket)
                self.loop.call_later(1.0, self._resume, server_socket)
            return
        accepted.setblocking(False)
        if self._is_full() and not self._evict_connection():
            self.options.on_dropped("too_many")
            with accepted, contextlib.suppress(OSError):
                if self.options.tls is None:
                    accepted.send(_BUSY_RESPONSE)
                    accepted.recv(65536)  # closing with unread bytes would reset the connection
            return
        connection = _Connection(self, accepted)
        self.connections.add(connection)
        task = self.loop.create_task(connection.open())
        self._opening.add(task)
        task.add_done_callback(self._opening.discard)

    def _resume(self, server_socket: socket.socket) -> None:
        if server_socket.fileno() >= 0:
            self.loop.add_reader(server_socket, self.accept, server_socket)

    def _is_full(self) -> bool:
        """Return True if this listener is at its connection limit or has used its share of the file descriptors.

        There is no such share until all listeners together hold a third of the process's descriptors. From then on, a
        listener may grow only while it holds less than that third divided by the number of listeners. So together they
        stay below two thirds, and a third is left for outgoing connections and files.
        """
        held = len(self.connections)
        file_limit, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
        third = file_limit // 3
        counts = [len(listener.connections) for listener in _ALL_LISTENERS.copy()]
        are_files_scarce = file_limit != resource.RLIM_INFINITY and sum(counts) >= third
        has_used_its_share = held * len(counts) >= third
        return (are_files_scarce and has_used_its_share) or held >= self.options.connections_max

    def _evict_connection(self) -> bool:
        """Close the connection that has waited longest for its client. Return False if none can be closed."""
        long_ago = self.loop.time() - LONG_READ_SECONDS
        evictable = [connection for connection in self.connections if connection.is_waiting_for_client]
        if not evictable:
            evictable = [each for each in self.connections if each.is_serving_read and each.since < long_ago]
        if evictable:
            self.options.on_dropped("idle")
            min(evictable, key=lambda connection: connection.since).drop()
        return bool(evictable)

    def sweep(self) -> None:
        """Close the connections that have been idle for too long, and schedule the next sweep."""
        now, next_in = self.loop.time(), min(self.options.request_seconds, KEEPALIVE_SECONDS)
        for connection in [connection for connection in self.connections if connection.request is None]:
            if (remaining := connection.since + connection.idle_seconds - now) < 0:
                self.options.on_dropped("idle")
                connection.drop()
            else:
                next_in = min(next_in, remaining)
        self._next_sweep = self.loop.call_later(max(1.0, next_in), self.sweep)

    async def close(self) -> None:
        _ALL_LISTENERS.discard(self)
        self._next_sweep.cancel()
        try:
            await self.runner.cleanup()
        finally:
            for connection in list(self.connections):
                connection.drop()
            # aiohttp keeps the handlers of all applications in one private cache, and with them the stopped component.
            if cache := getattr(web_app, "_cached_build_middleware", None):
                cache.cache_clear()
        await asyncio.gather(*self._opening)

    async def _add_headers(self, _request: web.Request, response: web.StreamResponse) -> None:
        response.headers.update(self.headers)

    @web.middleware
    async def _track(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Mark the connection as busy during a request, and turn :class:`RequestRejected` into its response."""
        connection = cast("_Connection", request.protocol)
        connection.begin(request)
        try:
            return await (handler(request) if request.content.is_eof() else self._with_deadline(request, handler))
        except RequestRejected as refused:
            response = refused.to_response()
            if not request.content.is_eof():
                response.force_close()
            return response
        finally:
            connection.request = None
            connection.since = self.loop.time()
            connection.idle_seconds = KEEPALIVE_SECONDS

    async def _with_deadline(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Run ``handler`` with a deadline that applies only until the body has arrived (RFC 9110 §15.5.9)."""
        seconds = self.options.request_seconds
        # This timeout has no time of its own. ``expire`` triggers it, but only if the body is still incomplete by then.
        deadline = asyncio.timeout(None)

        def expire() -> None:
            if not request.content.is_eof():
                deadline.reschedule(self.loop.time())

        timer = self.loop.call_later(seconds + GRACE_SECONDS, expire)
        try:
            async with deadline:
                return await handler(request)
        except (TimeoutError, ConnectionError) as error:
            if request.content.is_eof() and not deadline.expired():
                raise  # the body has arrived, so this is the handler's own error
            raise RequestRejected(408, "body_timeout", f"the body did not arrive within {seconds:g} s") from error
        finally:
            timer.cancel()

"""HTTP/1.1 server connections, with limits on size, number and time. httptools does the parsing (shell).

A connection serves one request at a time, and queues pipelined ones. A request on an idle connection is first offered
to the *fast path* (:meth:`Site.begin`), which uses callbacks. If that declines, an asyncio task serves it.

Every connection has a deadline, which a sweep checks once a second. After refusing a request, a connection discards
input for a few seconds before it closes, so that the client can still read the response.
"""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Protocol, cast

import httptools
import msgspec

from cluster.api.head_cache import KnownHead, KnownHeads

_REASONS = {status.value: status.phrase for status in HTTPStatus}
_SWEEP_SECONDS = 1.0
_DRAIN_SECONDS = 3.0
_MAX_PIPELINED = 16
_SMALL_BODY_BYTES = 64 * 1024
"""A larger body must reserve memory before it is read."""
_HEADER_NAMES = {
    spelt.encode("latin-1"): name
    for name in (
        *("host", "content-type", "content-length", "user-agent", "accept-encoding", "connection", "accept"),
        *("authorization", "x-amz-target", "x-amz-date", "amz-sdk-invocation-id", "amz-sdk-request", "expect"),
    )
    for spelt in (name, name.title())
}
"""The lower-case names of common headers, by their usual spellings. The lookup saves decoding them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Limits:
    """The limits of one site.

    ``connections`` and ``large_bodies_bytes`` are totals over all clients. The three times limit the wait for a request
    to begin, for the rest of it to arrive, and for its response.
    """

    connections: int = 1024
    header_bytes: int = 32 * 1024
    headers: int = 64
    large_bodies_bytes: int = 128 * 1024 * 1024
    idle_seconds: float = 75.0
    receive_seconds: float = 10.0
    serve_seconds: float = 40.0


class Request(msgspec.Struct, gc=False):
    """A complete request, with lower-case header names. ``endpoint`` is the store's endpoint that it reached."""

    method: str
    target: str
    headers: dict[str, str]
    body: bytes
    endpoint: str


@dataclass(slots=True)
class Response:
    """A response. Each of ``headers`` is a whole line, "Name: value"."""

    status: int
    body: bytes
    headers: list[str] = field(default_factory=list)

    def wire(self, *, keep: bool) -> bytes:
        """Return the bytes to send. ``keep`` says whether the connection stays open."""
        lines = [
            f"HTTP/1.1 {self.status} {_REASONS.get(self.status, '')}",
            *self.headers,
            f"Content-Length: {len(self.body)}",
            "\r\n" if keep else "Connection: close\r\n\r\n",
        ]
        return "\r\n".join(lines).encode("latin-1") + self.body


class Site(Protocol):
    """The application that serves a connection's requests."""

    def answer(self, request: Request) -> Awaitable[Response]:
        """Return the response to any request. Never raise."""
        ...

    def begin(self, request: Request, then: Callable[[bytes | None], None]) -> None:
        """Try the fast path. Call ``then``, now or later, with the bytes to send, or None if :meth:`answer` is needed."""
        ...

    def refuse(self, reason: str) -> Response:
        """Count a request that is refused at the HTTP level, and return its response."""
        ...

    def max_body_bytes(self, headers: dict[str, str]) -> int:
        """Return the largest body that a request with these headers may have."""
        ...


class Connections:
    """All connections of one site: makes them, counts them, and closes those whose time is over."""

    def __init__(self, site: Site, limits: Limits) -> None:
        self.site, self.limits = site, limits
        self.loop = asyncio.get_running_loop()
        self.open: set[Connection] = set()
        self.heads = KnownHeads()
        self._reserved_bytes: dict[Connection, int] = {}

    def accept(self, endpoint: str) -> Connection:
        """Return a protocol for a connection to ``endpoint``'s address."""
        return Connection(self, endpoint)

    def reserve(self, connection: Connection, size: int) -> bool:
        """Reserve memory for a large body. Return False if all large bodies together would exceed the limit."""
        if sum(self._reserved_bytes.values()) + size > self.limits.large_bodies_bytes:
            return False
        self._reserved_bytes[connection] = size
        return True

    def release(self, connection: Connection) -> None:
        """Release the memory that the connection reserved."""
        if self._reserved_bytes:
            self._reserved_bytes.pop(connection, None)

    async def sweep(self) -> None:
        """Time out the connections that have passed their deadlines, once a second until cancelled."""
        while True:
            await asyncio.sleep(_SWEEP_SECONDS)
            now = self.loop.time()
            for connection in [connection for connection in self.open if connection.deadline < now]:
                connection.overdue()

    async def close(self, patience_seconds: float) -> None:
        """Let requests in progress finish for up to ``patience_seconds``, then close everything."""
        for connection in list(self.open):
            connection.finish()
        until = self.loop.time() + patience_seconds
        while any(connection.busy for connection in self.open) and self.loop.time() < until:
            await asyncio.sleep(0.02)
        for connection in list(self.open):
            connection.abort()


class Connection(asyncio.Protocol):
    """One connection."""

    def __init__(self, owner: Connections, endpoint: str) -> None:
        self._owner, self._endpoint = owner, endpoint
        self._limits = owner.limits
        self._transport: asyncio.Transport | None = None
        self._parser = httptools.HttpRequestParser(self)
        self._waiting: deque[tuple[Request, bool]] = deque()
        """Queued requests, each with whether to keep the connection open after it."""
        self._task: asyncio.Task[None] | None = None
        self._fast_request: Request | None = None
        """The request that the fast path is serving."""
        self._writable = asyncio.Event()
        self._writable.set()
        self._writing_paused = False  # the opposite of _writable, and cheaper to check
        self._known_head: KnownHead | None = None
        """An earlier request's head (request line and headers). A request that matches it skips the parser."""
        self._closing = False
        self._in_head = True  # False only while a request's body is being read
        self._received = 0  # counts bytes to catch an endless header, which the parser would never report
        self.deadline = 0.0
        self._reset()

    def _reset(self) -> None:
        self._target = b""
        self._headers: dict[str, str] = {}
        self._header_bytes = 0
        self._body: list[bytes] = []
        self._body_bytes = 0
        self._max_body_bytes = 0
        self._reading = False  # True while a request has arrived only in part

    @property
    def busy(self) -> bool:
        """True while a request is being served."""
        return self._task is not None or self._fast_request is not None

    # --- the transport's calls ------------------------------------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Admit the connection, or say that there are too many."""
        self._transport = cast("asyncio.Transport", transport)  # uvloop's TLS transport is not a subclass
        tls = transport.get_extra_info("ssl_object")
        # The TLS handshake has stored the endpoint whose host name the client asked for (SNI).
        self._endpoint = getattr(tls, "endpoint", self._endpoint)
        self._set_deadline(self._limits.idle_seconds)
        self._owner.open.add(self)
        if len(self._owner.open) > self._limits.connections:
            self._refuse("too_many_connections")

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002  # why it was lost does not matter
        """Forget the connection. A request in progress is not cancelled, so that a write is not left half done."""
        self._owner.open.discard(self)
        self._owner.release(self)
        self._closing = True
        self._transport = None
        self._writing_paused = False
        self._writable.set()

    def pause_writing(self) -> None:
        """Hold back further requests, because the client reads too slowly."""
        self._writing_paused = True
        self._writable.clear()

    def resume_writing(self) -> None:
        """Serve requests again, because the client has caught up."""
        self._writing_paused = False
        self._writable.set()

    def data_received(self, data: bytes) -> None:
        """Parse the received bytes, and enforce the size limit on incomplete headers."""
        if self._closing:
            return
        starts_request = not self._reading
        is_idle = starts_request and self._task is None and self._fast_request is None
        if is_idle and self._known_head is not None and not self._writing_paused:
            matched = self._known_head.read(data)
            if matched is not None:
                headers, body = matched
                self._schedule_fast_path(Request("POST", "/", headers, body, self._endpoint))
                return
        self._reading = True
        self._received += len(data)
        try:
            self._parser.feed_data(data)
        except httptools.HttpParserError, httptools.HttpParserUpgrade, UnicodeDecodeError:
            if not self._closing:
                self._refuse("malformed")
            return
        if self._in_head and self._received > self._limits.header_bytes and not self._closing:
            self._refuse("header_too_large")
        elif not starts_request or self._closing:
            return
        elif not self._reading:
            # The request arrived in one piece, so it may serve as the pattern for the next.
            self._known_head = self._owner.heads.learn(data, self._headers)
        elif not self.busy:
            # Only a request's first piece sets the deadline, so a client cannot extend it by sending slowly.
            self._set_deadline(self._limits.receive_seconds)

    # --- the parser's calls ---------------------------------------------------------------------------------------------

    def on_message_begin(self) -> None:
        """Start reading a new request."""
        self._reset()
        self._reading = self._in_head = True
        self._received = 0

    def on_url(self, url: bytes) -> None:
        """Append a piece of the request's target."""
        self._target += url
        self._header_bytes += len(url)

    def on_header(self, name: bytes, value: bytes) -> None:
        """Store a header. Repeated headers are joined with commas, as Signature Version 4 requires."""
        self._header_bytes += len(name) + len(value)
        key = _HEADER_NAMES.get(name) or name.decode("latin-1").lower()
        text = value.decode("latin-1")
        headers = self._headers
        headers[key] = f"{headers[key]},{text}" if key in headers else text

    def on_headers_complete(self) -> None:
        """Refuse too large a request before its body comes."""
        self._in_head = False
        if self._header_bytes > self._limits.header_bytes or len(self._headers) > self._limits.headers:
            self._refuse("header_too_large")
            return
        self._max_body_bytes = self._owner.site.max_body_bytes(self._headers)
        length = self._announced_bytes()
        if length > self._max_body_bytes:
            self._refuse("too_large")
        elif length > _SMALL_BODY_BYTES and not self._owner.reserve(self, length):
            self._refuse("overloaded")
        elif "expect" in self._headers and self._transport is not None:
            self._transport.write(b"HTTP/1.1 100 Continue\r\n\r\n")

    def _announced_bytes(self) -> int:
        """Return the body's declared size, or the maximum for a chunked body."""
        if "transfer-encoding" in self._headers:
            return self._max_body_bytes
        length = self._headers.get("content-length", "0")
        # A malformed or absurdly long Content-Length counts as over the limit, so that the request is refused.
        return int(length) if len(length) < 16 and length.isdecimal() else self._max_body_bytes + 1

    def on_body(self, body: bytes) -> None:
        """Append a piece of the body, or refuse the request if it is too large."""
        if self._closing:
            return
        self._body_bytes += len(body)
        if self._body_bytes > self._max_body_bytes:
            self._refuse("too_large")
        else:
            self._body.append(body)

    def on_message_complete(self) -> None:
        """Serve or queue the completed request."""
        self._in_head, self._received = True, 0
        self._reading = False
        if self._closing:
            return
        request = Request(
            self._parser.get_method().decode("latin-1"),
            self._target.decode("latin-1"),
            self._headers,
            b"".join(self._body) if len(self._body) != 1 else self._body[0],
            self._endpoint,
        )
        keep = self._parser.should_keep_alive()
        if keep and not self.busy and not self._writing_paused:
            self._schedule_fast_path(request)
            return
        self._waiting.append((request, keep))
        if len(self._waiting) > _MAX_PIPELINED:
            self._refuse("pipelined")
        elif not self.busy:
            self._task = self._owner.loop.create_task(self._serve())

    # --- serving --------------------------------------------------------------------------------------------------------

    def _schedule_fast_path(self, request: Request) -> None:
        """Offer the request to the fast path in the next iteration of the event loop.

        Reading, serving and writing each get their own iteration, for all ready connections together. That keeps the
        processor's caches warm.
        """
        self._fast_request = request
        loop = self._owner.loop
        self.deadline = loop.time() + self._limits.serve_seconds
        loop.call_soon(self._run_fast_path, request)

    def _run_fast_path(self, request: Request) -> None:
        try:
            self._owner.site.begin(request, self._schedule_result)
        except Exception:
            self.abort()
            raise

    def _schedule_result(self, answer: bytes | None) -> None:
        self._owner.loop.call_soon(self._on_result, answer)

    def _on_result(self, answer: bytes | None) -> None:
        """Send the fast path's response. If it declined (None), queue the request for a task."""
        request, self._fast_request = self._fast_request, None
        if request is None:
            return  # the result has already been handled
        if answer is None:
            self._waiting.appendleft((request, True))
        else:
            if self._transport is not None:
                self._transport.write(answer)
            self._owner.release(self)
            if self._closing:
                self._close()
                return
        if self._waiting:
            self._task = self._owner.loop.create_task(self._serve())
        else:
            self._set_deadline(self._limits.receive_seconds if self._reading else self._limits.idle_seconds)

    async def _serve(self) -> None:
        """Serve the queued requests in order."""
        try:
            while self._waiting:
                request, keep = self._waiting.popleft()
                self._set_deadline(self._limits.serve_seconds)
                response = await self._owner.site.answer(request)
                self._send(response, keep=keep)
                self._owner.release(self)
                if not self._writable.is_set():
                    await self._writable.wait()
                if not keep or self._closing:
                    self._close()
                    return
            self._set_deadline(self._limits.receive_seconds if self._reading else self._limits.idle_seconds)
        finally:
            self._task = None

    def _send(self, response: Response, *, keep: bool) -> None:
        if self._transport is not None:
            self._transport.write(response.wire(keep=keep))

    def _refuse(self, reason: str) -> None:
        """Send an error unless a request is being served, discard further input, and close soon."""
        self._closing = True
        self._body.clear()
        self._owner.release(self)
        response = self._owner.site.refuse(reason)
        if not self.busy:
            self._send(response, keep=False)
        self._set_deadline(_DRAIN_SECONDS)

    def _close(self) -> None:
        if self._transport is not None:
            self._transport.close()

    def _set_deadline(self, seconds: float) -> None:
        self.deadline = self._owner.loop.time() + seconds

    def overdue(self) -> None:
        """Handle a missed deadline: refuse a partly received request, or else abort the connection."""
        if self._task is not None:
            self._task.cancel()
        elif self._reading and not self._closing:
            self._refuse("timeout")
            return
        self.abort()

    def finish(self) -> None:
        """Take no more requests; close now if idle."""
        if not self.busy:
            self._close()
        self._closing = True

    def abort(self) -> None:
        """Close at once."""
        if self._transport is not None:
            self._transport.abort()

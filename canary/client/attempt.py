"""Make one HTTP attempt for a probe: resolve, connect, handshake, send and receive (shell).

Each step is timed, and one deadline covers them all. A failure is not retried, except that a check sends an idempotent
request again if its pooled connection turns out to be closed.

The calls of ``network.outbound`` and ``network.inbound`` apply the delays and losses that a drill has injected.
"""

import asyncio
import errno
import logging
import random
import ssl
from collections.abc import Callable
from functools import partial
from time import monotonic, time

import msgspec

from canary.client.classify import errno_reason, verify_reason
from canary.client.client_certificate import explain_hang_up, refusal_in_alert
from canary.client.connection import ConnectionLost, HttpConnection, IsEnough, connect, open_http
from canary.client.deadlines import Deadlines
from canary.client.dialer import Dialer, choose_address, proxy_of, record_address
from canary.client.expiry import expiry_warning, read_chain, record_expiry
from canary.client.network import Network
from canary.client.own_network import has_network
from canary.client.pool import ConnectionPool
from canary.client.proxy import Proxy
from canary.client.resolver import Resolver
from canary.client.response import MalformedHttp
from canary.client.tls import HTTP_ALPN, ssl_context
from canary.client.trace import AttemptFailed, Trace
from canary.config import EndpointConfig
from canary.config.connection import ConnectionSettings
from canary.config.names import host_and_port
from fivenines_core.wire.categories import Connection, Phase

logger = logging.getLogger("canary")

RECHECK_CERTIFICATE_SECONDS = 60.0
"""A pooled connection whose certificate expires soon is replaced at this age, since it would never show a renewal."""
_IDEMPOTENT = (b"GET ", b"HEAD ", b"OPTIONS ", b"PUT ", b"DELETE ")


class AttemptRequest(msgspec.Struct, frozen=True):
    """The parameters of one attempt.

    ``turn`` is a counter that selects one of the endpoint's addresses in rotation. If ``address`` (``IP:port``) is
    given and the endpoint still resolves to it, that address is used instead. ``build`` takes the value of the Host
    header and returns the request bytes. ``deadline`` is a monotonic time. ``call_id`` is the id that the canary gave
    the request, if any. ``settings`` are a check's; a store's endpoint has none. ``is_enough`` can end a response whose
    headers give no length.
    """

    endpoint: EndpointConfig
    connection: Connection
    turn: int
    build: Callable[[str], bytes]
    deadline: float
    call_id: str = ""
    address: str | None = None
    settings: ConnectionSettings | None = None
    is_enough: IsEnough | None = None


class HttpClient:
    """Makes the HTTP attempts of one canary host."""

    def __init__(
        self,
        resolver: Resolver,
        network: Network,
        pool: ConnectionPool,
        tls: Callable[[], ssl.SSLContext] | None,
        deadlines: Deadlines | None = None,
    ) -> None:
        """Create a client. ``tls`` supplies the context for requests without settings; None disables their TLS."""
        self._dialer = Dialer(resolver, network)
        self.network = network
        self.pool = pool
        self._tls = tls
        self.deadlines = deadlines or Deadlines()

    async def attempt(self, request: AttemptRequest) -> Trace:
        """Make the attempt and return its trace. A failure is recorded in the trace, never raised."""
        trace = Trace(call_id=request.call_id)
        guard = self.deadlines.begin(request.deadline)
        try:
            await self._run_steps(request, trace)
        except asyncio.CancelledError:
            # The deadline works by cancelling this task. Any other cancellation is passed on.
            if not guard.ran_out():
                raise
            trace.time_out()
        except (AttemptFailed, MalformedHttp, OSError) as error:
            record_failure(trace, error)
        finally:
            guard.end()
        trace.ended = monotonic()
        if trace.verdict is not None and trace.tcp_ms is not None and request.endpoint.tls:
            await self._explain_hang_up(request, trace)
        return trace

    async def refresh(
        self, endpoint: EndpointConfig, seconds: float, settings: ConnectionSettings | None = None
    ) -> None:
        """Update the addresses used for pooled attempts. If DNS fails, the old ones are kept."""
        try:
            async with asyncio.timeout(seconds):
                addresses = await self._dialer.resolve(endpoint, settings, Trace())
        except (AttemptFailed, OSError) as error:
            logger.debug("cannot refresh the addresses of %s, so the old ones stay in use: %r", endpoint.name, error)
            return
        self.pool.set_addresses(endpoint.name, addresses)

    async def _run_steps(self, request: AttemptRequest, trace: Trace) -> None:
        endpoint, pooled = request.endpoint, request.connection is Connection.POOLED
        name = endpoint.name
        addresses = self.pool.addresses(name) if pooled else None
        if addresses is None:
            addresses = await self._dialer.resolve(endpoint, request.settings, trace)
            if pooled:
                self.pool.set_addresses(name, addresses)
        host, port = choose_address(addresses, request.turn, request.address)
        record_address(trace, endpoint, host, port)
        pool_key, proxy = (name, host, port), proxy_of(request.settings)
        # A proxy either forwards a plain HTTP request itself, or opens a tunnel to the target.
        forwarder = proxy if proxy and proxy.forwards(endpoint, host, port) else None
        host_header = format_host_header(endpoint, port)
        message = request.build(host_header)
        if forwarder:
            message = forwarder.forwarded(message, host_header)
        connection = self.pool.acquire(pool_key, monotonic()) if pooled else None
        if connection is None or not await self._reuse(connection, message, request, trace):
            connection = await self._connect(request, trace, host, port, proxy, tunnel=not forwarder)
            await self._exchange(connection, message, request, trace)
        if pooled:
            self.pool.release(pool_key, connection, monotonic())
        else:
            connection.abort()
        if forwarder:
            forwarder.reject_own_response(trace.status or 0, trace.headers)

    async def _reuse(self, connection: HttpConnection, message: bytes, request: AttemptRequest, trace: Trace) -> bool:
        """Exchange the request on a pooled connection. Return False if a check needs a new connection instead."""
        settings = request.settings
        # A connection keeps the certificates of its handshake, so only a new one can show that they were renewed.
        may_be_renewed = connection.chain and monotonic() - connection.opened_at > RECHECK_CERTIFICATE_SECONDS
        if settings and may_be_renewed and expiry_warning(connection.chain, settings.min_days, time()):
            connection.abort()
            return False
        try:
            await self._exchange(connection, message, request, trace)
        except ConnectionError:
            # A server may close an idle connection just as a request is sent. Clients resend (RFC 9112, section 9.3.1).
            if settings is None or connection.has_response_begun or not message.startswith(_IDEMPOTENT):
                raise
            return False
        return True

    async def _connect(
        self, request: AttemptRequest, trace: Trace, host: str, port: int, proxy: Proxy | None, *, tunnel: bool
    ) -> HttpConnection:
        loop, address = asyncio.get_running_loop(), trace.address or ""
        trace.phase = Phase.TCP
        began = monotonic()
        if proxy is None:
            await self.network.outbound(address)
            connection = await connect(loop, host, port)
        else:
            sock = await self._dialer.open_socket(host, port, proxy, trace, tunnel=tunnel)
            connection = await open_http(loop, sock, None, "")
        try:
            if proxy is None:
                await self.network.inbound(address)
            trace.tcp_ms = (monotonic() - began) * 1000
            if request.endpoint.tls:
                await self._secure(connection, request, trace)
        except BaseException:
            connection.abort()
            raise
        return connection

    async def _secure(self, connection: HttpConnection, request: AttemptRequest, trace: Trace) -> None:
        settings, host = request.settings, request.endpoint.host
        if settings is not None:
            context, name = ssl_context(settings, HTTP_ALPN), settings.tls_name(host)
        elif self._tls is not None:
            context, name = self._tls(), host.removesuffix(".")
        else:
            return
        trace.phase = Phase.TLS
        began = monotonic()
        await connection.secure(context, name)
        trace.tls_ms = (monotonic() - began) * 1000
        if settings is not None:
            connection.chain = read_chain(connection.ssl_object)

    async def _exchange(
        self, connection: HttpConnection, message: bytes, request: AttemptRequest, trace: Trace
    ) -> None:
        address, network = trace.address or "", self.network
        if connection.chain and request.settings:
            record_expiry(trace, connection.chain, request.settings.min_days, time())
        trace.phase = Phase.SEND
        began = monotonic()
        try:
            if network.faults:  # checked here, because there are usually none and a coroutine costs more than the check
                await network.outbound(address)
            trace.phase = Phase.WAIT
            response = await connection.request(message, request.is_enough)
            if network.faults:
                await network.inbound(address)
        except BaseException:
            connection.abort()
            raise
        trace.http_ms = (monotonic() - began) * 1000
        trace.phase = Phase.HTTP
        trace.status, trace.headers, trace.body = response.status, response.headers, response.body
        trace.repeated_headers = response.repeated_headers

    async def _explain_hang_up(self, request: AttemptRequest, trace: Trace) -> None:
        """Find out, with one more handshake, whether a check's connection failed over the client certificate."""
        settings = request.settings
        if settings is not None:
            host, port = host_and_port(trace.address or "", 0)
            reconnect = partial(self._dialer.open_socket, host, port, proxy_of(settings), Trace())
            await explain_hang_up(trace, reconnect, settings, request.endpoint.host, request.deadline)


def record_failure(trace: Trace, error: Exception) -> None:
    """Record in ``trace`` that the current step failed with ``error``. Re-raise anything but a network error."""
    match error:
        case AttemptFailed():
            trace.fail(error.reason, error.detail)
        case ssl.SSLCertVerificationError():
            trace.fail(verify_reason(error.verify_code), error.verify_message)
        case ssl.SSLError() if refusal := refusal_in_alert(error):
            trace.phase = Phase.TLS
            trace.fail("client_certificate_refused", refusal)
        case ssl.SSLError():
            trace.fail("tls_error", error.reason or str(error))
        case MalformedHttp():
            trace.fail("malformed_http", str(error))
        case ConnectionLost():
            trace.fail("connection_closed", str(error))
        case OSError() if error.errno == errno.ENETUNREACH and not has_network():
            trace.fail("no_network", str(error))
        case OSError():
            trace.fail(errno_reason(error.errno, trace.phase), str(error))
        case _:
            raise error


def new_call_id() -> str:
    """Return a random id for one call. As in SDKs, it is sent with each attempt and is not signed."""
    return f"{random.getrandbits(128):032x}"


def format_host_header(endpoint: EndpointConfig, port: int) -> str:
    """Return the Host header as SDKs write it, without the port if that is the scheme's default.

    The header names the endpoint's configured port, even if the chosen address has another. ``port`` is that address's
    port, which is used only if the configured one is 0, meaning that it is looked up in an SRV record.
    """
    name, port = endpoint.host, endpoint.port or port
    host = f"[{name}]" if ":" in name else name
    return host if port == (443 if endpoint.tls else 80) else f"{host}:{port}"

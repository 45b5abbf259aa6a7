"""Make one HTTP attempt for a probe: resolve, connect, handshake, send and receive (shell).

Each step is timed, none is retried, and one deadline covers them all.
"""

import asyncio
import logging
import random
import ssl
from collections.abc import Callable
from functools import cache
from pathlib import Path
from time import monotonic

import msgspec

from canary.client.classify import timeout_reason
from canary.client.connection import HttpConnection, MalformedHttp, connect
from canary.client.deadlines import Deadlines
from canary.client.network import Network
from canary.client.path import format_address
from canary.client.pool import ConnectionPool
from canary.client.pooled_attempt import ClientResources, PooledAttempt, record_failure
from canary.client.resolver import Addresses, Resolver
from canary.client.trace import AttemptFailed, Trace
from canary.config import EndpointConfig
from fivenines_core.io.certificates import verifying_context
from fivenines_core.io.reloading import ReloadingValue
from fivenines_core.wire.observation import Connection, Phase

logger = logging.getLogger("canary")


class AttemptRequest(msgspec.Struct, frozen=True):
    """The parameters of one attempt.

    ``turn`` is a counter that selects one of the endpoint's addresses in rotation. If ``address`` (``IP:port``) is
    given and the endpoint still resolves to it, that address is used instead. ``build`` takes the value of the Host
    header and returns the request bytes. ``deadline`` is a monotonic time. ``call_id`` is the id that the canary gave
    the request, if any.
    """

    endpoint: EndpointConfig
    connection: Connection
    turn: int
    build: Callable[[str], bytes]
    deadline: float
    call_id: str = ""
    address: str | None = None


class HttpClient:
    """Makes the HTTP attempts of one canary host."""

    def __init__(
        self, resolver: Resolver, network: Network, pool: ConnectionPool, tls: Callable[[], ssl.SSLContext] | None
    ) -> None:
        """Create a client. ``tls`` supplies the context that verifies certificates; None disables TLS."""
        self._resolver = resolver
        self._network = network
        self._pool = pool
        self._tls = tls
        self._deadlines = Deadlines()
        self._resources = ClientResources(network, pool, self._deadlines)

    @property
    def tls(self) -> ssl.SSLContext | None:
        """The TLS context for the CA file's current contents."""
        return None if self._tls is None else self._tls()

    async def attempt(self, request: AttemptRequest) -> Trace:
        """Make the attempt and return its trace. A failure is recorded in the trace, never raised."""
        trace = Trace(call_id=request.call_id)
        guard = self._deadlines.begin(request.deadline)
        try:
            await self._run_steps(request, trace)
        except asyncio.CancelledError:
            if not guard.ran_out():
                raise
            trace.fail(timeout_reason(trace.phase))
        except (AttemptFailed, MalformedHttp, OSError) as error:
            record_failure(trace, error)
        finally:
            guard.end()
        trace.ended = monotonic()
        return trace

    def prepare(self, request: AttemptRequest, on_done: Callable[[], None]) -> PooledAttempt | None:
        """Prepare a fast attempt on a pooled connection. Return None if the caller must use :meth:`attempt` instead."""
        addresses = self._pool.addresses(request.endpoint.name) if request.connection is Connection.POOLED else None
        if addresses is None or request.address is not None:
            return None
        ip, port = addresses[request.turn % len(addresses)]
        message = request.build(_host_header(request.endpoint, port))
        return PooledAttempt(self._resources, (request.endpoint.name, ip, port), message, request.deadline, on_done)

    async def _run_steps(self, request: AttemptRequest, trace: Trace) -> None:
        pooled = request.connection is Connection.POOLED
        addresses = self._pool.addresses(request.endpoint.name) if pooled else None
        if addresses is None:
            addresses = await self.resolve(request.endpoint, trace)
            if pooled:
                self._pool.set_addresses(request.endpoint.name, addresses)
        ip, port = choose_address(addresses, request.turn, request.address)
        trace.address = format_address(ip, port)
        pool_key = (request.endpoint.name, ip, port)
        connection = self._pool.acquire(pool_key, monotonic()) if pooled else None
        if connection is None:
            connection = await self._connect(request, trace, ip, port)
        try:
            await self._exchange(connection, request.build(_host_header(request.endpoint, port)), trace)
        except BaseException:
            connection.abort()
            raise
        if pooled:
            self._pool.release(pool_key, connection, monotonic())
        else:
            connection.abort()

    async def resolve(self, endpoint: EndpointConfig, trace: Trace) -> Addresses:
        """Resolve the endpoint's addresses without a cache, and record the time taken in ``trace``."""
        trace.phase = Phase.DNS
        began = monotonic()
        await self._network.name_service()
        addresses = await self._resolver.resolve(endpoint)
        trace.dns_ms = (monotonic() - began) * 1000
        return addresses

    async def refresh(self, endpoint: EndpointConfig, seconds: float) -> None:
        """Update the addresses used for pooled attempts. If DNS fails, the old ones are kept."""
        try:
            async with asyncio.timeout(seconds):
                addresses = await self.resolve(endpoint, Trace())
        except (AttemptFailed, OSError) as error:
            logger.debug("%s keeps its addresses: %r", endpoint.name, error)
            return
        self._pool.set_addresses(endpoint.name, addresses)

    async def _connect(self, request: AttemptRequest, trace: Trace, ip: str, port: int) -> HttpConnection:
        address = trace.address or ""
        trace.phase = Phase.TCP
        began = monotonic()
        await self._network.outbound(address)
        connection = await connect(asyncio.get_running_loop(), ip, port)
        try:
            await self._network.inbound(address)
            connected = monotonic()
            trace.tcp_ms = (connected - began) * 1000
            if request.endpoint.tls and (tls := self.tls) is not None:
                trace.phase = Phase.TLS
                await connection.secure(tls, request.endpoint.host)
                trace.tls_ms = (monotonic() - connected) * 1000
        except BaseException:
            connection.abort()
            raise
        return connection

    async def _exchange(self, connection: HttpConnection, message: bytes, trace: Trace) -> None:
        address, network = trace.address or "", self._network
        trace.phase = Phase.SEND
        began = monotonic()
        if network.faults:  # checked here, because there are usually none and a coroutine costs more than the check
            await network.outbound(address)
        trace.phase = Phase.WAIT
        response = await connection.request(message)
        if network.faults:
            await network.inbound(address)
        trace.http_ms = (monotonic() - began) * 1000
        trace.phase = Phase.HTTP
        trace.status, trace.headers, trace.body = response.status, response.headers, response.body


def choose_address(addresses: Addresses, turn: int, address: str | None) -> tuple[str, int]:
    """Return ``address`` if it is still among ``addresses``, else the one that ``turn`` selects."""
    wanted = (
        next((candidate for candidate in addresses if format_address(*candidate) == address), None) if address else None
    )
    return wanted or addresses[turn % len(addresses)]


def new_call_id() -> str:
    """Return a random id for one call. As in SDKs, it is sent with each attempt and is not signed."""
    return f"{random.getrandbits(128):032x}"


def _host_header(endpoint: EndpointConfig, port: int) -> str:
    """Return the Host header as SDKs write it, without the port if that is the scheme's default."""
    host = f"[{endpoint.host}]" if ":" in endpoint.host else endpoint.host
    return host if port == (443 if endpoint.tls else 80) else f"{host}:{port}"


@cache
def tls_context(ca_file: str | None) -> ReloadingValue[ssl.SSLContext]:
    """Return a verifying TLS context that reloads when ``ca_file`` changes. Raises OSError if it is unusable at first.

    All hosts of a process share it, because loading the system's CAs blocks the event loop for a quarter of a second.
    """
    return ReloadingValue(lambda: _build_tls_context(ca_file), Path(ca_file) if ca_file else None)


def _build_tls_context(ca_file: str | None) -> ssl.SSLContext:
    """Build a context that never resumes a session, so that every fresh handshake is a full one."""
    context = verifying_context(Path(ca_file) if ca_file else None)
    # Verify alike in every Python: 3.13 rejects certificates that customers' programs accept ("What's New In Python
    # 3.13", ssl).
    context.verify_flags = (context.verify_flags | ssl.VERIFY_X509_PARTIAL_CHAIN) & ~ssl.VERIFY_X509_STRICT
    context.options |= ssl.OP_NO_TICKET
    context.set_alpn_protocols(["http/1.1"])
    return context

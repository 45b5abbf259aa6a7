"""One attempt (shell): resolve, connect, handshake, send, receive; each step timed, none repeated, one deadline for all."""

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
from canary.client.pool import Pool
from canary.client.pooled_attempt import PooledAttempt, Ways, address_of, explain
from canary.client.resolver import Places, Resolver
from canary.client.trace import AttemptFailed, Trace
from canary.config import EndpointConfig
from fivenines_core.io.certificates import verifying
from fivenines_core.io.renewal import Renewed
from fivenines_core.wire.observation import Connection, Phase

logger = logging.getLogger("canary")


class Request(msgspec.Struct, frozen=True):
    """What an attempt is to do. ``turn`` picks the address; ``build`` makes the request for a Host header.

    ``call_id``: what the request says its own name is, if it has one. ``address``: this one (``IP:port``), if the endpoint still has it.
    """

    endpoint: EndpointConfig
    connection: Connection
    turn: int
    build: Callable[[str], bytes]
    deadline: float
    call_id: str = ""
    address: str | None = None


class Asker:
    """Carries out one host's attempts."""

    def __init__(
        self, resolver: Resolver, network: Network, pool: Pool, tls: Callable[[], ssl.SSLContext] | None
    ) -> None:
        """``tls``: how certificates are verified; None: never TLS."""
        self._resolver = resolver
        self._network = network
        self._pool = pool
        self._tls = tls
        self._deadlines = Deadlines()
        self._ways = Ways(network, pool, self._deadlines)

    @property
    def tls(self) -> ssl.SSLContext | None:
        """As the authority's file has it now."""
        return None if self._tls is None else self._tls()

    async def attempt(self, request: Request) -> Trace:
        """Everything that the attempt learned; a failure is in it, never raised."""
        trace = Trace(call_id=request.call_id)
        guard = self._deadlines.begin(request.deadline)
        try:
            await self._go(request, trace)
        except asyncio.CancelledError:
            if not guard.ran_out():
                raise
            trace.fail(timeout_reason(trace.phase))
        except (AttemptFailed, MalformedHttp, OSError) as error:
            explain(trace, error)
        finally:
            guard.end()
        trace.ended = monotonic()
        return trace

    def prepare(self, request: Request, landed: Callable[[], None]) -> PooledAttempt | None:
        """The attempt, ready to start, where a message out and one back is all there is to do; None where it may take more."""
        places = self._pool.places(request.endpoint.name) if request.connection is Connection.POOLED else None
        if places is None or request.address is not None:
            return None
        ip, port = places[request.turn % len(places)]
        message = request.build(_host_header(request.endpoint, port))
        return PooledAttempt(self._ways, (request.endpoint.name, ip, port), message, request.deadline, landed)

    async def _go(self, request: Request, trace: Trace) -> None:
        pooled = request.connection is Connection.POOLED
        places = self._pool.places(request.endpoint.name) if pooled else None
        if places is None:
            places = await self.resolve(request.endpoint, trace)
            if pooled:
                self._pool.learn(request.endpoint.name, places)
        ip, port = place(places, request.turn, request.address)
        trace.address = address_of(ip, port)
        slot = (request.endpoint.name, ip, port)
        connection = self._pool.take(slot, monotonic()) if pooled else None
        if connection is None:
            connection = await self._connect(request, trace, ip, port)
        try:
            await self._exchange(connection, request.build(_host_header(request.endpoint, port)), trace)
        except BaseException:
            connection.abort()
            raise
        if pooled:
            self._pool.give(slot, connection, monotonic())
        else:
            connection.abort()

    async def resolve(self, endpoint: EndpointConfig, trace: Trace) -> Places:
        """Ask the name server now."""
        trace.phase = Phase.DNS
        began = monotonic()
        await self._network.name_service()
        places = await self._resolver.places(endpoint)
        trace.dns_ms = (monotonic() - began) * 1000
        return places

    async def refresh(self, endpoint: EndpointConfig, seconds: float) -> None:
        """Look up the addresses for pooled attempts; a name service that is down changes nothing."""
        try:
            async with asyncio.timeout(seconds):
                places = await self.resolve(endpoint, Trace())
        except (AttemptFailed, OSError) as error:
            logger.debug("%s keeps its addresses: %r", endpoint.name, error)
            return
        self._pool.learn(endpoint.name, places)

    async def _connect(self, request: Request, trace: Trace, ip: str, port: int) -> HttpConnection:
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
        if network.faults:  # looked at here: the usual case is none, and a coroutine costs more than the question
            await network.outbound(address)
        trace.phase = Phase.WAIT
        response = await connection.ask(message)
        if network.faults:
            await network.inbound(address)
        trace.http_ms = (monotonic() - began) * 1000
        trace.phase = Phase.HTTP
        trace.status, trace.headers, trace.body = response.status, response.headers, response.body


def place(places: Places, turn: int, address: str | None) -> tuple[str, int]:
    """The one that is wanted, if it is still there; otherwise that of the turn."""
    wanted = next((one for one in places if address_of(*one) == address), None) if address else None
    return wanted or places[turn % len(places)]


def new_call_id() -> str:
    """A name for one call, as SDKs make them: random, said with each attempt, not signed."""
    return f"{random.getrandbits(128):032x}"


def _host_header(endpoint: EndpointConfig, port: int) -> str:
    """As SDKs write it: the port only when it is not the scheme's own."""
    host = f"[{endpoint.host}]" if ":" in endpoint.host else endpoint.host
    return host if port == (443 if endpoint.tls else 80) else f"{host}:{port}"


@cache
def tls_context(ca_file: str | None) -> Renewed[ssl.SSLContext]:
    """Verifies certificate and host name by the file as it is then; raises OSError when it cannot be used at the start.

    One for all hosts of a process: to read the machine's authorities takes a quarter of a second, and nothing else runs meanwhile.
    """
    return Renewed(lambda: _verifying(ca_file), Path(ca_file) if ca_file else None)


def _verifying(ca_file: str | None) -> ssl.SSLContext:
    """No session is ever resumed, so that a fresh handshake is a whole one."""
    context = verifying(Path(ca_file) if ca_file else None)
    # The same verdict with every Python: 3.13 refuses what customers' programs take ("What's New In Python 3.13", ssl).
    context.verify_flags = (context.verify_flags | ssl.VERIFY_X509_PARTIAL_CHAIN) & ~ssl.VERIFY_X509_STRICT
    context.options |= ssl.OP_NO_TICKET
    context.set_alpn_protocols(["http/1.1"])
    return context

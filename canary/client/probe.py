"""One attempt of a check, and the resolvers and connections that a canary host's checks share (shell)."""

import asyncio
import contextlib
import socket
import ssl
from collections.abc import AsyncIterator, Callable, Hashable
from functools import lru_cache
from time import monotonic, time
from typing import Any, Protocol

from canary.client.attempt import HttpClient
from canary.client.connection import open_stream
from canary.client.deadlines import Deadlines
from canary.client.dialer import Dialer, choose_address, proxy_of, record_address
from canary.client.expiry import read_chain, record_expiry
from canary.client.network import Network
from canary.client.pool import ConnectionPool
from canary.client.resolver import Resolver
from canary.client.tls import ssl_context
from canary.client.trace import AttemptFailed, Trace
from canary.config import EndpointConfig
from canary.config.checks import AddressedCheck
from canary.config.connection import ConnectionSettings
from fivenines_core.wire.categories import Phase


class Closeable(Protocol):
    """Something that holds sockets or files."""

    def close(self) -> None:
        """Release them."""


class HostTools:
    """The clients and resources that the checks of one canary host share.

    ``host`` is its name and ``zone`` its location. ``stood_still`` returns the total seconds so far for which its event
    loop has stalled, that is, has not run. The default, ``float``, always returns 0.0.
    """

    def __init__(
        self, host: str, zone: str, network: Network, resolver: Resolver, stood_still: Callable[[], float] = float
    ) -> None:
        self.host, self.zone, self.network, self.resolver = host, zone, network, resolver
        self.stood_still, self.deadlines = stood_still, Deadlines(stood_still)
        self.dialer = Dialer(resolver, network)
        self._pool = ConnectionPool()
        self.http = HttpClient(resolver, network, self._pool, None, self.deadlines)
        self._resources: dict[Hashable, Any] = {}

    def resource[T: Closeable](self, key: Hashable, create: Callable[[], T]) -> T:
        """Return the object kept under ``key`` between probes, creating it at first use. It is closed with the host."""
        if key not in self._resources:
            self._resources[key] = create()
        kept: T = self._resources[key]
        return kept

    def close(self) -> None:
        """Close pooled connections and all resources."""
        self._pool.close()
        for resource in self._resources.values():
            resource.close()


@lru_cache(maxsize=4096)
def _endpoint(name: str, target: tuple[str, int], addresses: tuple[str, ...]) -> EndpointConfig:
    return EndpointConfig(name=name, host=target[0], port=target[1], addresses=addresses)


def _has_unread_bytes(writer: asyncio.StreamWriter) -> bool:
    """Return True if the stream's reader holds data. Only private attributes tell; without them, return False."""
    return bool(getattr(getattr(writer, "_reader", None), "_buffer", None))


class Probe:
    """One attempt, which must end by the monotonic ``deadline``.

    ``turn`` selects the target's address in rotation, unless ``address`` (``IP:port``) names one.
    """

    __slots__ = ("_deadline_less_stalls", "address", "tools", "trace", "turn")

    def __init__(self, tools: HostTools, turn: int, deadline: float, address: str | None = None) -> None:
        self.tools, self.turn, self.address, self.trace = tools, turn, address, Trace()
        # The stalls so far are subtracted here and all stalls are added in ``deadline``, which leaves the later ones.
        self._deadline_less_stalls = deadline - tools.stood_still()

    @property
    def deadline(self) -> float:
        """The deadline, extended by the time for which the canary has stood still since the probe began."""
        return self._deadline_less_stalls + self.tools.stood_still()

    @contextlib.asynccontextmanager
    async def time_limit(self) -> AsyncIterator[None]:
        """Cancel the block at the deadline, however far that moves, and raise ``TimeoutError``."""
        async with asyncio.timeout(None) as timeout:
            guard = self.tools.deadlines.call(self.deadline, lambda: timeout.reschedule(0.0))
            try:
                yield
            finally:
                guard.end()

    async def choose_address(self, check: AddressedCheck) -> tuple[str, int]:
        """Resolve the check's host, and return and record the address whose turn it is.

        If the check's proxy resolves names, the result has the name instead of an IP address.
        """
        endpoint = _endpoint(check.name, check.host_and_port, tuple(check.addresses))
        addresses = await self.tools.dialer.resolve(endpoint, check, self.trace)
        host, port = choose_address(addresses, self.turn, self.address)
        record_address(self.trace, endpoint, host, port)
        self.trace.phase = Phase.WAIT
        return host, port

    async def open_socket(self, check: AddressedCheck) -> socket.socket:
        """Connect to one of the check's addresses, through its proxy if it has one. The caller closes the socket."""
        host, port = await self.choose_address(check)
        sock = await self.tools.dialer.open_socket(host, port, proxy_of(check), self.trace)
        self.trace.phase = Phase.WAIT
        return sock

    @contextlib.asynccontextmanager
    async def connected(self, check: AddressedCheck) -> AsyncIterator[socket.socket]:
        """Connect as :meth:`open_socket` does, for the duration of the block."""
        with await self.open_socket(check) as sock:
            yield sock

    @contextlib.asynccontextmanager
    async def stream(self, check: AddressedCheck) -> AsyncIterator[tuple[asyncio.StreamReader, asyncio.StreamWriter]]:
        """Connect as :meth:`connected` does, but yield streams, which :meth:`start_tls` can upgrade."""
        async with self.connected(check) as sock, open_stream(sock) as streams:
            yield streams

    async def start_tls(
        self, writer: asyncio.StreamWriter, settings: ConnectionSettings, host: str, alpn: tuple[str, ...] = ()
    ) -> None:
        """Upgrade a stream to ``host`` to TLS, and record the handshake's time and the certificates' expiry."""
        context = ssl_context(settings, alpn)
        self.trace.phase = Phase.TLS
        if _has_unread_bytes(writer):  # the handshake would not see them, and hang
            raise AttemptFailed("tls_error", "the server sent plain text instead")
        began = monotonic()
        await writer.start_tls(context, server_hostname=settings.tls_name(host))
        self.trace.tls_ms = (monotonic() - began) * 1000
        self.record_certificates(writer.get_extra_info("ssl_object"), settings)

    def record_certificates(self, ssl_object: ssl.SSLObject | None, settings: ConnectionSettings) -> None:
        """Record when the certificates of an open TLS connection expire, and warn if that is soon."""
        record_expiry(self.trace, read_chain(ssl_object), settings.min_days, time())

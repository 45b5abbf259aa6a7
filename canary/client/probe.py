"""One attempt of a check, and the resolvers and connections that a canary host's checks share (shell)."""

import asyncio
import contextlib
import socket
from collections.abc import AsyncIterator, Callable, Hashable
from dataclasses import dataclass, field
from pathlib import Path
from time import monotonic
from typing import Any, Protocol, TypeVar

from canary.client.attempt import HttpClient, choose_address, tls_context
from canary.client.connection import open_tcp
from canary.client.network import Network
from canary.client.path import format_address
from canary.client.pool import ConnectionPool
from canary.client.resolver import Resolver
from canary.client.trace import Trace
from canary.config import EndpointConfig
from canary.config.checks import AddressedCheck
from fivenines_core.wire.observation import Phase


class Closeable(Protocol):
    """Something that holds sockets or files."""

    def close(self) -> None:
        """Release them."""


T = TypeVar("T", bound=Closeable)


class HostTools:
    """What the checks of one canary host share. ``host`` is its name and ``zone`` its location."""

    def __init__(self, host: str, zone: str, network: Network, resolver: Resolver) -> None:
        self.host, self.zone, self.network, self.resolver = host, zone, network, resolver
        self._pool = ConnectionPool()
        self._clients: dict[Path | None, HttpClient] = {}
        self._resources: dict[Hashable, Any] = {}

    def client(self, ca_file: Path | None = None) -> HttpClient:
        """Return the HTTP client that trusts ``ca_file``, or the system's CAs."""
        if ca_file not in self._clients:
            tls = tls_context(str(ca_file) if ca_file else None)
            self._clients[ca_file] = HttpClient(self.resolver, self.network, self._pool, tls)
        return self._clients[ca_file]

    def resource(self, key: Hashable, create: Callable[[], T]) -> T:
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


@dataclass(slots=True)
class Probe:
    """One attempt, which must end by the monotonic ``deadline``.

    ``turn`` selects the target's address in rotation, unless ``address`` (``IP:port``) names one.
    """

    tools: HostTools
    turn: int
    deadline: float
    address: str | None = None
    trace: Trace = field(default_factory=Trace)

    async def choose_address(self, check: AddressedCheck) -> tuple[str, int]:
        """Resolve the check's host, and return and record the address whose turn it is."""
        host, port = check.host_and_port
        endpoint = EndpointConfig(name=check.name, host=host, port=port, addresses=check.addresses)
        ip, port = choose_address(await self.tools.client().resolve(endpoint, self.trace), self.turn, self.address)
        self.trace.address = format_address(ip, port)
        return ip, port

    @contextlib.asynccontextmanager
    async def connected(self, check: AddressedCheck) -> AsyncIterator[socket.socket]:
        """Connect to one of the check's addresses for the duration of the block."""
        (ip, port), trace, network = await self.choose_address(check), self.trace, self.tools.network
        trace.phase = Phase.TCP
        began, address = monotonic(), format_address(ip, port)
        await network.outbound(address)
        sock = await open_tcp(asyncio.get_running_loop(), ip, port)
        try:
            await network.inbound(address)
            trace.tcp_ms = (monotonic() - began) * 1000
            yield sock
        finally:
            sock.close()

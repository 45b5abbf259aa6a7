"""Choose a target's address and open a TCP connection to it, directly or through a proxy (shell)."""

import asyncio
import socket
from time import monotonic

from canary.client.connection import open_tcp
from canary.client.network import Network
from canary.client.own_network import has_ipv6, has_network, has_route
from canary.client.proxy import Proxy
from canary.client.resolver import Addresses, Resolver
from canary.client.tls import ssl_context
from canary.client.trace import AttemptFailed, Trace
from canary.config import EndpointConfig
from canary.config.connection import ConnectionSettings, IpSettings, ProxySettings
from canary.config.names import format_address, is_address
from fivenines_core.io.names import is_probed_from_memory
from fivenines_core.io.open_files import OUT_OF_FILES_ERRORS
from fivenines_core.wire.categories import Phase
from fivenines_core.wire.own_faults import NO_NAME_SERVER


def proxy_of(settings: IpSettings | None) -> Proxy | None:
    """Return the proxy that the settings name, if any."""
    url = getattr(settings, "proxy", None)
    return Proxy(url, settings) if url and isinstance(settings, ProxySettings) else None


def prepare_connection(settings: ProxySettings, alpn: tuple[str, ...] | None = ()) -> None:
    """Load the files that the settings name. ``alpn`` is None for a check without TLS. Raises ``ValueError``."""
    try:
        proxy_of(settings)
        if alpn is not None and isinstance(settings, ConnectionSettings):
            ssl_context(settings, alpn)
    except OSError as error:
        raise ValueError(str(error)) from error


class Dialer:
    """Resolves and connects for one canary host, and records each step in the attempt's trace.

    ``network`` applies the delays and losses that a drill has injected.
    """

    def __init__(self, resolver: Resolver, network: Network) -> None:
        self._resolver = resolver
        self._network = network

    async def resolve(self, endpoint: EndpointConfig, settings: IpSettings | None, trace: Trace) -> Addresses:
        """Return the endpoint's addresses, without a cache, or its name if a proxy is to resolve that."""
        ip, proxy = settings.ip if settings else None, proxy_of(settings)
        # An http or socks5h proxy resolves the name itself, unless the settings fix the addresses or the IP version.
        if proxy and proxy.url.scheme != "socks5" and not endpoint.addresses and ip not in (4, 6):
            return ((endpoint.host, endpoint.port),)
        trace.phase = Phase.DNS
        began = monotonic()
        await self._network.name_service()
        addresses = await self._resolver.resolve(endpoint, ip)
        trace.dns_ms = (monotonic() - began) * 1000
        # If this machine has no IPv6, that gets its own reason, so that the target is not blamed.
        if ip == 6 and not proxy and not any(has_route(address) for address, _ in addresses) and not has_ipv6():
            raise AttemptFailed("no_ipv6", f"no route to {addresses[0][0]}")
        return addresses

    async def open_socket(
        self, host: str, port: int, proxy: Proxy | None, trace: Trace, *, tunnel: bool = True
    ) -> socket.socket:
        """Return a socket that leads to the target, or without ``tunnel`` only to its proxy."""
        trace.phase = Phase.TCP
        began, address = monotonic(), format_address(host, port)
        await self._network.outbound(address)
        sock = await (self._reach(proxy, trace) if proxy else open_tcp(asyncio.get_running_loop(), host, port))
        try:
            if proxy and tunnel:
                await proxy.open_tunnel(sock, host, port)
            await self._network.inbound(address)
        except BaseException:
            sock.close()
            raise
        trace.tcp_ms = (monotonic() - began) * 1000
        return sock

    async def _reach(self, proxy: Proxy, trace: Trace) -> socket.socket:
        """Connect to the first of the proxy's addresses that accepts: the proxy is not what is being measured."""
        # While ``awaited_proxy`` is set, a timeout is blamed on the proxy rather than on the target.
        trace.awaited_proxy = proxy.name
        host, problem = proxy.url.host, ""
        try:
            addresses = (host,) if is_address(host) else await self._resolver.addresses(host)
        except (AttemptFailed, OSError) as error:
            if isinstance(error, AttemptFailed) and error.reason == NO_NAME_SERVER:
                raise
            addresses, problem = (), f"the name does not resolve ({error})"
        for ip in addresses:
            try:
                sock = await open_tcp(asyncio.get_running_loop(), ip, proxy.url.port)
            except OSError as error:
                if error.errno in OUT_OF_FILES_ERRORS:
                    raise
                problem = error.strerror or str(error)
            else:
                trace.awaited_proxy = None
                return sock
        is_offline = not any(map(has_route, addresses)) and not has_network()
        raise proxy.failure("no_network" if is_offline else "proxy_unreachable", problem)


def record_address(trace: Trace, endpoint: EndpointConfig, host: str, port: int) -> None:
    """Record which of the endpoint's addresses an attempt goes to."""
    trace.address = format_address(host, port)
    trace.is_address_remembered = not endpoint.addresses and is_probed_from_memory(endpoint.host)


def choose_address(addresses: Addresses, turn: int, address: str | None) -> tuple[str, int]:
    """Return ``address`` if it is still among ``addresses``, else the one that ``turn`` selects."""
    if address:
        for candidate in addresses:
            if format_address(*candidate) == address:
                return candidate
    return addresses[turn % len(addresses)]

"""A DNS client for probes, without cache or retries: UDP, then TCP if the response is truncated (shell).

If no name server is configured, the system resolver is used, through :mod:`fivenines_core.io.names`.
"""

import asyncio
import random
import socket
from collections.abc import Mapping

from canary.client import dns_wire
from canary.client.classify import rcode_reason
from canary.client.own_network import has_ipv6, has_network, has_route
from canary.client.trace import AttemptFailed
from canary.config import EndpointConfig
from canary.config.connection import IpChoice
from canary.config.names import host_and_port, is_address
from fivenines_core.io.names import NameServersSilent, addresses_to_probe
from fivenines_core.wire.own_faults import NO_NAME_SERVER

TRUNCATED = 0x02
"""The TC bit in the third byte of a message."""

IPV6_WAIT_SECONDS = 0.05
"""Extra wait for IPv6 addresses after IPv4 ones, as some servers never answer AAAA queries (RFC 8305, section 3)."""

type Addresses = tuple[tuple[str, int], ...]
"""Sorted pairs of IP address and port."""


class Resolver(asyncio.DatagramProtocol):
    """Sends one host's queries to one name server over one socket, and matches responses by id and question.

    ``domains`` maps domains to other servers that handle their names.
    """

    def __init__(self, server: str | None, domains: Mapping[str, str] | None = None) -> None:
        host, _, port = (server or "").rpartition(":")
        self._server = (host.strip("[]"), int(port)) if server else None
        self.server = server
        """The name server as ``IP:port``, or None for the system resolver."""
        self._transport: asyncio.DatagramTransport | None = None
        self._ipv6, self._ipv6_until = False, 0.0
        self._opening = asyncio.Lock()
        self._waiting: dict[int, tuple[bytes, asyncio.Future[bytes]]] = {}
        """Each pending query and the future for its response, by the query's id."""
        self._domains = {f".{_normalize_name(domain)}": Resolver(other) for domain, other in (domains or {}).items()}

    def for_name(self, name: str) -> Resolver:
        """Return the resolver of the most specific domain that contains ``name``, or this one."""
        within = [domain for domain in self._domains if f".{_normalize_name(name)}".endswith(domain)]
        return self._domains[max(within, key=len)] if within else self

    async def resolve(self, endpoint: EndpointConfig, ip: IpChoice | None = None) -> Addresses:
        """Return the endpoint's current addresses and ports. Raises :class:`AttemptFailed` or OSError."""
        if endpoint.addresses:
            return tuple(host_and_port(address, endpoint.port) for address in endpoint.addresses)
        if is_address(endpoint.host):
            return ((endpoint.host, endpoint.port),)
        if endpoint.port:
            return tuple((address, endpoint.port) for address in await self.addresses(endpoint.host, ip))
        # Port 0 means that SRV records name the servers and their ports.
        return await self.for_name(endpoint.host)._service_addresses(endpoint)

    async def addresses(self, name: str, ip: IpChoice | None = None) -> tuple[str, ...]:
        """Return the sorted IP addresses of a name. Raises :class:`AttemptFailed` or OSError."""
        resolver = self.for_name(name)
        if ip is None:
            return await resolver._usable_addresses(name)
        version = 4 if ip in (4, "prefer-4") else 6
        # 4 and 6 allow only that version, whereas "prefer-4" and "prefer-6" may fall back on the other.
        is_strict = ip in (4, 6)
        if is_strict:
            addresses = await resolver._addresses_of_version(name, version)
        else:
            addresses = await resolver._preferred_addresses(name, version)
        if not addresses:
            missing = f"IPv{version} addresses" if is_strict else "addresses"
            raise AttemptFailed("dns_empty", f"no {missing} for {name}")
        return addresses

    async def _service_addresses(self, endpoint: EndpointConfig) -> Addresses:
        """Return the addresses of the SRV targets with the best priority. The others are backups (RFC 2782)."""
        service = "_https" if endpoint.tls else "_http"
        answer = await self._query(f"{service}._tcp.{endpoint.host}", "SRV")
        if not answer.services:
            raise AttemptFailed("dns_empty", "no SRV records")
        addresses_by_name = {
            name: await self._usable_addresses(name) for name in sorted({name for name, _ in answer.services})
        }
        return tuple(sorted((address, port) for name, port in answer.services for address in addresses_by_name[name]))

    async def _preferred_addresses(self, name: str, version: int) -> tuple[str, ...]:
        """Return the addresses of this IP version if there is a route to them (RFC 6724, rule 1), else the others."""
        preferred = await self._addresses_of_version(name, version)
        if any(map(has_route, preferred)):
            return preferred
        return await self._addresses_of_version(name, 6 if version == 4 else 4) or preferred

    async def _addresses_of_version(self, name: str, version: int) -> tuple[str, ...]:
        if self._server is not None:
            return (await self._query(name, "A" if version == 4 else "AAAA")).addresses
        return tuple(sorted({address for address in await _look_up(name, 0) if (":" in address) == (version == 6)}))

    def _has_ipv6(self) -> bool:
        """Return True if the machine has IPv6, reading the kernel's routes at most once a second."""
        now = asyncio.get_running_loop().time()
        if now >= self._ipv6_until:
            self._ipv6, self._ipv6_until = has_ipv6(), now + 1.0
        return self._ipv6

    async def _usable_addresses(self, name: str) -> tuple[str, ...]:
        """Return the name's IPv4 addresses, and its IPv6 ones if this machine has IPv6 or there are no others."""
        if self._server is None:
            return await machine_addresses(name)
        ipv6 = asyncio.ensure_future(self._optional_ipv6_addresses(name)) if self._has_ipv6() else None
        try:
            addresses = (await self._query(name, "A")).addresses
            if ipv6 is not None and addresses:
                done, _ = await asyncio.wait({ipv6}, timeout=IPV6_WAIT_SECONDS)
                if done:
                    addresses += ipv6.result()
        finally:
            if ipv6 is not None:
                ipv6.cancel()
        addresses = addresses or (await self._query(name, "AAAA")).addresses
        if not addresses:
            raise AttemptFailed("dns_empty", f"no addresses for {name}")
        return addresses

    async def _optional_ipv6_addresses(self, name: str) -> tuple[str, ...]:
        """Return the name's IPv6 addresses, or none if the query fails."""
        try:
            return (await self._query(name, "AAAA")).addresses
        except AttemptFailed, OSError:
            return ()

    async def _query(self, name: str, kind: str) -> dns_wire.DnsResponse:
        answer = dns_wire.parse(await self.exchange(name, kind))
        if answer is None:
            raise AttemptFailed("dns_malformed")
        reason = rcode_reason(answer.rcode)
        if reason is not None:
            raise AttemptFailed(reason, f"rcode {answer.rcode} for {name} {kind}")
        return answer

    async def exchange(self, name: str, kind: str) -> bytes:
        """Return the raw response to any query, using TCP if truncated. Raises :class:`AttemptFailed` or OSError."""
        wire = await self._exchange(name, kind)
        return await self._exchange_tcp(name, kind) if wire[2] & TRUNCATED else wire

    async def _exchange(self, name: str, kind: str) -> bytes:
        loop = asyncio.get_running_loop()
        transport = self._transport or await self._open(loop)
        number = random.randrange(65536)
        while number in self._waiting:
            number = random.randrange(65536)
        query = dns_wire.build_query(name, kind, number)
        future: asyncio.Future[bytes] = loop.create_future()
        self._waiting[number] = (query, future)
        try:
            transport.sendto(query)
            return await future
        finally:
            del self._waiting[number]

    async def _exchange_tcp(self, name: str, kind: str) -> bytes:
        query = dns_wire.build_query(name, kind, random.randrange(65536))
        reader, writer = await asyncio.open_connection(*self._address())
        try:
            return await exchange_over_stream(query, reader, writer)
        finally:
            writer.close()

    def _address(self) -> tuple[str, int]:
        if self._server is None:
            raise AttemptFailed("dns_unreachable", "SRV records need a resolver in the configuration")
        return self._server

    async def _open(self, loop: asyncio.AbstractEventLoop) -> asyncio.DatagramTransport:
        """Open the socket only once, because closing a second one would fail the queries pending on the first."""
        async with self._opening:
            if self._transport is None:
                self._transport, _ = await loop.create_datagram_endpoint(lambda: self, remote_addr=self._address())
            return self._transport

    def close(self) -> None:
        """Close the sockets."""
        for other in self._domains.values():
            other.close()
        if self._transport is not None:
            self._transport.close()
            self._transport = None

    # asyncio.DatagramProtocol

    def datagram_received(self, data: bytes, addr: tuple[str | object, int]) -> None:  # noqa: ARG002 - asyncio's
        """Complete the query that this datagram responds to; ignore it if there is none."""
        waiting = self._waiting.get(int.from_bytes(data[:2], "big"))
        if waiting is None:
            return
        query, future = waiting
        if not future.done() and dns_wire.is_response_to(data, query):
            future.set_result(data)

    def error_received(self, exc: Exception) -> None:
        """Fail all pending queries, e.g. after an ICMP error from the name server's host."""
        for _, future in self._waiting.values():
            if not future.done():
                future.set_exception(exc)

    def connection_lost(self, exc: Exception | None) -> None:
        """Fail all pending queries. The next query opens a new socket."""
        self._transport = None
        self.error_received(exc or ConnectionAbortedError("closed"))


_GAI_REASONS = {socket.EAI_NONAME: "dns_nxdomain", socket.EAI_NODATA: "dns_empty", socket.EAI_AGAIN: "dns_servfail"}


async def exchange_over_stream(query: bytes, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> bytes:
    """Send a query over TCP or TLS, where each message follows its length in two bytes, and return the response."""
    writer.write(len(query).to_bytes(2) + query)
    try:
        wire = await reader.readexactly(int.from_bytes(await reader.readexactly(2)))
    except asyncio.IncompleteReadError as error:
        raise AttemptFailed("dns_malformed", "the response over TCP ended early") from error
    if not dns_wire.is_response_to(wire, query):
        raise AttemptFailed("dns_malformed", "the response over TCP is to another query")
    return wire


async def machine_addresses(name: str) -> tuple[str, ...]:
    """Resolve ``name`` with the system resolver, including its hosts file and cache.

    As with a name server, IPv6 addresses are included only if the machine has IPv6 or there are no others.
    """
    addresses = await _look_up(name, socket.AI_ADDRCONFIG)
    ipv4 = {address for address in addresses if ":" not in address}
    ipv6 = {address for address in addresses if ":" in address}
    if not ipv4:
        return tuple(sorted(ipv6))
    ipv6.discard("::1")  # a service on localhost may listen only on 127.0.0.1, which is not a failure
    return tuple(sorted(ipv4 | ipv6 if ipv6 and has_ipv6() else ipv4))


async def _look_up(name: str, flags: int) -> list[str]:
    try:
        return await addresses_to_probe(name, flags)
    except socket.gaierror as error:
        if not has_network():
            raise AttemptFailed("no_network", str(error)) from error
        if isinstance(error, NameServersSilent):
            raise AttemptFailed(NO_NAME_SERVER, f"no address of {name} is known") from error
        raise AttemptFailed(_GAI_REASONS.get(error.errno or 0, "dns_servfail"), str(error)) from error
    except UnicodeError as error:
        raise AttemptFailed("dns_nxdomain", f"{name} cannot be a name: {error}") from error


def _normalize_name(name: str) -> str:
    return name.strip(".").lower()

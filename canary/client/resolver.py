"""Asks a name server, once, over UDP and (when the answer is cut) TCP; nothing is cached (shell)."""

import asyncio
import ipaddress
import random
import socket
from collections.abc import Mapping
from concurrent.futures import Future
from functools import lru_cache
from threading import Thread

from canary.client import dns_wire
from canary.client.classify import rcode_reason
from canary.client.own_network import has_ipv6, has_network
from canary.client.trace import AttemptFailed
from canary.config import EndpointConfig

TRUNCATED = 0x02
"""The TC bit in the third byte of a message."""

LATER_SECONDS = 0.05
"""So much longer than for the IPv4 addresses is waited for the IPv6 ones: some name servers never answer that question (RFC 8305, section 3)."""

Places = tuple[tuple[str, int], ...]
"""IP addresses and ports, sorted."""


class Resolver(asyncio.DatagramProtocol):
    """One host's questions to one name server, over one socket; answers find their question by id and content.

    ``domains``: other servers, for the names in some domains.
    """

    def __init__(self, server: str | None, domains: Mapping[str, str] | None = None) -> None:
        host, _, port = (server or "").rpartition(":")
        self._server = (host.strip("[]"), int(port)) if server else None
        self.server = server
        """``IP:port``, None: the machine's own way."""
        self._transport: asyncio.DatagramTransport | None = None
        self._ipv6, self._ipv6_until = False, 0.0
        self._opening = asyncio.Lock()
        self._waiting: dict[int, tuple[bytes, asyncio.Future[bytes]]] = {}
        self._domains = {f".{_plain(domain)}": Resolver(other) for domain, other in (domains or {}).items()}

    def of(self, name: str) -> "Resolver":
        """Who is asked for ``name``: the server of the smallest domain that it is in, otherwise this one."""
        within = [domain for domain in self._domains if f".{_plain(name)}".endswith(domain)]
        return self._domains[max(within, key=len)] if within else self

    async def places(self, endpoint: EndpointConfig) -> Places:
        """Where the endpoint is served now; raises :class:`AttemptFailed` or OSError."""
        return await self.of(endpoint.host)._places(endpoint)

    async def _places(self, endpoint: EndpointConfig) -> Places:
        if endpoint.addresses:
            return tuple((address, endpoint.port) for address in endpoint.addresses)
        if is_address(endpoint.host):
            return ((endpoint.host, endpoint.port),)
        if endpoint.port:
            return tuple((address, endpoint.port) for address in await self._addresses(endpoint.host))
        service = "_https" if endpoint.tls else "_http"
        answer = await self._ask(f"{service}._tcp.{endpoint.host}", "SRV")
        if not answer.services:
            raise AttemptFailed("dns_empty", "no SRV records")
        found = {name: await self._addresses(name) for name in sorted({name for name, _ in answer.services})}
        return tuple(sorted((address, port) for name, port in answer.services for address in found[name]))

    def _has_ipv6(self) -> bool:
        """The kernel's routes are read once a second, not for each probe."""
        now = asyncio.get_running_loop().time()
        if now >= self._ipv6_until:
            self._ipv6, self._ipv6_until = has_ipv6(), now + 1.0
        return self._ipv6

    async def _addresses(self, name: str) -> tuple[str, ...]:
        if self._server is None:
            return await machine_addresses(name)
        ipv6 = asyncio.ensure_future(self._more(name)) if self._has_ipv6() else None
        try:
            found = (await self._ask(name, "A")).addresses
            if ipv6 is not None and found and (await asyncio.wait({ipv6}, timeout=LATER_SECONDS))[0]:
                found += ipv6.result()
        finally:
            if ipv6 is not None:
                ipv6.cancel()
        found = found or (await self._ask(name, "AAAA")).addresses
        if not found:
            raise AttemptFailed("dns_empty", f"no addresses for {name}")
        return found

    async def _more(self, name: str) -> tuple[str, ...]:
        """The IPv6 addresses beside others; a name server that knows no answer to this has none."""
        try:
            return (await self._ask(name, "AAAA")).addresses
        except (AttemptFailed, OSError):
            return ()

    async def _ask(self, name: str, kind: str) -> dns_wire.Answer:
        answer = dns_wire.parse(await self._exchange(name, kind))
        if answer is not None and answer.truncated:
            answer = dns_wire.parse(await self._exchange_tcp(name, kind))
        if answer is None:
            raise AttemptFailed("dns_malformed")
        reason = rcode_reason(answer.rcode)
        if reason is not None:
            raise AttemptFailed(reason, f"rcode {answer.rcode} for {name} {kind}")
        return answer

    async def exchange(self, name: str, kind: str) -> bytes:
        """The whole answer to any question, over TCP when it is cut over UDP; raises :class:`AttemptFailed` or OSError."""
        wire = await self._exchange(name, kind)
        return await self._exchange_tcp(name, kind) if wire[2] & TRUNCATED else wire

    async def _exchange(self, name: str, kind: str) -> bytes:
        loop = asyncio.get_running_loop()
        transport = self._transport or await self._open(loop)
        number = random.randrange(65536)
        while number in self._waiting:
            number = random.randrange(65536)
        asked = dns_wire.question(name, kind, number)
        future: asyncio.Future[bytes] = loop.create_future()
        self._waiting[number] = (asked, future)
        try:
            transport.sendto(asked)
            return await future
        finally:
            del self._waiting[number]

    async def _exchange_tcp(self, name: str, kind: str) -> bytes:
        asked = dns_wire.question(name, kind, random.randrange(65536))
        reader, writer = await asyncio.open_connection(*self._address())
        try:
            writer.write(len(asked).to_bytes(2, "big") + asked)
            wire = await reader.readexactly(int.from_bytes(await reader.readexactly(2), "big"))
        except asyncio.IncompleteReadError as error:
            raise AttemptFailed("dns_malformed", "TCP answer ended early") from error
        finally:
            writer.close()
        if not dns_wire.answers(wire, asked):
            raise AttemptFailed("dns_malformed", "TCP answer to another question")
        return wire

    def _address(self) -> tuple[str, int]:
        if self._server is None:
            raise AttemptFailed("dns_unreachable", "SRV records need a resolver in the configuration")
        return self._server

    async def _open(self, loop: asyncio.AbstractEventLoop) -> asyncio.DatagramTransport:
        """One socket, whoever asks first: closing a second one would end the questions under way on the first."""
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
        """An answer; what answers no question of ours is ignored."""
        waiting = self._waiting.get(int.from_bytes(data[:2], "big"))
        if waiting is not None and not waiting[1].done() and dns_wire.answers(data, waiting[0]):
            waiting[1].set_result(data)

    def error_received(self, exc: Exception) -> None:
        """The name server's host refused (ICMP): every question under way has its answer."""
        for _, future in self._waiting.values():
            if not future.done():
                future.set_exception(exc)

    def connection_lost(self, exc: Exception | None) -> None:
        """The socket is gone; the next question opens another."""
        self._transport = None
        self.error_received(exc or ConnectionAbortedError("closed"))


@lru_cache(maxsize=256)
def is_address(host: str) -> bool:
    """Whether ``host`` is an IP address rather than a name."""
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


_GAI_REASONS = {socket.EAI_NONAME: "dns_nxdomain", socket.EAI_AGAIN: "dns_servfail"}


async def machine_addresses(name: str) -> tuple[str, ...]:
    """The machine's own resolver, hosts file and cache included. As from a name server, IPv6 where the machine has it or there is nothing else."""
    try:
        found = await _look_up(name)
    except socket.gaierror as error:
        if not has_network():
            raise AttemptFailed("no_network", str(error)) from error
        raise AttemptFailed(_GAI_REASONS.get(error.errno or 0, "dns_servfail"), str(error)) from error
    except UnicodeError as error:
        raise AttemptFailed("dns_nxdomain", f"{name} cannot be a name: {error}") from error
    ipv4, ipv6 = {one for one in found if ":" not in one}, {one for one in found if ":" in one}
    # A service at localhost may listen on 127.0.0.1 alone, and nobody minds.
    both = bool(ipv4 and ipv6 - {"::1"}) and has_ipv6()
    return tuple(sorted(ipv4 | (ipv6 - {"::1"} if both else set()) or ipv6))


async def _look_up(name: str) -> list[str]:
    """In a thread of its own: names whose lookup hangs would soon have all threads of a pool, and hold up every other name."""
    found: Future[list[str]] = Future()
    found.set_running_or_notify_cancel()

    def look() -> None:
        try:
            # Only the versions of IP that this machine has.
            entries = socket.getaddrinfo(name, None, type=socket.SOCK_STREAM, flags=socket.AI_ADDRCONFIG)
            found.set_result([str(entry[4][0]) for entry in entries])
        except Exception as error:  # noqa: BLE001  # raised where it is waited for
            found.set_exception(error)

    Thread(target=look, name=f"look up {name}", daemon=True).start()
    return await asyncio.wrap_future(found)


def _plain(name: str) -> str:
    return name.strip(".").lower()

"""The region's DNS server, on UDP and TCP (shell). What it says is decided in :mod:`cluster.dns.answers`."""

import asyncio
import contextlib
import logging
import struct
from functools import lru_cache
from itertools import count
from typing import cast

import dns.exception
import dns.flags
import dns.message
import dns.rcode
from prometheus_client import CollectorRegistry, Counter, Gauge

from cluster.config import ClusterConfig
from cluster.config.loopback import load_topology
from cluster.config.topology import Address, Topology
from cluster.contract.build import build_version
from cluster.dns.admin import DnsAdmin
from cluster.dns.answers import answer, directory
from cluster.zone.http import listening

logger = logging.getLogger("cluster")

_PLAIN_UDP_BYTES = 512
_MAX_UDP_BYTES = 4096
_MAX_TCP_QUERY_BYTES = 4096
_TCP_CONNECTIONS = 64
_TCP_IDLE_SECONDS = 5.0
_ANSWERS_KEPT = 1024


class Responder:
    """Answers encoded queries, with the faults and withdrawn routers that are set in ``admin``, and counts them."""

    def __init__(self, topology: Topology, domain: str) -> None:
        registry = CollectorRegistry()
        routers = frozenset(router.name for router in topology.routers)
        self.admin = DnsAdmin(frozenset(topology.endpoint_hosts), routers, registry)
        self._names = directory(topology, domain)
        Gauge("store_build_info", "Always 1", ("version",), registry=registry).labels(build_version()).set(1)
        self._turns = count()
        self._known_answer = lru_cache(_ANSWERS_KEPT)(self._answer)
        """Canaries ask the same few questions all the time, and making an answer takes a millisecond."""
        self._answered = Counter("store_dns_answers", "DNS queries answered", ("rcode",), registry=registry)
        self._refused = Counter(
            "store_dns_refused", "Packets that were not DNS queries", ("reason",), registry=registry
        )

    def refused(self, reason: str) -> None:
        """Count a packet or connection that gets no answer."""
        self._refused.labels(reason).inc()

    def respond(self, wire: bytes, *, tcp: bool) -> bytes | None:
        """Return the encoded response, or None if ``wire`` is not a query and is dropped."""
        admin = self.admin
        serving = (admin.routers - admin.withdrawn) or admin.routers
        # ``turn`` rotates the addresses for round robin. It is part of the cache's key, so it must wrap around.
        turn = next(self._turns) % len(serving)
        query_id, query = wire[:2], wire[2:]
        try:
            known = self._known_answer(query, tuple(admin.answers().items()), admin.withdrawn, turn, tcp=tcp)
        except dns.exception.DNSException, ValueError, IndexError, struct.error:
            self.refused("malformed")
            return None
        if known is None:
            self.refused("not_a_query")
            return None
        rcode, response = known
        self._answered.labels(rcode).inc()
        return query_id + response

    def _answer(
        self, asked: bytes, faults: tuple[tuple[str, str], ...], withdrawn: frozenset[str], turn: int, *, tcp: bool
    ) -> tuple[str, bytes] | None:
        """Return the response's code and bytes. For caching, both messages lack their two-byte id (RFC 1035 §4.1.1)."""
        query = dns.message.from_wire(bytes(2) + asked, ignore_trailing=False)
        if query.flags & dns.flags.QR:  # the message is itself a response
            return None
        response = answer(query, self._names, dict(faults), turn, withdrawn)
        return dns.rcode.to_text(response.rcode()), self._encoded(query, response, tcp=tcp)[2:]

    def _encoded(self, query: dns.message.Message, response: dns.message.Message, *, tcp: bool) -> bytes:
        """Encode the response. If it is too big for UDP, drop the additional records, or else make the client use TCP."""
        if tcp:
            return response.to_wire(max_size=65535, want_shuffle=False)
        # A client that uses EDNS states the largest UDP payload that it accepts. Without EDNS, ``edns`` is -1.
        room = min(max(query.payload, _PLAIN_UDP_BYTES), _MAX_UDP_BYTES) if query.edns >= 0 else _PLAIN_UDP_BYTES
        try:
            return response.to_wire(max_size=room, want_shuffle=False)
        except dns.exception.TooBig:
            response.additional.clear()
        with contextlib.suppress(dns.exception.TooBig):
            return response.to_wire(max_size=room, want_shuffle=False)
        response.answer.clear()
        response.authority.clear()
        response.flags |= dns.flags.TC  # "truncated": the client should retry over TCP
        return response.to_wire(max_size=room, want_shuffle=False)


class _Udp(asyncio.DatagramProtocol):
    def __init__(self, responder: Responder) -> None:
        self._responder = responder
        self._transport: asyncio.DatagramTransport | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.DatagramTransport", transport)

    def datagram_received(self, data: bytes, addr: tuple[str, int]) -> None:
        response = self._responder.respond(data, tcp=False)
        if response is not None and self._transport is not None:
            self._transport.sendto(response, addr)


class _Tcp:
    """Serves up to ``_TCP_CONNECTIONS`` connections at once, and closes any further ones."""

    def __init__(self, responder: Responder) -> None:
        self._responder = responder
        self._open = 0

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serve one connection: a sequence of queries, each prefixed with its length."""
        if self._open >= _TCP_CONNECTIONS:
            self._responder.refused("too_many_connections")
            writer.close()
            return
        self._open += 1
        try:
            async with asyncio.timeout(None) as idle_timeout:
                while True:
                    idle_timeout.reschedule(asyncio.get_running_loop().time() + _TCP_IDLE_SECONDS)
                    if not await self._serve_query(reader, writer):
                        return
        except TimeoutError, ConnectionError, asyncio.IncompleteReadError:
            return
        finally:
            self._open -= 1
            writer.close()

    async def _serve_query(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> bool:
        """Answer one query, and return whether to keep the connection open."""
        (length,) = struct.unpack("!H", await reader.readexactly(2))
        if length > _MAX_TCP_QUERY_BYTES:
            self._responder.refused("too_large")
            return False
        response = self._responder.respond(await reader.readexactly(length), tcp=True)
        if response is None:
            return False
        writer.write(struct.pack("!H", len(response)) + response)
        await writer.drain()
        return True


async def run(config: ClusterConfig, ready: asyncio.Event | None = None) -> None:
    """Serve the region's names until cancelled; ``ready`` is set when UDP, TCP and the admin API listen. Raises OSError."""
    await serve(config, load_topology(config), ready)


async def serve(config: ClusterConfig, topology: Topology, ready: asyncio.Event | None = None) -> None:
    """Serve the names of ``topology`` until cancelled."""
    responder = Responder(topology, config.domain)
    token = config.admin_token_file.read_text(encoding="utf-8-sig").strip() if config.admin_token_file else None
    async with contextlib.AsyncExitStack() as stack:
        await _listen(stack, responder, topology.dns)
        await stack.enter_async_context(listening(responder.admin.app(token), topology.dns_admin))
        responder.admin.ready = True
        logger.info("dns address=%s names=%d", topology.dns, len(topology.endpoint_hosts))
        if ready is not None:
            ready.set()
        await asyncio.Event().wait()


async def _listen(stack: contextlib.AsyncExitStack, responder: Responder, address: Address) -> None:
    loop = asyncio.get_running_loop()
    transport, _ = await loop.create_datagram_endpoint(lambda: _Udp(responder), local_addr=(address.host, address.port))
    stack.callback(transport.close)
    server = await asyncio.start_server(_Tcp(responder).serve, address.host, address.port, limit=_MAX_TCP_QUERY_BYTES)
    stack.callback(server.close)

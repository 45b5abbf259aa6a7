"""Local targets, and helpers that run a check against them."""

import asyncio
import contextlib
import ssl
from collections.abc import AsyncIterator, Mapping
from time import monotonic
from typing import Any

from pydantic import TypeAdapter

from canary.client.faults import Fault, Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.resolver import Resolver
from canary.client.trace import Trace
from canary.config import CanaryConfig
from canary.kinds.registry import AnyCheck
from canary.kinds.runner import CheckRunner
from canary.schedule.plan import Host
from fivenines_core.wire.categories import Outcome, Phase
from tests.canary.world import FakeDns, read_request

ADAPTER: TypeAdapter[AnyCheck] = TypeAdapter(AnyCheck)
HOST = Host("az1-canary-1", "az1", 0)


def check(**values: Any) -> AnyCheck:
    return ADAPTER.validate_python({"name": "it"} | values)


async def run(
    wanted: AnyCheck, dns: FakeDns | None = None, seconds: float = 10.0, faults: Mapping[str, Fault] | None = None
) -> tuple[str, Phase | None, Trace]:
    """Reason, phase and trace of one attempt."""
    network = Network(Party(HOST.name, HOST.zone, "canary"), faults or {}, PathMap(CanaryConfig()))
    resolver = Resolver(f"127.0.0.1:{dns.port}" if dns else None)
    runner = CheckRunner((wanted,), HOST, network, resolver)
    try:
        trace, verdict = await runner.run(wanted, 0, monotonic() + seconds)
    finally:
        runner.close()
        resolver.close()
    assert (verdict.outcome is Outcome.SUCCESS) == (not verdict.reason)
    return verdict.reason, verdict.phase, trace


class Site:
    """An HTTP server that answers everything with one status, headers and body."""

    def __init__(self) -> None:
        self.status, self.headers, self.body = (
            200,
            {"X-State": "all well"},
            b'{"db": {"nodes": [{"up": true}], "n": 1}}',
        )
        self.requests: list[tuple[str, dict[str, str], bytes]] = []
        self.connections = 0
        self.port = 0

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """One connection."""
        self.connections += 1
        with contextlib.closing(writer), contextlib.suppress(asyncio.IncompleteReadError, OSError):
            while True:
                self.requests.append(await read_request(reader))
                lines = "".join(f"{name}: {value}\r\n" for name, value in self.headers.items())
                head = f"HTTP/1.1 {self.status} X\r\n{lines}Content-Length: {len(self.body)}\r\n\r\n"
                writer.write(head.encode() + self.body)
                await writer.drain()


@contextlib.asynccontextmanager
async def site(tls: ssl.SSLContext | None = None) -> AsyncIterator[Site]:
    served = Site()
    server = await asyncio.start_server(served.serve, "127.0.0.1", 0, ssl=tls)
    served.port = server.sockets[0].getsockname()[1]
    try:
        yield served
    finally:
        server.close()


@contextlib.asynccontextmanager
async def tcp_server(
    greeting: bytes = b"", answer: bytes = b"", hold: bool = False
) -> AsyncIterator[tuple[int, list[bytes]]]:
    """Run a TCP server that greets, replies to what it receives, and hangs up unless it is to ``hold``."""
    received: list[bytes] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError):
            writer.write(greeting)
            if answer:
                received.append(await reader.read(1000))
                writer.write(answer)
            if hold:
                await reader.read()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    try:
        yield server.sockets[0].getsockname()[1], received
    finally:
        server.close()

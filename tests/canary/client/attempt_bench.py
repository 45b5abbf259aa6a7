"""Servers and a client for tests of single attempts."""

import contextlib
import ssl
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from canary.client.attempt import AttemptRequest, HttpClient
from canary.client.faults import Fault, Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.pool import ConnectionPool
from canary.client.resolver import Resolver
from canary.client.tls import tls_context
from canary.client.trace import Trace
from canary.config import EndpointConfig
from canary.dynamodb import requests
from canary.dynamodb.signature import Signer
from fivenines_core.wire.categories import Connection, Phase
from tests.canary.world import HOST, FakeDns, FakeStore, config, dns_server, store_server

ME = Party("az1-canary-1", "az1", "canary")


class Bench:
    """An HTTP client and the servers that it probes."""

    def __init__(self, dns: FakeDns, store: FakeStore, authority: Path | None) -> None:
        self.dns = dns
        self.store = store
        self.faults: dict[str, Fault] = {}
        settings = config(dns, store, (), {})
        self.endpoint = EndpointConfig(name="standard", host=HOST, port=store.port, tls=authority is not None)
        self.resolver = Resolver(settings.resolver)
        self.pool = ConnectionPool()
        network = Network(ME, self.faults, PathMap(settings), 7)
        tls = tls_context(str(authority)) if authority else None
        self.client = HttpClient(self.resolver, network, self.pool, tls)

    def request(self, connection: Connection = Connection.FRESH, turn: int = 0, seconds: float = 2.0) -> AttemptRequest:
        """A strong read."""
        question = requests.get("canary", ("canary-1", "sk"), strong=True)
        signer = Signer("k", "s", "local")
        build = lambda host: requests.request(question, host, signer, time.time(), call_id="mine")  # noqa: E731
        return AttemptRequest(self.endpoint, connection, turn, build, time.monotonic() + seconds, "mine")

    async def ask(self, connection: Connection = Connection.FRESH, turn: int = 0, seconds: float = 2.0) -> Trace:
        """One attempt at it."""
        return await self.client.attempt(self.request(connection, turn, seconds))

    async def reason(self, **how: Any) -> tuple[str, Phase | None]:
        """Why an attempt failed."""
        verdict = (await self.ask(**how)).verdict
        assert verdict is not None
        return verdict.reason, verdict.phase


@contextlib.asynccontextmanager
async def bench(tls: tuple[ssl.SSLContext, Path] | None = None, trust: Path | None = None) -> AsyncIterator[Bench]:
    async with dns_server() as dns, store_server(tls[0] if tls else None) as store:
        made = Bench(dns, store, trust or (tls[1] if tls else None))
        try:
            yield made
        finally:
            made.pool.close()
            made.resolver.close()

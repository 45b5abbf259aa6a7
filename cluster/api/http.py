"""A router's listening sockets: plain HTTP on one address per endpoint, HTTPS for all of them on one (shell).

An *endpoint* is one of the host names under which clients reach the store.
"""

import asyncio
import functools
import ssl
from collections.abc import Callable
from typing import Protocol

from prometheus_client import CollectorRegistry

from cluster.api.connection import Connections, Limits
from cluster.api.front import Front
from cluster.api.handshakes import BACKLOG, Handshakes
from cluster.api.injection import FrontFaults, NoFaults
from cluster.api.metrics import RouterMetrics
from cluster.config import ClusterConfig
from cluster.config.topology import Address, Router, Topology
from cluster.contract.build import build_version
from cluster.contract.store import Store

_SHUTDOWN_SECONDS = 2.0
"""How long requests in progress get to finish when the router stops."""


class Listener(Protocol):
    """An address that takes connections."""

    def close(self) -> None:
        """Stop accepting connections."""
        ...


type ListenTls = Callable[[Callable[[], asyncio.Protocol], Address, ssl.SSLContext, Callable[[str], None]], Listener]
"""The signature of :class:`Handshakes`. That class needs real sockets, so a simulation passes a substitute."""


def read_secrets(config: ClusterConfig) -> dict[str, str]:
    """Return the secret keys by access key id; raise OSError if a file cannot be read."""
    return {
        credential.access_key_id: credential.secret_access_key_file.read_text(encoding="utf-8-sig").strip()
        for credential in config.credentials
    }


async def serve_router(
    router: Router,
    store: Store,
    config: ClusterConfig,
    topology: Topology,
    *,
    faults: FrontFaults | None = None,
    tls: ssl.SSLContext | None = None,
    registry: CollectorRegistry | None = None,
    ready: asyncio.Event | None = None,
    limits: Limits | None = None,
    listen_tls: ListenTls = Handshakes,
) -> None:
    """Serve ``router`` until cancelled; without ``tls`` there is no HTTPS. ``ready`` is set when all addresses listen.

    Raises OSError when an address cannot be bound or a secret cannot be read.
    """
    front = Front(
        router=router.name,
        store=store,
        config=config,
        hosts=topology.endpoint_hosts,
        secrets=read_secrets(config),
        faults=faults or NoFaults(),
        metrics=RouterMetrics(registry or CollectorRegistry(), version=build_version()),
    )
    connections = Connections(front, limits or Limits())
    front.metrics.connections.set_function(lambda: len(connections.open))
    servers: list[Listener] = []
    try:
        for endpoint, address in router.http.items():
            accept = functools.partial(connections.accept, endpoint)
            servers.append(await connections.loop.create_server(accept, address.host, address.port, backlog=BACKLOG))
        if tls is not None:
            # The Host header selects each request's endpoint. The first endpoint is the default for unknown hosts.
            accept = functools.partial(connections.accept, next(iter(router.http)))
            servers.append(listen_tls(accept, router.https, tls, front.metrics.refused))
        if ready is not None:
            ready.set()
        await connections.sweep()  # times out overdue connections until cancelled
    finally:
        for server in servers:
            server.close()
        await connections.close(_SHUTDOWN_SECONDS)

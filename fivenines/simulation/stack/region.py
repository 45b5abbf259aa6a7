"""The simulated region as customers meet it: routers that listen, names, certificates, metrics pages (shell)."""

import asyncio
import dataclasses
import ssl
from contextlib import AbstractAsyncContextManager
from functools import partial
from typing import Any, cast

from prometheus_client import CollectorRegistry, Gauge, Metric, generate_latest
from prometheus_client.registry import Collector

from cluster.api.http import serve_router
from cluster.config import ClusterConfig
from cluster.config.topology import Address, Router, Topology
from cluster.dns.server import Responder
from cluster.faults.fault import Fault, FaultKind
from cluster.faults.injection import FaultSet
from cluster.node.node import StorageNode
from cluster.process import Ports
from cluster.routing.router import RouterBack
from collector.scrape.exposition import NODE_FAMILY
from fivenines.simulation.stack.pages import served
from fivenines.simulation.store.network import Network
from fivenines.simulation.store.networked_loop import NetworkedLoop
from fivenines.simulation.store.sockets import Certificates
from fivenines.simulation.store.stage import Stage
from fivenines.simulation.store.world import Size, World
from fivenines_core.wire.series import DURABILITY_GAUGES

PAUSED_LOOK_SECONDS = 0.1
_DOWN = frozenset({FaultKind.CRASH, FaultKind.POWER_OFF, FaultKind.RESTART})


STARTED = "process_start_time_seconds"
READ = ("store_requests", NODE_FAMILY, "store_build_info", STARTED, *DURABILITY_GAUGES)
"""Families of the servers' metrics that the collector reads; writing the others out would cost more than all probes."""


class WhatIsRead(CollectorRegistry):
    """A router's registry that shows only those, and a start time of its own: all routers live in one process here."""

    def __init__(self, started: float) -> None:
        super().__init__()
        self.whole = CollectorRegistry()
        Gauge(STARTED, "UTC epoch seconds", registry=self).set(started)

    def register(self, collector: Collector) -> None:
        """Leave out what nobody reads."""
        self.whole.register(collector)
        if any(metric.name in READ for metric in getattr(collector, "describe", list)()):
            super().register(collector)


class _Certificates:
    """See :class:`fivenines.simulation.store.sockets.Certificates`: chosen by name and faults, as ``cluster.api.certificates`` does."""

    def __init__(self, topology: Topology, faults: FaultSet) -> None:
        self._by_host = {host: endpoint for endpoint, host in topology.endpoint_hosts.items()}
        self._first, self._faults = next(iter(topology.endpoint_hosts)), faults

    def shown(self, server_name: str) -> tuple[str, str | None]:
        """The endpoint, and what is wrong with its certificate."""
        endpoint = self._by_host.get(server_name.lower(), self._first)
        return endpoint, self._faults.tls_problem(endpoint)


class Region(World):
    """The store, and everything that listens."""

    def __init__(self, seed: int, stage: Stage, config: ClusterConfig, between: Network | None = None) -> None:
        super().__init__(seed, Size(archived=True), stage, config, between)
        loop = asyncio.get_running_loop()
        assert isinstance(loop, NetworkedLoop)
        self._registries: dict[str, CollectorRegistry] = {}
        self.sockets = loop.sockets
        self.sockets.note = self.note
        self.names = Responder(self.topology, config.domain)
        self.sockets.answer(self.topology.dns.host, self.topology.dns.port, partial(self.names.respond, tcp=False))
        self._certificates = cast("ssl.SSLContext", _Certificates(self.topology, self.faults))

    def ports(self) -> Ports:
        """Those of :class:`World`, with listeners."""
        return dataclasses.replace(super().ports(), front=lambda _config, _topology: self._serve, metrics=self._metrics)

    async def _serve(self, router: Router, back: RouterBack, faults: FaultSet) -> None:
        """What customers meet."""
        registry = WhatIsRead(self.wall_clock())
        self._registries[router.name] = registry.whole
        await serve_router(
            router,
            back,
            self.config,
            self.topology,
            faults=faults,
            tls=self._certificates,
            registry=registry,
            listen_tls=lambda accept, address, tls, _dropped: self.sockets.listen(
                accept, address.host, address.port, cast("Certificates", tls)
            ),
        )

    def _metrics(self, node: StorageNode, faults: FaultSet, address: Address) -> AbstractAsyncContextManager[None]:
        """A node's metrics page."""
        registry = node.metrics.registry.restricted_registry(READ)
        started = f"{STARTED} {self.wall_clock()}\n".encode()

        async def page(_path: str) -> tuple[int, bytes]:
            while node.paused:
                await asyncio.sleep(PAUSED_LOOK_SECONDS)
            if faults.metrics_muted(node.name):
                return 503, b"metrics are muted\n"
            return 200, generate_latest(registry) + started

        return served(page, address)

    # --- whole zones ----------------------------------------------------------------------------------------------------

    def hosts_of(self, zone: str) -> tuple[str, ...]:
        """The addresses of all that a zone's process serves."""
        found = next(each for each in self.topology.zones if each.name == zone)
        return tuple(dict.fromkeys([*(r.https.host for r in found.routers), *(n.metrics.host for n in found.nodes)]))

    async def zones_off(self, *names: str) -> None:
        """See :class:`World`; their connections end with them."""
        for name in names:
            for host in self.hosts_of(name):
                self.sockets.kill(host)
        await super().zones_off(*names)

    def freeze(self, zone: str) -> None:
        """All processes of a zone stand still."""
        if (running := self.zones.get(zone)) is not None:
            for component in running.zone.components:
                running.components.pause(component)
        for host in self.hosts_of(zone):
            self.sockets.freeze(host)

    def thaw(self, zone: str) -> None:
        """They go on."""
        if (running := self.zones.get(zone)) is not None:
            for component in running.zone.components:
                running.components.resume(component)
        for host in self.hosts_of(zone):
            self.sockets.thaw(host)

    async def restart_zone(self, name: str) -> None:
        """Stop a zone in good order, leaders first, and start it again."""
        running = self.zones.get(name)
        if running is None:
            return
        async with self._changing[name]:
            await running.components.close()
            for node in running.zone.nodes:
                self.watch.closed(node.name)
            del self.zones[name]
            await running.end(crash=False)
        await self._start_zone(name)

    # --- faults of single components ----------------------------------------------------------------------------------------

    async def strike(self, zone: str, identity: str, fault: Fault) -> None:
        """Carry out what a zone's process is told. All zones know the same faults: one that is there already is known."""
        if fault.node is not None and fault.kind in _DOWN:
            await self.take_down(fault.node, crash=fault.kind is not FaultKind.RESTART)
            if fault.kind is FaultKind.RESTART:
                await self.let_up(fault.node)
        elif identity not in self.faults.installed():
            if fault.kind is FaultKind.CORRUPT:
                self.damaging(str(fault.node))
            running = self.zones.get(zone)
            if running is None:
                self.faults.add(identity, fault)
            else:
                await running.process.actions.add(identity, fault)

    async def relieve(self, zone: str, identity: str, fault: Fault) -> None:
        """Take it back."""
        if fault.node is not None and fault.kind in _DOWN:
            await self.let_up(fault.node)
        elif identity in self.faults.installed():
            running = self.zones.get(zone)
            if running is None:
                self.faults.remove(identity)
            else:
                await running.process.actions.remove(identity)

    # --- what zones say of themselves ---------------------------------------------------------------------------------------

    def states(self) -> list[dict[str, Any] | None]:
        """Of each zone what its ``GET /state`` says; None of one that does not answer."""
        return [self._state(zone.name) for zone in self.topology.zones]

    def metrics(self) -> dict[str, list[Metric]]:
        """All metrics of the routers, storage nodes and zones that run."""
        found: dict[str, CollectorRegistry] = {}
        for zone, running in self.zones.items():
            found[zone] = running.process.admin.registry
            found |= {name: self._registries[name] for name in running.process.stores}
            found |= {name: node.metrics.registry for name, node in running.components.nodes().items()}
        return {name: list(each.collect()) for name, each in found.items() if not self.faults.metrics_muted(name)}

    def serves(self, router: Router) -> bool:
        """Whether a router's zone can serve everything."""
        running = self.zones.get(router.zone)
        return running is not None and running.process.admin.unready() is None

    async def scrub(self) -> dict[str, Any]:
        """A scrub of every group, now; by group what it found."""
        found: dict[str, Any] = {}
        for running in list(self.zones.values()):
            found |= await running.process.admin.scrub()
        return found

    def _state(self, name: str) -> dict[str, Any] | None:
        running = self.zones.get(name)
        return running.process.admin.state() if running is not None else None

"""A simulated region of the store that canaries can probe over simulated sockets (shell).

The plain store simulation (:class:`World`) calls its routers directly. A drill also runs canaries and the collector,
which use the network. This module therefore adds the routers' HTTP and TLS listeners, a DNS server and the metrics
endpoints.
"""

import asyncio
import dataclasses
import ssl
from contextlib import AbstractAsyncContextManager
from functools import partial
from typing import Any, cast

from prometheus_client import CollectorRegistry, Gauge, generate_latest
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
from collector.scrape.exposition import NODE_FAMILY, START_TIME_METRIC
from fivenines.practice.demo.zone_states import scrub_verdict
from fivenines.practice.drills.figures import MetricsByServer
from fivenines.practice.simulated_stack.fake_http import serve_http
from fivenines.practice.simulated_store.network import SimulatedNetwork
from fivenines.practice.simulated_store.networked_loop import NetworkedLoop
from fivenines.practice.simulated_store.runner import RunRecorder
from fivenines.practice.simulated_store.sockets import CertificateSource
from fivenines.practice.simulated_store.world import World
from fivenines_core.wire.series import DURABILITY_GAUGES

PAUSED_POLL_SECONDS = 0.1
_DOWN = frozenset({FaultKind.CRASH, FaultKind.POWER_OFF, FaultKind.RESTART})


SCRAPED_METRICS = ("store_requests", NODE_FAMILY, "store_build_info", START_TIME_METRIC, *DURABILITY_GAUGES)
"""The metric families that the collector reads. Rendering the others would cost more than all the probes."""


class ScrapedMetricsRegistry(CollectorRegistry):
    """A router's registry that exposes only the metrics that the collector reads; a second registry has them all.

    It has its own start time metric, because all simulated routers share one process.
    """

    def __init__(self, started: float) -> None:
        super().__init__()
        self.unfiltered = CollectorRegistry()
        Gauge(START_TIME_METRIC, "UTC epoch seconds", registry=self).set(started)

    def register(self, collector: Collector) -> None:
        """Register a metric with the unfiltered registry, and with this one only if it is scraped."""
        self.unfiltered.register(collector)
        # A collector without ``describe`` counts as having no metrics.
        if any(metric.name in SCRAPED_METRICS for metric in getattr(collector, "describe", list)()):
            super().register(collector)


class _RouterCertificates:
    """Chooses a simulated certificate by server name and active faults, as ``cluster.api.certificates`` does."""

    def __init__(self, topology: Topology, faults: FaultSet) -> None:
        self._by_host = {host: endpoint for endpoint, host in topology.endpoint_hosts.items()}
        self._first, self._faults = next(iter(topology.endpoint_hosts)), faults

    def certificate_for(self, server_name: str) -> tuple[str, str | None]:
        """Return the endpoint for this server name, and its certificate's problem, if any."""
        endpoint = self._by_host.get(server_name.lower(), self._first)
        return endpoint, self._faults.tls_problem(endpoint)


class NetworkedRegion(World):
    """A simulated store region whose routers, DNS server and metrics endpoints listen on simulated sockets."""

    def __init__(
        self,
        seed: int,
        recorder: RunRecorder,
        config: ClusterConfig,
        inter_region_network: SimulatedNetwork | None = None,
    ) -> None:
        super().__init__(seed, recorder, config, inter_region_network, archived=True)
        loop = asyncio.get_running_loop()
        assert isinstance(loop, NetworkedLoop)
        self._registries: dict[str, CollectorRegistry] = {}
        self.sockets = loop.sockets
        self.sockets.note = self.note
        self.dns = Responder(self.topology, config.domain)
        self.sockets.serve_datagrams(
            self.topology.dns.host, self.topology.dns.port, partial(self.dns.respond, tcp=False)
        )
        # The router only hands its TLS context on to the simulated listener, so it need not be a real one.
        self._certificates = cast("ssl.SSLContext", _RouterCertificates(self.topology, self.faults))

    def ports(self) -> Ports:
        """Return the I/O dependencies of :class:`World`, plus listeners for the routers and the nodes' metrics."""
        return dataclasses.replace(
            super().ports(), front=lambda _config, _topology: self._serve, metrics=self._serve_node_metrics
        )

    async def _serve(self, router: Router, backend: RouterBack, faults: FaultSet) -> None:
        """Serve a router's customer-facing API."""
        registry = ScrapedMetricsRegistry(self.wall_clock())
        self._registries[router.name] = registry.unfiltered
        await serve_router(
            router,
            backend,
            self.config,
            self.topology,
            faults=faults,
            tls=self._certificates,
            registry=registry,
            listen_tls=lambda accept, address, tls, _dropped: self.sockets.listen(
                accept, address.host, address.port, cast("CertificateSource", tls)
            ),
        )

    def _serve_node_metrics(
        self, node: StorageNode, faults: FaultSet, address: Address
    ) -> AbstractAsyncContextManager[None]:
        """Return a context manager that serves a node's metrics endpoint."""
        registry = node.metrics.registry.restricted_registry(SCRAPED_METRICS)
        started = f"{START_TIME_METRIC} {self.wall_clock()}\n".encode()

        async def serve_metrics(_path: str) -> tuple[int, bytes]:
            while node.paused:
                await asyncio.sleep(PAUSED_POLL_SECONDS)
            if faults.metrics_muted(node.name):
                return 503, b"metrics are muted\n"
            return 200, generate_latest(registry) + started

        return serve_http(serve_metrics, address)

    # --- whole zones ----------------------------------------------------------------------------------------------------

    def hosts_of(self, zone: str) -> tuple[str, ...]:
        """Return the host addresses of a zone's routers and nodes."""
        zone_topology = next(candidate for candidate in self.topology.zones if candidate.name == zone)
        router_hosts = [router.https.host for router in zone_topology.routers]
        node_hosts = [node.metrics.host for node in zone_topology.nodes]
        return tuple(dict.fromkeys(router_hosts + node_hosts))

    async def zones_off(self, *names: str) -> None:
        """Power zones off as :class:`World` does, and close their connections."""
        for name in names:
            for host in self.hosts_of(name):
                self.sockets.kill(host)
        await super().zones_off(*names)

    def freeze(self, zone: str) -> None:
        """Pause all processes of a zone."""
        if (running := self.zones.get(zone)) is not None:
            for component in running.zone.components:
                running.components.pause(component)
        for host in self.hosts_of(zone):
            self.sockets.freeze(host)

    def thaw(self, zone: str) -> None:
        """Resume the processes of a frozen zone."""
        if (running := self.zones.get(zone)) is not None:
            for component in running.zone.components:
                running.components.resume(component)
        for host in self.hosts_of(zone):
            self.sockets.thaw(host)

    async def restart_zone(self, name: str) -> None:
        """Stop a zone gracefully, handing over its leaderships first, and start it again."""
        running = self.zones.get(name)
        if running is None:
            return
        async with self._zone_locks[name]:
            await running.components.close()
            for node in running.zone.nodes:
                self.checkers.closed(node.name)
            del self.zones[name]
            await running.end(crash=False)
        await self._start_zone(name)

    # --- faults of single components ----------------------------------------------------------------------------------------

    async def add_fault(self, zone: str, fault_id: str, fault: Fault) -> None:
        """Apply a fault as the zone's process would. All zones share one fault set, so a duplicate is ignored."""
        if fault.node is not None and fault.kind in _DOWN:
            await self.take_down(fault.node, crash=fault.kind is not FaultKind.RESTART)
            if fault.kind is FaultKind.RESTART:
                await self.bring_up(fault.node)
        elif fault_id not in self.faults.installed():
            if fault.kind is FaultKind.CORRUPT:
                self.expect_disk_damage(str(fault.node))
            running = self.zones.get(zone)
            if running is None:
                self.faults.add(fault_id, fault)
            else:
                await running.process.actions.add(fault_id, fault)

    async def remove_fault(self, zone: str, fault_id: str, fault: Fault) -> None:
        """Undo a fault that was applied to a zone."""
        if fault.node is not None and fault.kind in _DOWN:
            await self.bring_up(fault.node)
        elif fault_id in self.faults.installed():
            running = self.zones.get(zone)
            if running is None:
                self.faults.remove(fault_id)
            else:
                await running.process.actions.remove(fault_id)

    # --- ZoneAdminApi, for drills -------------------------------------------------------------------------------------

    async def states(self) -> list[dict[str, Any] | None]:
        """Return each zone's response to ``GET /state``, or None for a zone that is down."""
        return [self._state(zone.name) for zone in self.topology.zones]

    async def metrics(self, names: tuple[str, ...]) -> MetricsByServer:  # noqa: ARG002 (there is no text to parse)
        """Return all metrics of the running routers, storage nodes and zones, except muted ones."""
        registries: dict[str, CollectorRegistry] = {}
        for zone, running in self.zones.items():
            registries[zone] = running.process.admin.registry
            registries |= {name: self._registries[name] for name in running.process.stores}
            registries |= {name: node.metrics.registry for name, node in running.components.nodes().items()}
        return {
            name: list(registry.collect())
            for name, registry in registries.items()
            if not self.faults.metrics_muted(name)
        }

    def serves(self, router: Router) -> bool:
        """Return whether the router's zone is running and ready."""
        running = self.zones.get(router.zone)
        return running is not None and running.process.admin.unready() is None

    async def scrub(self) -> str:
        """Compare the replicas of every partition now, and return ``clean`` or the problem."""
        results: dict[str, Any] = {}
        for running in list(self.zones.values()):
            results |= await running.process.admin.scrub()
        return scrub_verdict(results)

    async def scrub_regions(self) -> list[dict[str, Any]]:
        """Compare all global tables with the other regions now, and return the results."""
        zones = list(self.zones.values())
        return [comparison for zone in zones for comparison in await zone.process.admin.region_scrubs(now=True)]

    def _state(self, name: str) -> dict[str, Any] | None:
        running = self.zones.get(name)
        return running.process.admin.state() if running is not None else None

"""Assemble and run one availability zone of the store as one OS process (shell).

A zone has request routers, which serve clients, and storage nodes, which hold the replicas. It also has a metadata
store (MemDS), a server for global admission control, an admin API and, if there are several regions, a gateway to the
others. The components exchange messages through the zone's *hub*.

:func:`run` is the entry point. :func:`build` only constructs the zone, and lets the simulation replace its I/O with
other :class:`Ports`.
"""

import asyncio
import logging
import secrets
import time
from collections.abc import AsyncIterator, Callable, Coroutine, Mapping
from contextlib import AbstractAsyncContextManager, AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from aiohttp import web

from cluster.admission.router import AdmittingRouter
from cluster.admission.server import AdmissionServer
from cluster.api.certificates import ensure, server_context
from cluster.api.expressions.evaluation import evaluate
from cluster.api.http import serve_router
from cluster.archive.hosting import Archive
from cluster.archive.opening import open_configured
from cluster.archive.store import ObjectStore
from cluster.config import ClusterConfig
from cluster.config.loopback import load_topology
from cluster.config.topology import Address, Router, Topology, gateways
from cluster.contract.formats import Formats
from cluster.control.catalogue import catalogue_table
from cluster.control.healing import HealingTimeouts
from cluster.faults.injection import FaultSet
from cluster.node.node import StorageNode
from cluster.node.settings import NodeSettings
from cluster.regions.gateway import Gateway
from cluster.regions.replicator import Replicator
from cluster.replication.timing import Timing
from cluster.replication.watch import Watch
from cluster.routing.memds import MemDs
from cluster.routing.router import RouterBack
from cluster.scrub.schedule import ScrubSettings
from cluster.storage import format as stored_format
from cluster.storage.disk import Disk, RealDisk
from cluster.storage.worker import ThreadWorker, Worker
from cluster.transport.connections import Connections
from cluster.transport.hub import Carrier, Hub
from cluster.zone.admin import ZoneAdmin
from cluster.zone.bootstrap import keep_tables
from cluster.zone.components import DISK_REFUSES, ZoneComponents
from cluster.zone.fault_actions import FaultActions
from cluster.zone.http import exposition, listening

logger = logging.getLogger("cluster")

READY_POLL_SECONDS = 0.1
PAUSED_POLL_SECONDS = 0.1
type Front = Callable[[Router, RouterBack, FaultSet], Coroutine[Any, Any, None]]
"""Serves a router's front end, the API that clients call, until cancelled."""


def http_front(config: ClusterConfig, topology: Topology) -> Front:
    """Return the front end that serves DynamoDB's API over HTTP and HTTPS."""
    paths = ensure(config, topology)

    async def serve(router: Router, store: RouterBack, faults: FaultSet) -> None:
        tls = server_context(paths, topology, faults)
        await serve_router(router, store, config, topology, faults=faults, tls=tls)

    return serve


def tcp_carrier(config: ClusterConfig, topology: Topology, zone: str) -> Carrier:
    """Return the TCP transport to the other zones."""
    return Connections(topology, zone, _read_secret(config.transport_token_file).encode())


def zone_formats(config: ClusterConfig, zone: str) -> Formats:
    """Return the tracker of the data format's version. Raises OSError if this release cannot read the data folder."""
    return Formats(
        (other for other in config.zones if other != zone),
        writes=stored_format.check(config.data_dir),
        mark=lambda number: stored_format.mark(config.data_dir, number),
    )


def node_disk(config: ClusterConfig, node: str, faults: FaultSet) -> Disk:
    """Return the node's disk, which is a folder in the data directory."""
    return RealDisk(config.data_dir / node, node, faults)


@asynccontextmanager
async def metrics_page(node: StorageNode, faults: FaultSet, address: Address) -> AsyncIterator[None]:
    """Serve ``GET /metrics`` of a storage node inside the block."""

    async def page(_request: web.Request) -> web.StreamResponse:
        # A node that an injected fault has paused leaves the scrape hanging, as a frozen process would.
        while node.paused:
            await asyncio.sleep(PAUSED_POLL_SECONDS)
        if faults.metrics_muted(node.name):
            return web.Response(status=503, text="metrics are muted\n")
        return exposition(node.metrics.registry)

    app = web.Application()
    app.router.add_get("/metrics", page)
    async with listening(app, address):
        yield


@dataclass(frozen=True, slots=True, kw_only=True)
class Ports:
    """Factories for the zone's sockets, disks, threads and clocks ("ports" as in ports and adapters).

    The defaults are the real ones. The simulation substitutes its own, and runs the same zone code.
    """

    topology: Callable[[ClusterConfig], Topology] = load_topology
    carrier: Callable[[ClusterConfig, Topology, str], Carrier] = tcp_carrier
    """The transport between the zones of a region."""
    gateway_carrier: Callable[[ClusterConfig, Topology, str], Carrier] = tcp_carrier
    """The transport between regions."""
    formats: Callable[[ClusterConfig, str], Formats] = zone_formats
    """Tracks the version of the data format."""
    disk: Callable[[ClusterConfig, str, FaultSet], Disk] = node_disk
    worker: Callable[[str], Worker] = ThreadWorker
    """Runs blocking I/O. Its argument is a node's name, with ``-archive`` appended for the archive's worker."""
    object_store: Callable[[ClusterConfig], ObjectStore | None] = open_configured
    front: Callable[[ClusterConfig, Topology], Front] | None = http_front
    """If None, the routers open no sockets."""
    metrics: Callable[[StorageNode, FaultSet, Address], AbstractAsyncContextManager[None]] = metrics_page
    faults: Callable[[Mapping[str, str]], FaultSet] = FaultSet
    clock: Callable[[str], Callable[[], float]] = lambda _node: time.monotonic
    wall_clock: Callable[[], float] = time.time
    nonce: Callable[[], str] = lambda: secrets.token_hex(4)
    """Returns the random suffix of a configured table's id."""
    watch: Watch | None = None
    """An observer of the replicas, for the simulation's checkers."""


class ZoneProcess:
    """The components of one zone, connected to each other. Create it with :func:`build`."""

    def __init__(self, config: ClusterConfig, zone: str, topology: Topology, ports: Ports) -> None:
        self._config, self._ports = config, ports
        formats = ports.formats(config, zone)
        self.zone = next(each for each in topology.zones if each.name == zone)
        self._zone_of = {name: each.name for each in topology.zones for name in each.components}
        own_zone_first = sorted(topology.zones, key=lambda each: each.name != zone)
        self._memds_names = tuple(each.memds for each in own_zone_first)
        self._catalogue = catalogue_table(config)
        self._object_store = ports.object_store(config)
        self._front = ports.front(config, topology) if ports.front else None
        self.faults = ports.faults(self._zone_of)
        self.hub = Hub(
            topology, zone, carrier=ports.carrier(config, topology, zone), paths=self.faults, formats=formats
        )
        self.memds = self._make_memds()
        self.gateway = self._make_gateway(topology) if len(config.regions) > 1 else None
        self.replicators: dict[str, Replicator] = {}
        self._admission_servers = tuple(each.admission for each in topology.zones)
        self.admission = AdmissionServer(
            self.zone.admission, hub=self.hub, faults=self.faults, peak_after=config.admission.peak_after_seconds
        )
        self.stores: dict[str, RouterBack] = {}
        """The back end of each running router, by name."""
        self.components = ZoneComponents(
            self.hub,
            self.faults,
            self._open_node,
            tuple(node.name for node in self.zone.nodes),
            {router.name: lambda router=router: self._serve_router(router) for router in self.zone.routers},
            self._serve_node,
        )
        self.actions = FaultActions(self.zone, self.components, self.faults)
        self.admin = ZoneAdmin(
            config=config, zone=self.zone, zone_of=self._zone_of, hub=self.hub, memds=self.memds,
            components=self.components, actions=self.actions, replicators=self.replicators,
        )  # fmt: skip
        for counts in (self.memds.lookups, self.memds.batches, self.admission.grants):
            self.admin.registry.register(counts)

    def _make_gateway(self, topology: Topology) -> Gateway:
        """Return the gateway, which relays between this zone's hub and a second hub that links the regions."""
        config = self._config
        network = gateways(config, single=topology.single)
        name = f"{config.region}/{self.zone.name}"
        outer = Hub(network, name, carrier=self._ports.gateway_carrier(config, network, name))
        return Gateway(config, inner=self.hub, outer=outer, memds=self.memds)

    def _make_memds(self) -> MemDs:
        """Return the zone's MemDS, which copies the catalogue of tables, preferably from the replica in this zone."""
        replicas = self._catalogue.partitions[0].replicas
        sources = tuple(sorted(replicas, key=lambda node: self._zone_of[node] != self.zone.name))
        return MemDs(self.zone.memds, hub=self.hub, sources=sources, readers=self.zone.nodes_and_routers)

    # --- components -----------------------------------------------------------------------------------------------------

    def _settings(self, name: str) -> NodeSettings:
        config = self._config
        return NodeSettings(
            name=name,
            zone=self.zone.name,
            memds=self.zone.memds,
            timing=Timing(**config.timing.model_dump(exclude={"request_timeout_seconds"})),
            catalogue=self._catalogue,
            nodes=tuple(node for node in self._zone_of if "-node-" in node),
            admission=config.admission,
            configured_tables=tuple(table.name for table in config.tables),
            patience=HealingTimeouts(**config.healing.model_dump()),
            scrub=ScrubSettings(**config.scrub.model_dump()),
            splits=config.splits,
        )

    def _open_node(self, name: str) -> StorageNode:
        ports = self._ports
        disk = ports.disk(self._config, name, self.faults)
        try:
            return StorageNode(
                self._settings(name),
                hub=self.hub,
                faults=self.faults,
                evaluate=evaluate,
                disk=disk,
                worker=ports.worker(name),
                clock=ports.clock(name),
                watch=ports.watch,
                archive=self._archive(name),
            )
        except DISK_REFUSES:
            disk.close()
            raise

    def _archive(self, name: str) -> Archive | None:
        if self._object_store is None:
            return None
        return Archive(
            store=self._object_store,
            worker=self._ports.worker(f"{name}-archive"),
            config=self._config.archive,
            wall=lambda: self.faults.wall_clock(name),
        )

    async def _serve_node(self, node: StorageNode) -> None:
        address = next(place.metrics for place in self.zone.nodes if place.name == node.name)
        async with self._ports.metrics(node, self.faults, address):
            if self.gateway is None:
                await node.run()
            else:
                await self._run_with_replicator(node, self.gateway)

    async def _run_with_replicator(self, node: StorageNode, gateway: Gateway) -> None:
        """Run a node together with the replicator that sends its global tables' writes to other regions."""
        node.regions = gateway
        replicator = self.replicators[node.name] = Replicator(node, gateway, self._config.scrub.every_seconds)
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(replicator.run())
                await node.run()
        finally:
            del self.replicators[node.name]

    async def _serve_router(self, router: Router) -> None:
        store = self.stores[router.name] = AdmittingRouter(
            router.name,
            config=self._config,
            hub=self.hub,
            zone_of=self._zone_of,
            memds=self._memds_names,
            servers=self._admission_servers,
            faults=self.faults,
        )
        try:
            if self._front is None:
                # Without a front end, callers use ``stores`` directly. Keep the back end there until cancelled.
                await asyncio.Event().wait()
            else:
                await self._front(router, store, self.faults)
        finally:
            self.hub.detach(router.name)
            self.stores.pop(router.name, None)

    # --- running --------------------------------------------------------------------------------------------------------

    async def keep_tables(self) -> None:
        """Create the configured tables if a node in this zone leads the catalogue of tables. Runs until cancelled."""
        local_nodes = {node.name for node in self.zone.nodes}
        # The name is empty, and matches no node, if this zone has no replica of the catalogue.
        host = next((name for name in self._catalogue.partitions[0].replicas if name in local_nodes), "")
        ports = self._ports
        await keep_tables(
            self._config,
            lambda: self.components.node(host),
            formats=self.hub.formats,
            wall_clock=ports.wall_clock,
            nonce=ports.nonce,
        )

    async def run(self, ready: asyncio.Event | None = None) -> None:
        """Listen until cancelled; ``ready`` is set when the zone can serve everything for the first time."""
        async with AsyncExitStack() as stack:
            app = self.admin.app(_read_secret(self._config.admin_token_file) or None)
            await stack.enter_async_context(listening(app, self.zone.admin))
            tasks = await stack.enter_async_context(asyncio.TaskGroup())
            hub_is_listening = asyncio.Event()
            background = [tasks.create_task(self.hub.run(hub_is_listening)), tasks.create_task(self.memds.run())]
            if self.gateway is not None:
                background.append(tasks.create_task(self.gateway.run()))
            try:
                await hub_is_listening.wait()
                await self._run_components(ready)
            finally:
                await self.components.close()
                for task in background:
                    task.cancel()

    async def _run_components(self, ready: asyncio.Event | None) -> None:
        for name in self.zone.nodes_and_routers:
            await self.components.start(name)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self.components.watch())
            tasks.create_task(self.keep_tables())
            if ready is not None:
                tasks.create_task(self._report_ready(ready))

    async def _report_ready(self, ready: asyncio.Event) -> None:
        while (reason := self.admin.unready()) is not None:
            logger.debug("%s is not ready: %s", self.zone.name, reason)
            await asyncio.sleep(READY_POLL_SECONDS)
        logger.info("%s is ready", self.zone.name)
        ready.set()


def _read_secret(path: Path | None) -> str:
    return path.read_text(encoding="utf-8-sig").strip() if path else ""


def build(config: ClusterConfig, zone: str, ports: Ports | None = None) -> ZoneProcess:
    """Construct a zone without starting it."""
    ports = ports or Ports()
    return ZoneProcess(config, zone, ports.topology(config), ports)


async def run(config: ClusterConfig, zone: str, ready: asyncio.Event | None = None) -> None:
    """Run the zone until cancelled; ``ready`` is set once it can serve everything. Raises OSError when an address is taken."""
    try:
        await build(config, zone).run(ready)
    except BaseExceptionGroup as group:
        # Many parts may fail at once when one address is taken; one plain reason is what the caller can act upon.
        raise _first_error(group) from group


def _first_error(error: BaseException) -> BaseException:
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error

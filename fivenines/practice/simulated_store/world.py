"""Simulate one region of the bundled store: its production code on a fake network, disks and clocks (shell).

A region has three availability zones. Each zone is one process, which runs request routers and storage nodes.
:class:`World` holds all of them. Fault injectors use it to power zones and storage nodes off and on.

Faults can overlap, so power-offs are counted: a zone or node that two faults took down starts again only when both have
ended.
"""

import asyncio
import contextlib
import random
from collections.abc import Callable

from cluster import process
from cluster.archive.memory import MemoryStore
from cluster.config import ClusterConfig
from cluster.config.topology import build, gateways
from cluster.contract.formats import OLDEST, Formats
from cluster.faults.injection import FaultSet
from cluster.node.node import StorageNode
from fivenines.practice.checkers.replica_checkers import ReplicaCheckers
from fivenines.practice.simulated_store.clocks import RATE_BOUND, DriftingClock
from fivenines.practice.simulated_store.disk import SimulatedDisk, SimulatedWorker
from fivenines.practice.simulated_store.network import SimulatedNetwork
from fivenines.practice.simulated_store.runner import RunRecorder
from fivenines.practice.simulated_store.trace import Trace
from fivenines.practice.simulated_store.zone import SimulatedZone

WALL_CLOCK_EPOCH = 1_800_000_000.0


def network_between(config: ClusterConfig, rng: random.Random, trace: Trace) -> SimulatedNetwork:
    """Create the simulated network that connects the regions to each other, with one endpoint per zone gateway."""
    return SimulatedNetwork(tuple(zone.name for zone in gateways(config, single=False).zones), rng, trace)


class InlineWorker:
    """A :class:`cluster.storage.worker.Worker` that runs CPU-only work immediately."""

    async def run[T](self, work: Callable[[], T]) -> T:
        """Run the work and return its result."""
        return work()

    async def close(self) -> None:
        """Do nothing: there are no resources to release."""


class World:
    """A simulated region: its zones, network, disks, clocks, active faults and invariant checkers.

    Create it while a virtual-time event loop is running. ``recorder`` collects the run's event trace and invariant
    violations. ``archived`` adds an in-memory object store to which the logs are archived.
    ``inter_region_network`` connects this region to others; without it, they are unreachable.
    """

    def __init__(
        self,
        seed: int,
        recorder: RunRecorder,
        config: ClusterConfig,
        inter_region_network: SimulatedNetwork | None = None,
        *,
        archived: bool,
    ) -> None:
        self.archive = MemoryStore() if archived else None
        self._seed, self._recorder = seed, recorder
        self.trace, self.verdict = recorder.trace, recorder.verdict
        self._loop = asyncio.get_running_loop()
        self.config = config
        self.topology = build(self.config, single=False)
        self.zone_of = {node.name: node.zone for node in self.topology.nodes}
        self.checkers = ReplicaCheckers(self.verdict, self._loop.time, self.zone_of)
        zone_of_component = {component: zone.name for zone in self.topology.zones for component in zone.components}
        self.faults = FaultSet(zone_of_component, clock=self.wall_clock, chance=self.rng_for("chance").random)
        self.network = SimulatedNetwork(self.config.zones, self.rng_for("network"), self.trace)
        self.inter_region_network = inter_region_network or network_between(
            self.config, self.rng_for("regions"), self.trace
        )
        clock_rng = self.rng_for("clocks")
        self.clocks = {name: self._new_clock(clock_rng) for name in self.zone_of}
        self.disks = {name: SimulatedDisk(name, self.faults, self.rng_for(f"disk {name}")) for name in self.zone_of}
        self.zones: dict[str, SimulatedZone] = {}
        self.written_formats = dict.fromkeys(self.config.zones, OLDEST)
        """For each zone, the data format number in which it writes. A real zone records this number on disk."""
        self._nonces = self.rng_for("nonces")
        self._down_counts: dict[str, int] = {}
        """For each zone or storage node, the number of active faults that keep it down."""
        self._graceful_stops: dict[str, asyncio.Task[None]] = {}
        self._zone_locks = {name: asyncio.Lock() for name in self.config.zones}
        """One lock per zone, held while anything in it starts or stops, so that two nodes never open the same disk."""

    def rng_for(self, purpose: str) -> random.Random:
        """Return a separate random generator for each purpose, so that extra draws for one do not affect the others."""
        return random.Random(f"{self._seed} {purpose}")

    def wall_clock(self) -> float:
        """Return the true UTC time, without any node's skew."""
        return WALL_CLOCK_EPOCH + self._loop.time()

    def _new_clock(self, rng: random.Random) -> DriftingClock:
        """Create a node's monotonic clock, with a random origin and a slightly wrong rate."""
        offset = rng.uniform(1.0, 1e6)
        rate = 1.0 + RATE_BOUND * rng.uniform(-1.0, 1.0)
        return DriftingClock(self._loop.time, offset, self._loop.time(), rate)

    def note(self, kind: str, text: str) -> None:
        """Append an event to the trace."""
        self.trace.note(self._loop.time(), kind, text)

    def close(self) -> None:
        """Close the nodes' SQLite databases, which the garbage collector cannot free by itself."""
        for node in self.nodes().values():
            node.keeping.close(crash=True)

    # --- zones ----------------------------------------------------------------------------------------------------------

    async def start(self) -> None:
        """Start all zones."""
        await asyncio.gather(*(self._start_zone(name) for name in self.config.zones))

    async def zones_off(self, *names: str) -> None:
        """Cut the power of these zones at the same instant. Each stays off until :meth:`zone_on` is called for it."""
        ending = []
        for name in names:
            self._down_counts[name] = self._down_counts.get(name, 0) + 1
            if (zone := self.zones.pop(name, None)) is not None:
                for node in zone.zone.nodes:
                    self._lose_power(node.name)
                ending.append(self._end_zone(zone))
        await asyncio.gather(*ending)

    async def _end_zone(self, zone: SimulatedZone) -> None:
        async with self._zone_locks[zone.zone.name]:
            await zone.end(crash=True)

    async def zone_on(self, name: str) -> None:
        """Undo one :meth:`zones_off` for this zone, and start the zone if no other fault keeps it down."""
        self._down_counts[name] -= 1
        if not self._down_counts[name]:
            await self._start_zone(name)

    async def _start_zone(self, name: str) -> None:
        """Start a zone, unless it is running or a fault keeps it down. Its storage nodes recover from their disks."""
        async with self._zone_locks[name]:
            if self._down_counts.get(name) or name in self.zones:
                return
            zone = self.zones[name] = SimulatedZone(process.build(self.config, name, self.ports()))
            await zone.start(self._component_failed)
            for node in zone.zone.nodes:
                await self._start_node(zone, node.name)

    def ports(self) -> process.Ports:
        """Return the simulated I/O dependencies (network, disks, clocks) from which a zone's process is built.

        All zones share one set of active faults. No zone serves HTTP: clients call the routers directly.
        """
        return process.Ports(
            topology=lambda _config: self.topology,
            carrier=lambda _config, _topology, zone: self.network.carrier(zone),
            gateway_carrier=lambda _config, _topology, name: self.inter_region_network.carrier(name),
            formats=self._formats,
            disk=lambda _config, node, _faults: self.disks[node],
            # Only a storage node's worker has a disk to wait for.
            worker=lambda name: SimulatedWorker(self.disks[name]) if name in self.disks else InlineWorker(),
            object_store=lambda _config: self.archive,
            front=None,
            metrics=lambda _node, _faults, _address: contextlib.nullcontext(),
            faults=lambda _zone_of: self.faults,
            clock=self.clocks.__getitem__,
            wall_clock=self.wall_clock,
            nonce=lambda: f"{self._nonces.getrandbits(32):08x}",
            watch=self.checkers,
        )

    def _formats(self, config: ClusterConfig, zone: str) -> Formats:
        """Build the object with which a zone agrees on a data format with the other zones."""
        return Formats(
            (other for other in config.zones if other != zone),
            writes=self.written_formats[zone],
            mark=lambda number: self.written_formats.update({zone: number}),
        )

    def _component_failed(self, error: BaseException) -> None:
        self.verdict.record_violation("components_live", self._loop.time(), f"a component has ended: {error!r}")

    # --- nodes ----------------------------------------------------------------------------------------------------------

    def node(self, name: str) -> StorageNode | None:
        """Return the node, or None if it is down."""
        zone = self.zones.get(self.zone_of[name])
        return zone.components.node(name) if zone else None

    def nodes(self) -> dict[str, StorageNode]:
        """Return all nodes that are up."""
        return {name: node for name in self.zone_of if (node := self.node(name)) is not None}

    async def take_down(self, name: str, *, crash: bool) -> None:
        """Stop a storage node, or cut its power if ``crash`` is set. It stays down until :meth:`bring_up`."""
        self._down_counts[name] = self._down_counts.get(name, 0) + 1
        zone = self.zones.get(self.zone_of[name])
        if zone is not None and not zone.components.up(name):
            await zone.components.stop(name, crash=True)  # its disk may have failed to open; cancel further attempts
        elif zone is not None:
            if crash:
                self._lose_power(name)
            async with self._zone_locks[zone.zone.name]:
                await self._stop(zone, name, crash=crash)
            self.checkers.closed(name)

    async def _stop(self, zone: SimulatedZone, name: str, *, crash: bool) -> None:
        """Stop a node. A graceful stop takes time, and turns into a crash if the power fails meanwhile."""
        node = zone.components.node(name)
        if crash or node is None:
            await zone.components.stop(name, crash=crash)
            return
        stopping = self._graceful_stops[name] = self._loop.create_task(zone.components.stop(name, crash=False))
        await asyncio.wait([stopping])
        del self._graceful_stops[name]
        if stopping.cancelled():
            await zone.components.stop(name, crash=True)
            # The interrupted stop may have left the node's database open.
            if self.disks[name].in_use:
                await node.close(crash=True)
        else:
            stopping.result()

    async def bring_up(self, name: str) -> None:
        """Undo one :meth:`take_down`, and start the node if no other fault keeps it down and its zone is running."""
        self._down_counts[name] -= 1
        async with self._zone_locks[self.zone_of[name]]:
            if (zone := self.zones.get(self.zone_of[name])) is not None:
                await self._start_node(zone, name)

    async def _start_node(self, zone: SimulatedZone, name: str) -> None:
        # The zone may have lost power while the caller was waiting, so check that this process is still the current
        # one.
        if not self._down_counts.get(name) and self.zones.get(zone.zone.name) is zone:
            await zone.components.start(name)

    def _lose_power(self, name: str) -> None:
        """Cut the power of a node's disk, notify the checkers, and abort any graceful stop of the node."""
        self.checkers.closed(name)
        disk = self.disks[name]
        in_use = disk.in_use
        disk.power_off()
        if (stopping := self._graceful_stops.get(name)) is not None:
            stopping.cancel()
        # Closing a disk restores its power. One that is in use stays off until its node has been closed.
        if not in_use:
            disk.close()

    def expect_disk_damage(self, name: str) -> None:
        """Tell the checkers that the node's disk is about to lose durable data on purpose."""
        self.checkers.durability.exempt(name, forget=self.node(name) is None)
        self._recorder.expects_errors = True

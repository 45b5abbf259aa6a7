"""Apply planned faults to a simulated region, and undo each when its time is up (shell).

The ``nemesis`` module draws the plan from the run's seed. Each kind of fault has a handler here, which applies the
fault and returns a function that undoes it.
"""

import asyncio
import itertools
from collections.abc import Awaitable, Callable

from cluster.contract.store import KeyAttribute, StoreError, Table
from cluster.faults.fault import Fault
from cluster.storage.table import TableDamaged
from fivenines.practice.simulated_store.clocks import RATE_BOUND, DriftingClock
from fivenines.practice.simulated_store.world import WALL_CLOCK_EPOCH
from tests.simulation.store.disk_damage import flip_random_bit, wipe
from tests.simulation.store.driven_world import DrivenWorld
from tests.simulation.store.nemesis import PlannedFault, PlannedFaultKind

UndoFault = Callable[[], Awaitable[None]]


async def _no_undo() -> None:
    pass


class FaultExecutor:
    """Applies planned faults to one region at their scheduled times."""

    def __init__(self, world: DrivenWorld) -> None:
        self._world = world
        self._numbers = itertools.count(1)
        self._tasks: list[asyncio.Task[None]] = []
        self._handlers: dict[PlannedFaultKind, Callable[[PlannedFault], Awaitable[UndoFault]]] = {
            PlannedFaultKind.CRASH: lambda fault: self._stop_node(fault, crash=True),
            PlannedFaultKind.CRASH_IN_FSYNC: self._crash_in_fsync,
            PlannedFaultKind.WIPE: self._damage_disk,
            PlannedFaultKind.ROT: self._damage_disk,
            PlannedFaultKind.ROT_ROWS: self._corrupt_rows,
            PlannedFaultKind.STOP: lambda fault: self._stop_node(fault, crash=False),
            PlannedFaultKind.ZONE_OFF: self._zones_off,
            PlannedFaultKind.REGION_OFF: self._zones_off,
            PlannedFaultKind.PAUSE: self._pause,
            PlannedFaultKind.BREAK_LINK: self._break_link,
            PlannedFaultKind.CLOCK: self._change_clock_rate,
            PlannedFaultKind.TABLE: self._create_table,
        }

    def schedule(self, faults: tuple[PlannedFault, ...], began_at: float) -> None:
        """Schedule each fault at its offset from ``began_at``."""
        loop = asyncio.get_running_loop()
        for fault in faults:
            loop.call_at(began_at + fault.at, self._start_task, fault)

    def _start_task(self, fault: PlannedFault) -> None:
        self._tasks.append(asyncio.create_task(self._run_fault(fault)))

    async def wait_until_done(self) -> None:
        """Wait until every fault that has started is undone."""
        await asyncio.gather(*self._tasks)

    async def begin(self, fault: PlannedFault) -> UndoFault:
        """Apply the fault now, and return the function that undoes it."""
        return await self._handlers.get(fault.kind, self._install)(fault)

    async def _run_fault(self, fault: PlannedFault) -> None:
        self._world.note("strike", str(fault))
        undo = await self.begin(fault)
        await asyncio.sleep(fault.seconds)
        self._world.note("relief", str(fault))
        await undo()

    # --- faults that ``cluster.faults.fault`` implements ------------------------------------------------------------

    async def _install(self, fault: PlannedFault) -> UndoFault:
        """Add a fault that the store's own fault injection implements, such as a network delay or a full disk."""
        fault_id = f"fault-{next(self._numbers)}"
        self._world.faults.add(fault_id, to_cluster_fault(fault))

        async def remove() -> None:
            self._world.faults.remove(fault_id)

        return remove

    # --- machine faults ---------------------------------------------------------------------------------------------

    async def _stop_node(self, fault: PlannedFault, *, crash: bool) -> UndoFault:
        (node,) = fault.targets
        await self._world.take_down(node, crash=crash)
        return lambda: self._world.bring_up(node)

    async def _crash_in_fsync(self, fault: PlannedFault) -> UndoFault:
        """Slow the disk down so that unsynced writes accumulate, then cut the power."""
        undo_slow_disk = await self._install(
            PlannedFault(fault.at, PlannedFaultKind.SLOW_DISK, fault.targets, fault.seconds, fault.amount)
        )
        await asyncio.sleep(fault.seconds / 2)
        undo = await self._stop_node(fault, crash=True)
        await undo_slow_disk()
        return undo

    async def _damage_disk(self, fault: PlannedFault) -> UndoFault:
        """Crash a node, and then wipe its disk or flip random bits on it."""
        (node,) = fault.targets
        undo = await self._stop_node(fault, crash=True)
        self._world.expect_disk_damage(node)
        if fault.kind is PlannedFaultKind.WIPE:
            wipe(self._world.disks[node])
        for _ in range(int(fault.amount)):
            self._world.note("rot", f"{node}: {flip_random_bit(self._world.disks[node])}")
        return undo

    async def _corrupt_rows(self, fault: PlannedFault) -> UndoFault:
        """Corrupt the items of a running node. The store must repair them itself, so there is nothing to undo."""
        (name,) = fault.targets
        node = self._world.node(name)
        if node is not None and node.items.damaged is None:
            self._world.expect_disk_damage(name)
            try:
                self._world.note("rot", f"{name}: {node.items.damage()} items")
            except TableDamaged as error:
                node.condemn(str(error))
        return _no_undo

    async def _zones_off(self, fault: PlannedFault) -> UndoFault:
        names = self._world.config.zones if fault.kind is PlannedFaultKind.REGION_OFF else fault.targets
        await self._world.zones_off(*names)

        async def power_on() -> None:
            await asyncio.gather(*(self._world.zone_on(name) for name in names))

        return power_on

    async def _pause(self, fault: PlannedFault) -> UndoFault:
        (node,) = fault.targets
        zone = self._world.zones.get(self._world.zone_of[node])
        if zone is None or not zone.components.up(node):
            return _no_undo
        zone.components.pause(node)

        async def resume() -> None:
            zone.components.resume(node)

        return resume

    async def _break_link(self, fault: PlannedFault) -> UndoFault:
        repair = self._world.network.break_link(*fault.targets)

        async def undo() -> None:
            repair()

        return undo

    async def _change_clock_rate(self, fault: PlannedFault) -> UndoFault:
        (node,) = fault.targets
        _run_at(self._world.clocks[node], 1.0 + RATE_BOUND * fault.amount)
        return _no_undo

    async def _create_table(self, _fault: PlannedFault) -> UndoFault:
        """Create a table through any zone that is up, and delete it on undo. Either request is allowed to fail."""
        number = next(self._numbers)
        name = f"extra-{number}"
        table = Table(
            name=name,
            id=f"{name}-0",
            hash_key=KeyAttribute("pk", "S"),
            range_key=KeyAttribute("sk", "S"),
            partitions=(),
            created_at=WALL_CLOCK_EPOCH,
        )
        await self._on_any_router(lambda router: router.create_table(table))

        async def delete() -> None:
            await self._on_any_router(lambda router: router.delete_table(name))

        return delete

    async def _on_any_router(self, work: Callable[..., Awaitable[object]]) -> None:
        zone = next(iter(self._world.zones), None)
        router = self._world.router(zone) if zone else None
        if zone is None or router is None:
            return
        try:
            await self._world.run_in_zone(zone, work(router))  # type: ignore[arg-type]
        except (StoreError, ConnectionError, TimeoutError) as error:
            self._world.note("refused", f"{type(error).__name__} {error}")


def to_cluster_fault(fault: PlannedFault) -> Fault:
    """Convert a planned fault to the fault model of the real store."""
    is_network_fault = fault.kind in (
        PlannedFaultKind.CUT,
        PlannedFaultKind.CUT_ONE_WAY,
        PlannedFaultKind.DROP,
        PlannedFaultKind.DELAY,
    )
    target: dict[str, object] = (
        dict(zip(("from", "to"), map(_path_end, fault.targets), strict=True))
        if is_network_fault
        else {"node": fault.targets[0]}
    )
    extra: dict[PlannedFaultKind, dict[str, object]] = {
        PlannedFaultKind.CUT: {"kind": "partition"},
        PlannedFaultKind.CUT_ONE_WAY: {"kind": "partition", "one_way": True},
        PlannedFaultKind.DROP: {"kind": "drop", "probability": fault.amount},
        PlannedFaultKind.DELAY: {"kind": "delay", "ms": fault.amount * 1000.0},
        PlannedFaultKind.SLOW_DISK: {"kind": "slow_disk", "factor": max(1.0, fault.amount)},
        PlannedFaultKind.FULL_DISK: {"kind": "disk_full"},
        PlannedFaultKind.STALL_ARCHIVE: {"kind": "archive_stall"},
        PlannedFaultKind.SKEW: {"kind": "skew", "seconds": fault.amount},
    }
    return Fault.model_validate({**target, **extra[fault.kind]})


def _path_end(name: str) -> object:
    """Return one end of a network path: a component's name, or for a zone a selector of all its components."""
    return name if "-" in name else {"zone": name}


def _run_at(clock: DriftingClock, rate: float) -> None:
    """Let the clock run faster or slower from now on, without a jump."""
    assert abs(rate - 1.0) <= RATE_BOUND, rate
    clock.reading, clock.since = clock(), clock.true_time()
    clock.rate = rate

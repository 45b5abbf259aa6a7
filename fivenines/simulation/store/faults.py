"""Apply the faults that ``nemesis`` planned to a simulated region, and undo each when its time is up (shell)."""

import asyncio
import itertools
from collections.abc import Awaitable, Callable

from cluster.contract.store import KeyAttribute, StoreError, Table
from cluster.faults.fault import Fault
from cluster.storage.table import TableDamaged
from fivenines.simulation.store.clocks import RATE_BOUND
from fivenines.simulation.store.nemesis import Strike, Trouble
from fivenines.simulation.store.world import WALL_CLOCK_EPOCH, World

End = Callable[[], Awaitable[None]]


async def _nothing() -> None:
    pass


class Striker:
    """Applies planned faults to one region at their scheduled times."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._numbers = itertools.count(1)
        self._tasks: list[asyncio.Task[None]] = []
        self._beginnings: dict[Trouble, Callable[[Strike], Awaitable[End]]] = {
            Trouble.CRASH: lambda fault: self._down(fault, crash=True),
            Trouble.CRASH_IN_FSYNC: self._crash_in_fsync,
            Trouble.WIPE: self._damage,
            Trouble.ROT: self._damage,
            Trouble.ROT_ROWS: self._rot_rows,
            Trouble.STOP: lambda fault: self._down(fault, crash=False),
            Trouble.ZONE_OFF: self._zones_off,
            Trouble.REGION_OFF: self._zones_off,
            Trouble.PAUSE: self._pause,
            Trouble.BREAK_LINK: self._break_link,
            Trouble.CLOCK: self._clock,
            Trouble.TABLE: self._table,
        }

    def schedule(self, faults: tuple[Strike, ...], began_at: float) -> None:
        """Schedule each fault at its offset from ``began_at``."""
        loop = asyncio.get_running_loop()
        for fault in faults:
            loop.call_at(began_at + fault.at, self._strike, fault)

    def _strike(self, fault: Strike) -> None:
        self._tasks.append(asyncio.create_task(self._live(fault)))

    async def over(self) -> None:
        """Wait until every fault that has started is undone."""
        await asyncio.gather(*self._tasks)

    async def begin(self, fault: Strike) -> End:
        """Apply the fault now, and return the function that undoes it."""
        return await self._beginnings.get(fault.trouble, self._install)(fault)

    async def _live(self, fault: Strike) -> None:
        self._world.note("strike", str(fault))
        undo = await self.begin(fault)
        await asyncio.sleep(fault.seconds)
        self._world.note("relief", str(fault))
        await undo()

    # --- faults that ``cluster.faults.fault`` implements ------------------------------------------------------------

    async def _install(self, fault: Strike) -> End:
        fault_id = f"fault-{next(self._numbers)}"
        self._world.faults.add(fault_id, fault_of(fault))

        async def remove() -> None:
            self._world.faults.remove(fault_id)

        return remove

    # --- machine faults ---------------------------------------------------------------------------------------------

    async def _down(self, fault: Strike, *, crash: bool) -> End:
        (node,) = fault.places
        await self._world.take_down(node, crash=crash)
        return lambda: self._world.let_up(node)

    async def _crash_in_fsync(self, fault: Strike) -> End:
        """Slow the disk down so that unsynced writes accumulate, then cut the power."""
        undo_slow_disk = await self._install(
            Strike(fault.at, Trouble.SLOW_DISK, fault.places, fault.seconds, fault.amount)
        )
        await asyncio.sleep(fault.seconds / 2)
        undo = await self._down(fault, crash=True)
        await undo_slow_disk()
        return undo

    async def _damage(self, fault: Strike) -> End:
        (node,) = fault.places
        undo = await self._down(fault, crash=True)
        self._world.damaging(node)
        if fault.trouble is Trouble.WIPE:
            self._world.disks[node].wipe()
        for _ in range(int(fault.amount)):
            self._world.note("rot", f"{node}: {self._world.disks[node].rot()}")
        return undo

    async def _rot_rows(self, fault: Strike) -> End:
        (name,) = fault.places
        node = self._world.node(name)
        if node is not None and node.items.damaged is None:
            self._world.damaging(name)
            try:
                self._world.note("rot", f"{name}: {node.items.damage()} items")
            except TableDamaged as error:
                node.condemn(str(error))
        return _nothing

    async def _zones_off(self, fault: Strike) -> End:
        names = self._world.config.zones if fault.trouble is Trouble.REGION_OFF else fault.places
        await self._world.zones_off(*names)

        async def power_on() -> None:
            await asyncio.gather(*(self._world.zone_on(name) for name in names))

        return power_on

    async def _pause(self, fault: Strike) -> End:
        (node,) = fault.places
        zone = self._world.zones.get(self._world.zone_of[node])
        if zone is None or not zone.components.up(node):
            return _nothing
        zone.components.pause(node)

        async def resume() -> None:
            zone.components.resume(node)

        return resume

    async def _break_link(self, fault: Strike) -> End:
        repair = self._world.network.break_link(*fault.places)

        async def undo() -> None:
            repair()

        return undo

    async def _clock(self, fault: Strike) -> End:
        (node,) = fault.places
        self._world.clocks[node].run_at(1.0 + RATE_BOUND * fault.amount)
        return _nothing

    async def _table(self, _fault: Strike) -> End:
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
        await self._through_any(lambda router: router.create_table(table))

        async def delete() -> None:
            await self._through_any(lambda router: router.delete_table(name))

        return delete

    async def _through_any(self, work: Callable[..., Awaitable[object]]) -> None:
        zone = next(iter(self._world.zones), None)
        router = self._world.router(zone) if zone else None
        if zone is None or router is None:
            return
        try:
            await self._world.through(zone, work(router))  # type: ignore[arg-type]
        except (StoreError, ConnectionError, TimeoutError) as error:
            self._world.note("refused", f"{type(error).__name__} {error}")


def fault_of(fault: Strike) -> Fault:
    """Convert a planned fault to the fault model of the real store."""
    is_network_fault = fault.trouble in (Trouble.CUT, Trouble.CUT_ONE_WAY, Trouble.DROP, Trouble.DELAY)
    target: dict[str, object] = (
        dict(zip(("from", "to"), map(_end, fault.places), strict=True))
        if is_network_fault
        else {"node": fault.places[0]}
    )
    extra: dict[Trouble, dict[str, object]] = {
        Trouble.CUT: {"kind": "partition"},
        Trouble.CUT_ONE_WAY: {"kind": "partition", "one_way": True},
        Trouble.DROP: {"kind": "drop", "probability": fault.amount},
        Trouble.DELAY: {"kind": "delay", "ms": fault.amount * 1000.0},
        Trouble.SLOW_DISK: {"kind": "slow_disk", "factor": max(1.0, fault.amount)},
        Trouble.FULL_DISK: {"kind": "disk_full"},
        Trouble.STALL_ARCHIVE: {"kind": "archive_stall"},
        Trouble.SKEW: {"kind": "skew", "seconds": fault.amount},
    }
    return Fault.model_validate({**target, **extra[fault.trouble]})


def _end(place: str) -> object:
    """Return one end of a network path: a component's name, or for a zone a selector of all its components."""
    return place if "-" in place else {"zone": place}

"""A simulation workload that checks the store's rate limiting (shell).

One client reads a table faster than the table's limit, and must be throttled. Another client writes more slowly than
the limit, and must never be throttled. At a random time, the admission control service, which divides the limit among
the routers, goes down for a while.
"""

import asyncio
import contextlib

from cluster.admission.limits import ON_DEMAND_BURST_SECONDS
from cluster.contract.admission import Throttled
from cluster.contract.store import ItemKey, KeyAttribute, StoreError, Table, TableOptions, WriteRequest
from cluster.faults.fault import Fault, FaultKind
from cluster.routing.router import RouterBack
from tests.simulation.store.driven_world import DrivenWorld

UNITS_PER_SECOND = 2
CHECKED_SECONDS = 12.0
"""The length of the final part of the run, in which the limit is checked.

During faults, routers that cannot agree on an admission server may each admit the whole rate.
"""
LIMITED = Table(
    name="limited",
    id="limited",
    hash_key=KeyAttribute("pk", "S"),
    range_key=None,
    partitions=(),
    created_at=0.0,
    options=TableOptions(on_demand_limits=(UNITS_PER_SECOND, UNITS_PER_SECOND)),
)
_KEY = ItemKey(b"k")
_PUT = WriteRequest(operation="PutItem", parameters={"Item": {"pk": {"S": "k"}}})


class ThrottlingWorkload:
    """Checks that a reader above the limit is held to it, and that a writer below the limit is never throttled."""

    def __init__(self, world: DrivenWorld) -> None:
        self._world, self._rng = world, world.rng_for("throttling")
        self._now = asyncio.get_running_loop().time
        self._read_times: list[float] = []
        self._until = 0.0

    async def run(self, until: float) -> None:
        """Read at four times the limit and write at half of it, through any router."""
        self._until = until
        await asyncio.gather(
            self._run_customer(4 * UNITS_PER_SECOND, writes=False),
            self._run_customer(UNITS_PER_SECOND / 2, writes=True),
            self._run_admission_outage(),
        )

    async def check(self) -> None:
        """Check that the reader got no more than its rate and its burst."""
        admitted = sum(at > self._until - CHECKED_SECONDS for at in self._read_times)
        limit = UNITS_PER_SECOND * (CHECKED_SECONDS + ON_DEMAND_BURST_SECONDS) + len(self._world.topology.routers)
        if admitted > limit:
            problem = f"{admitted} reads in {CHECKED_SECONDS:g} s at a limit of {UNITS_PER_SECOND} a second"
            self._world.verdict.record_violation("limit_holds", self._now(), problem)

    async def _run_admission_outage(self) -> None:
        await asyncio.sleep(self._rng.uniform(0.0, 25.0))
        self._world.faults.add("admission", Fault(kind=FaultKind.ADMISSION_DOWN))
        await asyncio.sleep(self._rng.uniform(1.0, 20.0))
        self._world.faults.remove("admission")

    async def _run_customer(self, rate: float, *, writes: bool) -> None:
        while self._now() < self._until:
            await asyncio.sleep(1 / rate)
            zone = self._rng.choice(self._world.config.zones)
            if (router := self._world.router(zone)) is not None:
                with contextlib.suppress(StoreError, ConnectionError, TimeoutError):
                    await self._world.run_in_zone(zone, self._write(router) if writes else self._read(router))

    async def _write(self, router: RouterBack) -> None:
        try:
            table = await router.table(LIMITED.name) or await router.create_table(LIMITED)
            await router.write(table, _KEY, _PUT)
        except Throttled as throttle:
            self._world.verdict.record_violation("within_limit_served", self._now(), f"{router.name}: {throttle}")

    async def _read(self, router: RouterBack) -> None:
        if (table := await router.table(LIMITED.name)) is not None:
            await router.read(table, _KEY, strong=True)
            self._read_times.append(self._now())

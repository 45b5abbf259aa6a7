"""A simulation workload that checks that empty router caches put no extra load on the metadata store (shell).

A router looks a table up in the metadata store (MemDS) for every request, even if its cache has the table. The load on
MemDS is thus the same with warm and cold caches, and losing the caches cannot overload it.
"""

import asyncio

from cluster.faults.fault import Fault, FaultKind
from tests.simulation.store.driven_world import DrivenWorld
from tests.simulation.store.region_options import TABLE

REQUESTS = 100
_FAULT = "cold caches"


class ColdCacheWorkload:
    """Checks that each request causes one lookup at MemDS, the metadata store, whether or not it hits the cache."""

    def __init__(self, world: DrivenWorld) -> None:
        self._world, self._rng = world, world.rng_for("cold caches")

    async def run(self, until: float) -> None:
        """Install the cold-cache fault. The region's other clients provide the traffic."""
        self._world.faults.add(_FAULT, Fault(kind=FaultKind.COLD_CACHE, ms=self._rng.choice([0.0, 100.0, 1000.0])))

    async def check(self) -> None:
        """Check that each request makes one lookup, within 5 %, with a cold cache and then with a warm one."""
        await self._check_lookups("cold")
        self._world.faults.remove(_FAULT)
        await self._check_lookups("warm")

    async def _check_lookups(self, cache: str) -> None:
        router = self._world.router(self._rng.choice(self._world.config.zones))
        assert router is not None
        await asyncio.sleep(0.1)
        before = self._lookups()
        await asyncio.gather(*(router.table(TABLE) for _ in range(REQUESTS)))
        await asyncio.sleep(0.1)
        made = self._lookups() - before
        if abs(made - REQUESTS) > 0.05 * REQUESTS:
            problem = f"{REQUESTS} requests to a {cache} cache made {made} lookups"
            self._world.verdict.record_violation("constant_work", asyncio.get_running_loop().time(), problem)

    def _lookups(self) -> int:
        zones = self._world.zones.values()
        return sum(zone.process.memds.lookups.of(cache).value for zone in zones for cache in ("hit", "miss"))

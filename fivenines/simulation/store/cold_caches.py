"""A workload that keeps flushing the routers' caches, and checks that the metadata store's load is constant (shell)."""

import asyncio

from cluster.faults.fault import Fault, FaultKind
from fivenines.simulation.store.world import TABLE, World

REQUESTS = 100
_FAULT = "cold caches"


class ColdCaches:
    """Checks that each request causes one lookup at MemDS, the metadata store, whether or not it hits the cache."""

    def __init__(self, world: World) -> None:
        self._world, self._draw = world, world.draw("cold caches")

    async def run(self, until: float) -> None:  # noqa: ARG002 (the fault stays until the check)
        """Install the cold-cache fault. The region's other clients provide the traffic."""
        self._world.faults.add(_FAULT, Fault(kind=FaultKind.COLD_CACHE, ms=self._draw.choice([0.0, 100.0, 1000.0])))

    async def judge(self) -> None:
        """Check that each request makes one lookup, within 5 %, with a cold cache and then with a warm one."""
        await self._count("cold")
        self._world.faults.remove(_FAULT)
        await self._count("warm")

    async def _count(self, cache: str) -> None:
        router = self._world.router(self._draw.choice(self._world.config.zones))
        assert router is not None
        await asyncio.sleep(0.1)
        before = self._lookups()
        await asyncio.gather(*(router.table(TABLE) for _ in range(REQUESTS)))
        await asyncio.sleep(0.1)
        if abs((made := self._lookups() - before) - REQUESTS) > 0.05 * REQUESTS:
            problem = f"{REQUESTS} requests to a {cache} cache made {made} lookups"
            self._world.verdict.breaks("constant_work", asyncio.get_running_loop().time(), problem)

    def _lookups(self) -> int:
        zones = self._world.zones.values()
        return sum(zone.process.memds.lookups.of(cache).value for zone in zones for cache in ("hit", "miss"))

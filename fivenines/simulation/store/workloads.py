"""Extra workloads: a feature's own tables, customers and final check, in a share of the worlds (shell)."""

from collections.abc import Callable
from typing import Protocol

from fivenines.simulation.store.bank import Bank
from fivenines.simulation.store.cold_caches import ColdCaches
from fivenines.simulation.store.indexing import Indexing
from fivenines.simulation.store.moving import Moving
from fivenines.simulation.store.splitting import Splitting
from fivenines.simulation.store.throttling import Throttling
from fivenines.simulation.store.world import World


class Workload(Protocol):
    """It reports what is wrong to its world's verdict."""

    async def run(self, until: float) -> None:
        """Create tables and use them, from the world's start through all faults, until ``until`` on the loop's clock."""
        ...

    async def judge(self) -> None:
        """Check the result, after calm and before the replicas are compared."""
        ...


WORKLOADS: dict[str, tuple[float, Callable[[World], Workload]]] = {
    "splits": (0.25, Splitting),  # first: its final check waits until the parents are dropped
    "moves": (0.15, Moving),
    "bank": (0.15, Bank),
    "indexes": (0.25, Indexing),
    "throttling": (0.12, Throttling),
    "cold caches": (0.15, ColdCaches),
}
"""By name: the share of the worlds that have it, and what makes it."""


def workloads_of(world: World) -> list[Workload]:
    """The workloads that the world's seed chooses."""
    return [make(world) for name, (share, make) in WORKLOADS.items() if world.draw(f"has {name}").random() < share]

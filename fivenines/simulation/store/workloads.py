"""The store simulation's optional workloads, each of which tests one feature in a fraction of the runs (shell)."""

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
    """A feature's own tables, traffic and final check. It records violations in its world's verdict."""

    async def run(self, until: float) -> None:
        """Create tables and use them from the start of the run, through all faults, until the loop time ``until``."""
        ...

    async def judge(self) -> None:
        """Check the result, after the fault-free period and before the replicas are compared."""
        ...


WORKLOADS: dict[str, tuple[float, Callable[[World], Workload]]] = {
    "splits": (0.25, Splitting),  # first: its final check waits until the parents are dropped
    "moves": (0.15, Moving),
    "bank": (0.15, Bank),
    "indexes": (0.25, Indexing),
    "throttling": (0.12, Throttling),
    "cold caches": (0.15, ColdCaches),
}
"""For each workload: the fraction of runs that include it, and its constructor."""


def workloads_of(world: World) -> list[Workload]:
    """Return the workloads that the world's seed selects."""
    return [
        make(world)
        for name, (probability, make) in WORKLOADS.items()
        if world.draw(f"has {name}").random() < probability
    ]

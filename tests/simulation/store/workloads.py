"""The store simulation's optional workloads, each of which tests one feature in a fraction of the runs (shell)."""

from collections.abc import Callable
from typing import Protocol

from tests.simulation.store.bank import BankWorkload
from tests.simulation.store.cold_caches import ColdCacheWorkload
from tests.simulation.store.driven_world import DrivenWorld
from tests.simulation.store.indexing import IndexWorkload
from tests.simulation.store.moving import ReplicaMoveWorkload
from tests.simulation.store.splitting import SplitWorkload
from tests.simulation.store.throttling import ThrottlingWorkload


class Workload(Protocol):
    """A test of one store feature, with its own traffic and final check. It reports violations to its ``World``."""

    async def run(self, until: float) -> None:
        """Create tables and use them from the start of the run, through all faults, until the loop time ``until``."""
        ...

    async def check(self) -> None:
        """Check the result, after the fault-free period and before the replicas are compared."""
        ...


WORKLOADS: dict[str, tuple[float, Callable[[DrivenWorld], Workload]]] = {
    "splits": (0.25, SplitWorkload),  # first, because its check waits until all splits have finished
    "moves": (0.15, ReplicaMoveWorkload),
    "bank": (0.15, BankWorkload),
    "indexes": (0.25, IndexWorkload),
    "throttling": (0.12, ThrottlingWorkload),
    "cold caches": (0.15, ColdCacheWorkload),
}
"""For each workload: the fraction of runs that include it, and its constructor."""


def choose_workloads(world: DrivenWorld) -> list[Workload]:
    """Return the workloads that the run's seed selects."""
    return [
        make(world)
        for name, (probability, make) in WORKLOADS.items()
        if world.rng_for(f"has {name}").random() < probability
    ]

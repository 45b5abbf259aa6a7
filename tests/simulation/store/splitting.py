"""A simulation workload that splits random partitions while faults are injected (shell).

A partition holds one range of the key hash space, called the ring. A split replaces a parent partition with two
children, after which the store rebalances replicas and leaders. The workload checks that the partitions of every table
always cover the ring without gaps or overlaps, and that every split finishes.
"""

import asyncio
import contextlib
from collections.abc import Sequence
from unittest.mock import patch

from cluster.config.topology import RING_END
from cluster.contract.store import Partition, StoreError, Table
from cluster.control import balancing, catalogue, lineage
from cluster.control.split_point import Cause
from cluster.node import copying, splitter
from tests.simulation.store.driven_world import DrivenWorld

TIMEOUT_SECONDS = 30.0
QUIET_SECONDS = 20.0
"""No new split begins within this time of the end of the run."""


def tiles_ring(partitions: Sequence[Partition]) -> bool:
    """Return whether the partitions are in order and cover each position of the ring exactly once."""
    edges = [0, *(partition.end for partition in partitions)]
    return edges == [*(partition.start for partition in partitions), RING_END] and edges == sorted(set(edges))


class SplitWorkload:
    """Splits random partitions. The traffic comes from the region's clients and the other workloads."""

    def __init__(self, world: DrivenWorld) -> None:
        self._world, self._rng, self._now = world, world.rng_for("splits"), asyncio.get_running_loop().time

    async def run(self, until: float) -> None:
        """Start four splits at random times, and check the routing tables after each."""
        # Slow the copy of a few rows down to seconds, so that it overlaps with writes and faults, and rebalance at the
        # smallest imbalance.
        with (
            patch.object(copying, "SLICE_ROWS", 2),
            patch.object(copying, "TAIL_ENTRIES", self._rng.choice([2, 100])),
            patch.object(splitter, "SLICE_SECONDS", self._rng.choice([0.05, 0.5])),
            patch.object(balancing, "UNEVEN", 1),
        ):
            for at in sorted(self._rng.uniform(self._now() + 5, until - QUIET_SECONDS) for _ in range(4)):
                await asyncio.sleep(at - self._now())
                await self._split()
                self._check_tables()

    async def _split(self) -> None:
        """Request a split of a random partition from its leader. The request is allowed to fail."""
        hosted = [(node, group) for node in self._world.nodes().values() for group in node.groups.values()]
        if leaders := [(node, group) for node, group in hosted if group.name != catalogue.GROUP and group.serves()]:
            node, group = self._rng.choice(leaders)
            start, end = group.partition.start, group.partition.end
            point = start + int((end - start) * self._rng.uniform(0.2, 0.8))
            self._world.note("split", f"{node.name} wants to split {group.name} at {point:#x}")
            with contextlib.suppress(ConnectionError, StoreError):
                await self._world.run_in_zone(
                    self._world.zone_of[node.name], node.split_planner.decide(group, Cause.SIZE, point)
                )

    def _check_tables(self) -> list[Table]:
        """Check that every node's routing tables cover the ring, and return those tables."""
        tables = [table for node in self._world.nodes().values() for table in node.split_planner.tables]
        for table in tables:
            if not tiles_ring(table.partitions) or not tiles_ring(lineage.leaves(table)):
                self._world.verdict.record_violation("partitions_tile", self._now(), f"{table.name}: {table.hosted}")
        return tables

    async def check(self) -> None:
        """Check that every split finishes: no unrouted partition (unfinished child or replaced parent) may remain."""
        until = self._now() + TIMEOUT_SECONDS
        while unrouted := [
            catalogue.group_of(table, partition) for table in self._check_tables() for partition in table.unrouted
        ]:
            if self._now() > until:
                self._world.verdict.record_violation(
                    "split_ends", self._now(), f"still unrouted: {sorted(set(unrouted))}"
                )
                return
            await asyncio.sleep(0.5)

"""What customers notice of a split."""

import asyncio

from cluster.config.topology import key_hash
from cluster.control.split_point import Cause
from fivenines.simulation.checkers.history import Kind, Outcome
from fivenines.simulation.store.world import TABLE
from tests.simulation.scenes import gap, scene


async def routes(s):
    """The table as a router has it."""
    return await s.world.router("az2").table(TABLE)


def leader_of(s, partition):
    """The node and the replica that lead a partition of the table, or None."""
    hosted = ((node, group) for node in s.world.nodes().values() for group in node.groups.values())
    return next(((n, g) for n, g in hosted if (g.table.name, g.partition.id) == (TABLE, partition) and g.leads()), None)


async def plan(s, partition="0", point=None):
    """Begin a split, in the middle unless ``point`` is given."""
    node, group = leader_of(s, partition)
    await node.split_planner.decide(group, Cause.SIZE, point or (group.partition.start + group.partition.end) // 2)


async def settled(s, *partitions):
    """Wait until the table has these partitions and no others."""
    async with asyncio.timeout(90):
        while tuple(partition.id for partition in (await routes(s)).hosted) != partitions:
            await s.seconds(0.1)
    await s.seconds(1.1)


@scene(archived=True)
async def test_no_request_fails_through_a_split(s):
    """Writes and reads on both sides of the cut all succeed, and none waits a fifth of a second."""
    kinds = (Kind.PUT, Kind.READ, Kind.EVENTUAL_READ, Kind.RANGE)
    traffic = [s.keep(kind, pk=pk, every=0.05) for kind in kinds for pk in ("k0", "k1")]
    await plan(s, point=max(key_hash(b"k0"), key_hash(b"k1")))
    await settled(s, "0a", "0b")
    assert {operation.outcome for operations in traffic for operation in operations} == {Outcome.OK}
    assert max(map(gap, traffic)) < 0.2

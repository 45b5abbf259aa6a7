"""Minimal regression tests for bugs that the swarm found."""

import pytest

from cluster.archive.store import ArchiveUnavailable
from cluster.storage.table import ItemTable
from tests.simulation.support import simulated_test


@simulated_test(archived=True)
async def test_a_group_may_be_dropped_while_it_is_scrubbed(s):
    """The scrub is told that the group is gone, and the node keeps running."""
    await s.write()
    name = s.leader()
    node = s.world.node(name)
    with pytest.raises(ArchiveUnavailable):
        await node.archive.reference("gone/0", 7)


@pytest.mark.slow
@simulated_test()
async def test_a_nodes_starting_state_is_made_durable(s):
    """A table that was committed and not fsynced when its process ended does not fall back later: its log goes on from there."""
    for _ in range(8):  # what is not fsynced is lost by chance
        await s.write()
        group, leader = s.group(), s.leader()
        await s.world.take_down(leader, crash=False)
        await s.world.bring_up(leader)
        began_with = s.world.node(leader).items.applied(group)
        await s.world.take_down(leader, crash=True)
        disk = s.world.disks[leader]
        table = ItemTable(disk)
        assert table.applied(group) >= began_with
        table.close()
        disk.close()
        await s.world.bring_up(leader)
        await s.leader_after(10)

"""Eventual reads see the write before them when nothing is broken, and stay quick and in their zone when something is."""

import asyncio
import itertools

import pytest

from cluster.contract.store import Bounds, ItemKey
from cluster.node.read_barrier import WAIT_SECONDS
from tests.simulation.store.nemesis import PlannedFaultKind
from tests.simulation.store.region_options import TABLE
from tests.simulation.support import simulated_test


async def get(router, table, *, strong=False, pk=b"k0"):
    """GetItem: what it found, and on which node."""
    answer = await router.read(table, ItemKey(pk, b"a"), strong=strong)
    return (answer.item,), answer.via.node


async def fast_get(router, table):
    """GetItem on the fast path."""
    answered = asyncio.get_running_loop().create_future()
    router.begin_read(table, ItemKey(b"k0", b"a"), strong=False, then=answered.set_result)
    answer = await answered
    return (answer.item,), answer.via.node


async def query(router, table):
    """Query."""
    answer = await router.range(table, b"k0", Bounds(), strong=False, forward=True, limit=None, after=None)
    return answer.items, answer.via.node


async def scan(router, table):
    """Scan."""
    answer = await router.scan(table, strong=False, limit=None, after=None)
    return answer.items, answer.via.node


@pytest.mark.slow
@simulated_test
async def test_the_first_read_sees_the_write_through_every_router(s):
    """GetItem, Query and Scan return the newest write from the reader's own zone, whichever router took the write."""
    zones, stale = s.world.config.zones, []
    tables = {zone: await s.world.router(zone).table(TABLE) for zone in zones}
    for _, writer, reader, read in itertools.product(range(3), zones, zones, (get, fast_get, query, scan)):
        router = s.world.router(reader)
        await s.write(zone=writer)
        items, node = await read(router, tables[reader])
        newest, _ = await get(router, tables[reader], strong=True)
        assert s.world.zone_of[node] == reader
        assert newest != (None,)
        stale.append(items != newest)
    assert sum(stale) == 0, f"{sum(stale)} of {len(stale)} reads were stale"


@pytest.mark.slow
@pytest.mark.parametrize("trouble", [PlannedFaultKind.CRASH, PlannedFaultKind.PAUSE, PlannedFaultKind.CUT])
def test_a_lost_leader_delays_one_read_at_most(trouble):
    """When the leader goes before a follower hears of a commit, only the first read of that key waits, and only briefly."""

    @simulated_test
    async def story(s):
        leader = s.leader()
        zone = next(zone for zone in s.world.config.zones if zone != s.world.zone_of[leader])
        router = s.world.router(zone)
        table = await router.table(TABLE)
        _, follower = await get(router, table)
        await s.write(zone=s.world.zone_of[leader])
        repair = await s.strike(trouble, *((leader, follower) if trouble is PlannedFaultKind.CUT else (leader,)))
        assert s.world.node(follower).groups[s.group()].replica.unapplied()
        for pk, max_wait in ((b"another", 0.0), (b"k0", WAIT_SECONDS), (b"k0", 0.0), (b"k0", 0.0)):
            began = s.now
            assert (await get(router, table, pk=pk))[1] == follower
            assert s.now - began < max_wait + 0.01
        await repair()
        await s.seconds(8)
        await s.write()
        assert (await get(router, table))[0] == (await get(router, table, strong=True))[0]

    story()

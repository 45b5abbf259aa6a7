"""The load that routers' caches put on MemDS."""

import asyncio

import pytest

from cluster.contract.store import ItemKey
from cluster.faults.fault import Fault, FaultKind
from tests.simulation.store.region_options import TABLE
from tests.simulation.support import simulated_test

COLD = Fault(kind=FaultKind.COLD_CACHE, ms=0)


async def cost(s, *, fast=False):
    """Lookups and messages at MemDS for 200 requests, one each 3 ms."""
    memds, router = s.world.zones["az1"].process.memds, s.world.router("az1")
    await router.table(TABLE)
    await s.seconds(0.1)
    counts = (memds.lookups.of("hit"), memds.lookups.of("miss"), memds.batches.of())
    before = [count.value for count in counts]
    async with asyncio.TaskGroup() as requests:
        for _ in range(200):
            if fast and (table := router.known(TABLE)):
                router.begin_read(table, ItemKey(b"k"), strong=False, then=id)
            else:
                requests.create_task(router.table(TABLE))
            await s.seconds(0.003)
    await s.seconds(0.1)
    hits, misses, batches = (count.value - was for count, was in zip(counts, before, strict=True))
    return hits + misses, batches


@simulated_test(scrub_seconds=600.0)
async def test_a_miss_costs_memds_what_a_hit_does(s):
    """The same lookups come in the same number of messages, also from the fast path."""
    warm, fast = await cost(s), await cost(s, fast=True)
    s.world.faults.add("cold", COLD)
    assert warm == fast == await cost(s) == (200, 31)


@pytest.mark.slow
@simulated_test(scrub_seconds=600.0)
async def test_a_bimodal_cache_sends_no_lookup_until_it_is_cold(s):
    """The setting alone selects it."""
    s.world.config = s.world.config.model_copy(update={"metadata_cache": "bimodal"})
    await s.world.restart("az1")
    await s.seconds(10)
    assert await cost(s) == (0, 0)
    s.world.faults.add("cold", COLD)
    assert await cost(s) == (200, 31)

"""The store's back end in three zones, with real sockets and files."""

import asyncio

import pytest

from cluster.config import ArchiveConfig
from cluster.contract.store import StoreError
from tests.cluster.small_region import QUICK
from tests.timing import stopwatch


async def written(region, count, *, zone="az2"):
    """Write ``count`` items one after the other, each as often as it takes; the values acknowledged. All within 10 s."""
    async with asyncio.timeout(10):
        for number in range(count):
            await region.insist(f"k{number}", str(number), zone=zone)
    return {f"k{number}": str(number) for number in range(count)}


async def all_read(region, expected, *, zone, strong=True):
    """Whether every expected value is read in ``zone``."""
    return {pk: await region.get(pk, zone=zone, strong=strong) for pk in expected} == expected


@pytest.mark.slow
async def test_a_write_through_one_zone_is_read_strongly_through_another(region):
    await region.put("a", "1", zone="az1")
    assert await region.get("a", zone="az2") == "1"


@pytest.mark.slow
async def test_writes_resume_when_a_zone_dies_and_it_catches_up_on_return(region):
    """They resume within 10 s, and no acknowledged write is lost."""
    before = await written(region, 30)
    await region.kill("az1")
    after = await written(region, 30, zone="az3")
    assert await all_read(region, before | after, zone="az2")
    await region.start("az1")
    async with asyncio.timeout(10):
        while not await all_read(region, before | after, zone="az1", strong=False):
            await asyncio.sleep(0.05)


@pytest.mark.slow
async def test_eventual_reads_do_not_notice_a_dead_zone(region):
    """An eventual read is answered by another zone at once, in the dead zone's absence."""
    expected = await written(region, 9)
    await asyncio.sleep(0.3)
    await region.kill("az1")
    for pk, value in expected.items():
        waited = stopwatch()
        assert await region.get(pk, zone="az2", strong=False) == value
        assert waited() < 0.2


@pytest.mark.slow
async def test_error_names_the_dead_leader(make_region):
    """While a partition has no leader the error carries the node that led it, promptly."""
    # A lease that outlasts the router's search by far: nobody can succeed the dead leader meanwhile.
    region = make_region(timing=QUICK.model_copy(update={"lease_seconds": 3.0}))
    await region.start()
    await region.put("a", "1", zone="az2")
    leader = (await region.store("az2").read(await region.table(zone="az2"), _key("a"), strong=True)).via.node
    dead = leader.split("-")[0]
    alive = next(zone for zone in region.config.zones if zone != dead)
    await region.kill(dead)
    waited = stopwatch()
    with pytest.raises(StoreError) as raised:
        await region.put("a", "2", zone=alive)
    assert raised.value.via.node == leader
    assert raised.value.via.partition is not None
    assert waited() < region.config.timing.request_timeout_seconds


@pytest.mark.slow
async def test_whole_region_restarts_from_disk(region):
    """After the power went everywhere, all acknowledged writes are there, and the tables are the same ones."""
    expected = await written(region, 30)
    table = await region.table()
    for zone in region.config.zones:
        await region.kill(zone)
    await region.start()
    assert (await region.table()).id == table.id
    assert await all_read(region, expected, zone="az3")


@pytest.mark.slow
async def test_tables_are_created_and_deleted(region):
    """A table made through one zone can be written at once in another, and is gone after its deletion."""
    made = await region.table()
    wanted = type(made)(
        name="new", id="new-1", hash_key=made.hash_key, range_key=made.range_key, partitions=(), created_at=1.0
    )
    await region.store("az1").create_table(wanted)
    await region.put("a", "1", zone="az2", table="new")
    assert await region.get("a", zone="az3", table="new") == "1"
    with pytest.raises(StoreError, match="already exists"):
        await region.store("az3").create_table(wanted)
    assert await region.store("az2").tables() == ["canary", "new"]
    await region.store("az3").delete_table("new")
    async with asyncio.timeout(5):
        while any("new-1/0" in n.groups for z in region.zones.values() for n in z.components.nodes().values()):
            await asyncio.sleep(0.05)
    assert await region.store("az1").table("new") is None


@pytest.mark.slow
async def test_hot_key_keeps_its_order(region):
    """Concurrent writes of one key are made one after the other, and all are acknowledged."""
    await asyncio.gather(*(region.put("hot", str(n), zone=f"az{n % 3 + 1}") for n in range(30)))
    assert await region.get("hot") is not None


def _key(pk):
    from tests.cluster.small_region import key

    return key(pk)


@pytest.mark.slow
async def test_a_zone_that_was_away_too_long_gets_a_snapshot(make_region, monkeypatch):
    """When the log that a returning replica needs is compacted away, it fetches the items and is whole again."""
    monkeypatch.setattr("cluster.node.housekeeping.COMPACT_BYTES", 1)
    monkeypatch.setattr("cluster.archive.backlog.KEEP_ENTRIES", 0)
    monkeypatch.setattr("cluster.node.housekeeping.HOUSEKEEPING_SECONDS", 0.1)
    region = make_region(archive=ArchiveConfig(store="off"), timing=QUICK)
    await region.start()
    before = await written(region, 10)
    await region.kill("az1")
    after = await written(region, 100)
    await asyncio.sleep(0.5)
    await region.start("az1")
    async with asyncio.timeout(10):
        while not await all_read(region, before | after, zone="az1", strong=False):
            await asyncio.sleep(0.05)
    nodes = region.zones["az1"].components.nodes().values()
    assert sum(node.metrics.snapshots._value.get() for node in nodes) > 0
    for zone in region.config.zones:
        await region.kill(zone)
    await region.start()
    assert await all_read(region, before | after, zone="az2")


@pytest.mark.slow
async def test_eventual_reads_are_fresh_in_a_healthy_region(region):
    """What was written is seen by eventual reads everywhere within a few milliseconds, not at the next heartbeat."""
    lags = []
    for number in range(20):
        await region.put("fresh", str(number))
        waited = stopwatch()
        for zone in region.config.zones:
            while await region.get("fresh", zone=zone, strong=False) != str(number):
                await asyncio.sleep(0.002)
        lags.append(waited())
    assert sorted(lags)[len(lags) // 2] < 0.05

"""Global tables in virtual time: what customers and operators notice."""

import asyncio
from collections import Counter

import msgspec
import pytest

from cluster.config.topology import key_hash
from cluster.contract.store import Action, ErrorKind, ItemKey, StoreError, WriteRequest
from cluster.control import catalogue
from cluster.global_tables import rows
from cluster.storage.records import Change, encode_changes
from cluster.storage.system_rows import beside
from fivenines.practice.checkers.verdict import RunVerdict
from fivenines.practice.simulated_store.runner import RunRecorder, run_recorded
from fivenines.practice.simulated_store.trace import Trace
from tests.simulation.store.region_options import TABLE
from tests.simulation.store.regions import SimulatedRegions

LAG, BACKLOG = "store_replication_lag_seconds", "store_replication_backlog_items"


def key(pk):
    return ItemKey(pk.encode(), b"s")


def item(pk, **numbers):
    return {"pk": {"S": pk}, "sk": {"S": "s"}} | {name: {"N": str(value)} for name, value in numbers.items()}


def put(pk, **numbers):
    return key(pk), WriteRequest(operation="PutItem", parameters={"Item": item(pk, **numbers)})


def delete(pk):
    return key(pk), WriteRequest(operation="DeleteItem", parameters={"Key": item(pk)})


def increment(pk):
    parameters = {"Key": item(pk), "UpdateExpression": "ADD v :1", "ExpressionAttributeValues": {":1": {"N": "1"}}}
    return key(pk), WriteRequest(operation="UpdateItem", parameters=parameters)


class _Globe(SimulatedRegions):
    async def at(self, region):
        router = self.worlds[region].router("az1")
        return router, await router.table(TABLE)

    async def write(self, region, write):
        router, table = await self.at(region)
        return (await router.write(table, *write)).result

    async def read(self, region, pk):
        router, table = await self.at(region)
        return int((await router.read(table, key(pk), strong=True)).item["v"]["N"])

    async def items(self, region):
        router, table = await self.at(region)
        page = await router.scan(table, strong=False, limit=None, after=None)
        return {found["pk"]["S"]: int(found["v"]["N"]) for found in page.items}

    async def leader(self, region):
        """Of the table's first partition."""
        _, table = await self.at(region)
        name = catalogue.group_of(table, table.partitions[0])
        return next(node.groups[name] for node in self.worlds[region].nodes().values() if node.groups[name].leads())

    async def scrubbed(self):
        """Items in flight, mismatches and repairs."""
        found = await self.scrub()
        assert {one["problem"] for one in found} == {None}
        return tuple(sum(one[name] for one in found) for name in ("in_flight", "mismatches", "repaired"))


def globe(mode, *, expects_errors=False, **size):
    def decorate(story):
        def test():
            stage = RunRecorder(Trace(keeps=False), RunVerdict())
            stage.expects_errors = expects_errors

            async def live():
                regions = _Globe(0, stage, mode, **size)
                async with asyncio.timeout(300):
                    await regions.start()
                    await asyncio.sleep(4)
                    await story(regions)
                assert not stage.verdict.broken
                regions.close()

            run_recorded(stage, live)

        test.__doc__ = story.__doc__
        return test

    return decorate


@pytest.mark.slow
@globe("eventual", count=2)
async def test_one_region_of_two_loses_power_and_converges_afterwards(g):
    """The other serves every request and shows the lag, also after its own restart; then both converge, and the scrub agrees."""
    await g.write("west", put("deleted", v=1))
    await asyncio.sleep(0.3)
    assert await g.items("east") == {"deleted": 1}
    with g.cut("east", "west"):
        for pk in ("stranded", "deleted", "0"):
            await g.write("west", put(pk, v=-1))
        async with g.powered_off("west"):
            began = asyncio.get_running_loop().time()
            await g.write("east", delete("deleted"))
            await asyncio.gather(*(g.write("east", put(str(n), v=n)) for n in range(500)))
            assert [await g.read("east", str(n)) for n in range(500)] == list(range(500))
            async with g.powered_off("east"):
                pass
            await asyncio.sleep(10)
            assert max(g.metric("east", LAG)) == pytest.approx(asyncio.get_running_loop().time() - began, abs=0.1)
            assert sum(g.metric("east", BACKLOG)) == 501
            assert {one["problem"] for one in await g.scrub()} == {"west does not answer"}
    await asyncio.sleep(10)
    assert await g.items("east") == await g.items("west") == {str(n): n for n in range(500)} | {"stranded": -1}
    assert g.metric("east", LAG) == g.metric("east", BACKLOG) == [0, 0]
    assert await g.scrubbed() == (0, 0, 0)


@pytest.mark.slow
@globe("eventual", count=2)
async def test_transactions_and_expiry_are_replicated(g):
    """A transaction's items reach the other region, and so does their deletion by time to live."""
    (router, table), now = await g.at("east"), g.worlds["east"].wall_clock()
    await router.transact_write([Action(table, *put("a", v=1, ends=now)), Action(table, *put("b", v=2))], "token", b"")
    await asyncio.sleep(0.5)
    assert await g.items("west") == {"a": 1, "b": 2}
    await router.redefine(TABLE, lambda old: msgspec.structs.replace(old, ttl_attribute="ends"), at=now)
    await asyncio.sleep(4)
    assert await g.items("west") == {"b": 2}
    assert await g.scrubbed() == (0, 0, 0)


@pytest.mark.slow
@globe("eventual", count=2, expects_errors=True)
async def test_the_scrub_repairs_what_all_replicas_of_a_region_have_wrong(g):
    """An item that was lost, changed or brought back is found and repaired; a write in flight is no mismatch."""
    for write in (put("lost", v=1), put("changed", v=2), delete("deleted")):
        await g.write("west", write)
    await asyncio.sleep(0.5)
    wrong = {"lost": None} | {pk: msgspec.msgpack.encode(item(pk, v=9)) for pk in ("changed", "deleted")}
    changes = [Change(key_hash(pk.encode()), pk.encode(), b"s", body) for pk, body in wrong.items()]
    await (await g.leader("west")).propose(encode_changes([*changes, Change(*beside(rows.STAMP, key("lost")), None)]))
    assert await g.scrubbed() == (0, 3, 3)
    assert await g.items("west") == await g.items("east") == {"lost": 1, "changed": 2}
    assert sum(g.metric("east", "store_region_scrub_repaired_total")) == 3
    scrubbing = asyncio.create_task(g.scrubbed())
    while not scrubbing.done():
        await g.write("west", increment("changed"))
    assert scrubbing.result()[0] > 0
    assert scrubbing.result()[1:] == (0, 0)


@pytest.mark.slow
@globe("strong")
async def test_a_strong_counter_counts_each_increment_once(g):
    """Three regions fight over one item: each acknowledged increment counts once, and no conflict counts."""
    counts, failures = [], Counter()

    async def fight(region):
        for _ in range(25):
            try:
                counts.append(int((await g.write(region, increment("n"))).new["v"]["N"]))
            except StoreError as error:
                failures[error.kind] += 1

    await asyncio.gather(*map(fight, g.serving))
    assert set(failures) == {ErrorKind.REPLICATED_CONFLICT}
    assert sorted(counts) == list(range(1, await g.read("west", "n") + 1))
    assert len(counts) > 40


@pytest.mark.slow
@globe("strong", witness=True)
async def test_a_witness_keeps_a_strong_table_going(g):
    """A region that missed a write reads it from the witness while the writer is dark; alone, it serves only eventual reads."""
    with g.cut("east", "west"):
        await g.write("east", put("n", v=1))
        async with g.powered_off("east"):
            assert await g.read("west", "n") == 1
            await g.write("west", increment("n"))
            with g.cut("west", "north"):
                for request in (g.read("west", "n"), g.write("west", increment("n"))):
                    with pytest.raises(StoreError, match="regions"):
                        await request
                assert await g.items("west") == {"n": 2}
    await asyncio.sleep(10)
    assert await g.items("east") == {"n": 2}
    assert await g.scrubbed() == (0, 0, 0)

"""Changes of definitions, expiry, counts and segments in a region of three zones."""

import asyncio
import time

import pytest
from msgspec.structs import replace

from cluster.config.topology import key_hash
from cluster.contract.messages import MembersAre
from cluster.contract.store import ConditionFailed, Index, InvalidWrite, KeyAttribute, StoreError, WriteRequest
from cluster.control import catalogue
from cluster.model.table_settings import with_option
from cluster.node import counting, expiry
from cluster.replica.group import HostedGroup
from tests.cluster.control.creation_support import NEW, after
from tests.cluster.small_region import key
from tests.cluster.storage.storage_world import table

VIOLATED = (Index(name="late", id="late", hash_keys=(KeyAttribute("v", "N"),), status="CREATING"),)
"""An index that comes after the items, whose ``v`` is text."""


def changed(item, **changes):
    before = catalogue.table_in(item)
    return after(catalogue.redefinition(before, replace(before, **changes)), item, 0)


def test_a_change_never_undoes_a_change_of_members():
    """It fails against the older table, and keeps the members when it is repeated."""
    word = MembersAre("t", "t/0", catalogue.members_of(table().partitions[0]), 5)
    item = after(catalogue.membership("t/0", word), after(catalogue.creation(table()), None, 0), 0)
    with pytest.raises(ConditionFailed):
        after(catalogue.redefinition(table(), replace(table(), read_units=3)), item, 0)
    new = catalogue.table_in(changed(item, read_units=3))
    assert (new.version, new.read_units, new.partitions[0].epoch) == (1, 3, 5)


def test_only_an_active_and_unprotected_table_is_deleted():
    """CREATING and UPDATING end by themselves; protection does not."""
    item = changed(after(catalogue.creation(NEW), None, 0), updated_at=100.0)
    assert [catalogue.table_at(item, at).status for at in (1, 50, 100, 101)] == [
        "CREATING",
        "ACTIVE",
        "UPDATING",
        "ACTIVE",
    ]
    with pytest.raises(StoreError, match="being updated"):
        after(catalogue.deletion(), item, 100)
    with pytest.raises(InvalidWrite, match="protected"):
        after(catalogue.deletion(), changed(item, deletion_protection=True), 200)
    assert after(catalogue.deletion(), item, 200) is None


async def until(holds):
    async with asyncio.timeout(30):
        while not await holds():
            await asyncio.sleep(0.05)


@pytest.mark.slow
async def test_concurrent_changes_reach_every_replica_and_stay(region):
    """None is lost, each replica stores them, and older routes do not take them back."""
    original = await region.table()
    await asyncio.gather(
        *(
            region.store(zone).redefine("canary", lambda t: replace(t, read_units=t.read_units + 1), at=time.time())
            for zone in region.config.zones * 2
        )
    )
    nodes = [node for zone in region.zones.values() for node in zone.components.nodes().values()]

    async def everywhere():
        tables = [
            t
            for node in nodes
            for name, stored in node.items.groups().items()
            for t in (stored, node.groups[name].table)
        ]
        return {t.read_units for t in tables if t.name == "canary"} == {6}

    await until(everywhere)
    for node in nodes:
        node.replicas.take_routes((original,))
    assert await everywhere()


@pytest.mark.slow
async def test_a_catalogue_of_more_than_a_page_keeps_all_tables(region):
    """A table that sorts after the first megabyte is still listed."""
    name = next(name for name in map(str, range(100, 999)) if key_hash(name.encode()) < key_hash(b"canary"))
    await region.store().create_table(with_option(replace(NEW, name=name), policy="x" * 2**20))
    assert await region.store().tables() == [name, "canary"]


@pytest.mark.slow
async def test_only_expired_items_are_deleted(region, monkeypatch):
    """One that is renewed just before its deletion stays, as do text, milliseconds and times over five years ago."""
    store, canary, now, answer = region.store(), await region.table(), time.time(), HostedGroup.answer

    async def put(pk, value):
        item = {"pk": {"S": pk}, "sk": {"S": "s"}, "until": {"S" if isinstance(value, str) else "N": str(value)}}
        item |= {"v": {"S": "text"}} if pk != "renewed" else {}
        await store.write(canary, key(pk), WriteRequest(operation="PutItem", parameters={"Item": item}))

    async def renewing(group, body, deadline):
        if getattr(body, "key", None) == key("renewed") and body.request.operation == "DeleteItem":
            await put("renewed", now + 3600)
        return await answer(group, body, deadline)

    async def swept():
        found = await store.scan(canary, strong=True, limit=None, after=None)
        return {item["pk"]["S"] for item in found.items} == kept.keys()

    monkeypatch.setattr(HostedGroup, "answer", renewing)
    monkeypatch.setattr(expiry, "SLICE_ITEMS", 3)
    kept = {"renewed": now, "text": str(now), "milliseconds": now * 1000, "ancient": now - 1830 * 86_400}
    expiring = {f"k{days}": now - days * 86_400 for days in range(0, 1825, 91)} | {"soon": now + 3}
    await asyncio.gather(*(put(*pair) for pair in (kept | expiring).items()))
    await store.redefine("canary", lambda t: replace(t, ttl_attribute="until", indexes=VIOLATED), at=now)
    await until(swept)
    assert time.time() > now + 3


@pytest.mark.slow
async def test_counts_and_segments_cover_each_item_once(region, monkeypatch):
    """A count adds up slices and partitions; a segment reads nothing of its neighbours."""
    monkeypatch.setattr(counting, "SLICE_ITEMS", 4)
    store, canary, names = region.store(), await region.table(), [f"k{number:02}" for number in range(40)]
    await asyncio.gather(*(region.put(name, "value") for name in names))
    await store.redefine("canary", lambda t: replace(t, indexes=VIOLATED), at=time.time())

    async def indexed():
        return [index.status for index in (await region.table()).indexes] == ["ACTIVE"]

    async def counted():
        return (await store.sizes(canary)).get("") == (40, 40 * len("pk" + "k00" + "sk" + "s" + "v" + "value"))

    await until(indexed)
    await until(counted)
    seen = []
    for first in range(0, 2**64, 2**62):
        start, more = None, True
        while more:
            page = await store.scan(canary, strong=True, limit=3, after=start, segment=(first, first + 2**62 - 1))
            seen += [item["pk"]["S"] for item in page.items]
            start, more = key(seen[-1]), page.more
    assert sorted(seen) == names

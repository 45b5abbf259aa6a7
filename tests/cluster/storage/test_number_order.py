"""Numeric sort keys come in the order of numbers, also from the files of older versions."""

import asyncio
import contextlib
import json
import random
import tarfile
from decimal import Decimal
from pathlib import Path

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from cluster.archive.directory import DirectoryStore
from cluster.archive.restore import read_table
from cluster.config.topology import key_hash
from cluster.contract.store import Bounds, ItemKey, KeyAttribute, WriteRequest
from cluster.model.attributes import key_of_item
from cluster.model.numbers import sortable
from cluster.storage.format import check
from cluster.storage.number_order import INDEX
from cluster.storage.table import ItemTable
from cluster.storage.worker import ThreadWorker
from fivenines.practice.simulated_store.disk import SimulatedDisk
from tests.cluster.storage.storage_world import GROUP, put, table

FIXTURE = Path(__file__).parents[2] / "promises/fixtures/bb358b5-numbers.tar.xz"
GAMES = ("-100", "-105", "-1", "7")
FIRST = dict.fromkeys(("-120", "-105", "-100", "-2.05", "-2", "-1.01", "-1", "0", "3"), "first")
LAST = FIRST | {"-100": "second", "-2": None, "-1": "third", "-2.05": None, "-100.5": "third"}
# Few different digits and exponents, so that one number often continues another.
NUMBERS = st.builds(
    "{}.{}E{}".format,
    st.sampled_from(["-1", "-1", "-9", "1", "9"]),
    st.text("019", max_size=2) | st.text("0123456789", max_size=37),
    st.sampled_from([0, 0, 0, 2, -130, 125]),
).map(Decimal) | st.just(Decimal(0))


def hosting(disk, key_type="N"):
    """An item table with one group."""
    items = ItemTable(disk)
    items.host(GROUP, msgspec.structs.replace(table(), range_key=KeyAttribute("sk", key_type)))
    return items


def key(number):
    """A number's key, if there is a number."""
    return None if number is None else sortable(str(number))


def queried(items, bounds, *, forward=True, limit=None):
    """The bodies of the partition key ``a``, page after page; each is its item's sort key."""
    found = []
    for _ in range(100):
        after = found[-1] if found else None
        page = items.range(GROUP, key_hash(b"a"), b"a", bounds, forward=forward, limit=limit, after=after)
        found += page.bodies
        if not page.more:
            break
    return found


@pytest.mark.slow
@settings(deadline=None)
@given(st.sets(NUMBERS, min_size=8, max_size=25), st.integers(1, 9), st.data())
def test_queries_and_scans_order_numbers_as_decimal_does(numbers, limit, data):
    """For any numbers, bounds, direction and size of page."""
    ordered, games = sorted(numbers), sorted((b"a", b"b"), key=key_hash)
    rows = [ItemKey(game, key(n)) for game in games for n in ordered]
    low, high = (data.draw(st.none() | st.sampled_from(ordered) | NUMBERS) for _ in range(2))
    with_low, with_high = data.draw(st.booleans()), data.draw(st.booleans())
    bounds = Bounds(lower=key(low), lower_inclusive=with_low, upper=key(high), upper_inclusive=with_high)
    above = [n for n in ordered if low is None or n > low or (with_low and n == low)]
    wanted = [key(n) for n in above if high is None or n < high or (with_high and n == high)]
    with contextlib.closing(hosting(SimulatedDisk("n", None, random.Random(0)))) as items:
        for lsn, row in enumerate(rows, start=1):
            put(items, lsn, row.partition_key, row.sort_key, row.sort_key)
        assert queried(items, bounds, limit=limit) == wanted
        assert queried(items, bounds, forward=False, limit=limit) == wanted[::-1]
        for seen, after in enumerate([None, *rows]):
            page = items.page(GROUP, hash_=key_hash(after.partition_key) if after else 0, after=after, limit=limit)
            assert list(page.bodies) == [row.sort_key for row in rows[seen : seen + limit]]


def test_binary_keys_that_look_like_numbers_keep_the_order_of_bytes():
    """The table's definition decides, not the key."""
    keys = sorted([b"\x00", key(-100), key(-105), key(1)])
    with contextlib.closing(hosting(SimulatedDisk("n", None, random.Random(0)), "B")) as items:
        for lsn, one in enumerate(keys, start=1):
            put(items, lsn, b"a", one, one)
        assert queried(items, Bounds()) == keys


@pytest.mark.slow
def test_a_crash_at_any_step_of_the_upgrade_loses_nothing():
    """The next start builds the index, and takes nothing for damage."""
    keys = [key(n) for n in range(-300, 0)]
    crashes = 0
    for steps in range(30):
        disk = SimulatedDisk("n", None, random.Random(steps))
        items = hosting(disk)
        items._db.execute(f"DROP INDEX {INDEX}")
        for lsn, one in enumerate(keys, start=1):
            put(items, lsn, b"a", one, one)
        items.commit()
        items.make_durable()
        items.close()
        disk.close()
        disk.fail_after(steps)
        try:
            ItemTable(disk).close(crash=True)
        except OSError:
            crashes += 1
        disk.power_off()
        disk.close()
        with contextlib.closing(ItemTable(disk)) as items:
            assert (items.set_aside, queried(items, Bounds())) == (None, keys)
    assert 3 < crashes < 30


async def assert_holds(store, scores, values):
    """Every game has these values in the order of their keys, and each item is found by its key."""
    for game in GAMES:
        found = await store.range(scores, key(game), Bounds(), strong=True, forward=True, limit=None, after=None)
        wanted = [(n, values[n]) for n in sorted(values, key=Decimal) if values[n]]
        assert [(item["n"]["N"], item["v"]["S"]) for item in found.items] == wanted
        for item in found.items:
            assert (await store.read(scores, key_of_item(scores, item), strong=True)).item == item


async def write(store, scores, items):
    """Put the items."""
    requests = {key_of_item(scores, i): WriteRequest(operation="PutItem", parameters={"Item": i}) for i in items}
    await asyncio.gather(*(store.write(scores, *request) for request in requests.items()))


@pytest.mark.slow
async def test_the_store_and_archive_of_bb358b5_come_in_order(tmp_path, make_region):
    """Old rows and unapplied entries are in order and can be overwritten, the scrub is clean, and a restore is in order."""
    with tarfile.open(FIXTURE) as packed:
        packed.extractall(tmp_path)
    assert check(tmp_path) == 2
    region = make_region(tables=())
    await region.start()
    store, scores = region.store(), await region.table("scores")
    await assert_holds(store, scores, LAST)
    await write(store, scores, [{"game": {"N": game}, "n": {"N": "-105"}, "v": {"S": "new"}} for game in GAMES])
    await assert_holds(store, scores, LAST | {"-105": "new"})

    scrubs = {name: one for zone in region.zones.values() for name, one in (await zone.admin.scrub()).items()}
    assert len(scrubs) == len(scores.partitions) + 1
    assert {(one["complete"], one["clean"], one["reference"]) for one in scrubs.values()} == {(True, True, "compared")}
    assert not list(tmp_path.glob("*/*.damaged*"))

    at, worker = json.loads((tmp_path / "times.json").read_text())["first"], ThreadWorker("restore")
    restored = await read_table(DirectoryStore(tmp_path / "archive"), "scores", worker, at=at)
    await worker.close()
    copy = await store.create_table(msgspec.structs.replace(restored.table, name="copy", id="copy", partitions=()))
    await write(store, copy, restored.items())
    await assert_holds(store, copy, FIRST)

"""The keys of secondary indexes, their rows on a replica, and the merge over partitions."""

from base64 import b64encode
from decimal import Decimal
from types import SimpleNamespace

import apsw
import msgspec
import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from msgspec.structs import replace
from prometheus_client import CollectorRegistry

from cluster.contract.messages import IndexRow, IndexRowsAre, ReadIndex, Refused
from cluster.contract.store import ErrorKind, Index, IndexRange, KeyAttribute, Partition, StoreError, Via
from cluster.indexes.keys import encoded
from cluster.replica.index_requests import read_index
from cluster.routing import index_reads
from cluster.scrub.indexes import IndexUpkeep
from cluster.scrub.metrics import ScrubMetrics
from cluster.storage.disk import RealDisk
from cluster.storage.rows import place_of
from cluster.storage.table import PAGE_BYTES, CorruptItem, ItemTable
from tests.cluster.storage.storage_world import GROUP, DiskTrouble, put, table

NUMBER, BINARY = KeyAttribute("n", "N"), KeyAttribute("b", "B")
INDEX = Index(name="numbers", id="1", hash_keys=(KeyAttribute("sk", "S"),), range_keys=(NUMBER,))
INDEXED = replace(table(), indexes=(INDEX,))
EVERYTHING = IndexRange(lower=b"", upper=b"\xff")
ALL = list(range(250))
numbers = st.builds(
    lambda digits, exponent: Decimal(f"{digits}e{exponent}"),
    st.integers(-120, 120) | st.integers(1 - 10**38, 10**38 - 1),
    st.integers(-2, 2) | st.integers(-130, 88),
)
binaries = st.lists(st.sampled_from([0, 1, 255]), max_size=3).map(bytes)


@pytest.mark.slow
@given(st.lists(st.tuples(numbers, binaries), max_size=12))
@example(
    [(Decimal(text), b"\xff") for text in ("-100", "-105", "1e-130", "-1e-130", "9.9e125", "-9.9e125", "0", "1.0", "1")]
)
def test_joined_values_sort_as_tuples(pairs):
    """Numbers sort as Decimal does and binaries as bytes do, whichever comes first."""
    keys = {(n, b): (encoded(NUMBER, {"N": str(n)}), encoded(BINARY, {"B": b64encode(b).decode()})) for n, b in pairs}
    assert sorted(pairs, key=lambda pair: b"".join(keys[pair])) == sorted(pairs)
    assert sorted(pairs, key=lambda pair: b"".join(keys[pair][::-1])) == sorted(pairs, key=lambda pair: pair[::-1])


def write(items, key, number):
    body = msgspec.msgpack.encode({"pk": {"S": str(key)}, "sk": {"S": "s"}, "n": {"N": str(number)}})
    put(items, items.applied(GROUP) + 1, str(key).encode(), b"s", None if number is None else body)


def indexed(items):
    answer, _ = read_index(items, ReadIndex(GROUP, INDEX.id, EVERYTHING, PAGE_BYTES))
    return None if isinstance(answer, Refused) else [int(msgspec.msgpack.decode(r.body)["n"]["N"]) for r in answer.rows]


def finish(items):
    (build,), slices = items.indexes.builds(), 0
    while build.cursor is not None:
        assert indexed(items) is None
        items.indexes.backfill(build)
        slices += 1
    return slices


@pytest.fixture
def trouble():
    """Of the disk."""
    return DiskTrouble()


@pytest.fixture
def items(tmp_path, trouble):
    """Three slices of items and a system row, with an index that is not backfilled yet."""
    made = ItemTable(RealDisk(tmp_path, "n", trouble))
    made.host(GROUP, table())
    put(made, 1, b"", b"system", b"no item")
    for number in ALL:
        write(made, number, number)
    made.host(GROUP, INDEXED)
    yield made
    made.close(crash=True)


def test_a_backfill_resumes_after_a_crash_and_follows_writes(items, tmp_path):
    """It goes on from its last commit. Writes on both sides of its cursor count."""
    items.indexes.backfill(*items.indexes.builds())
    items.commit()
    items.indexes.backfill(*items.indexes.builds())
    items.close(crash=True)
    again = ItemTable(RealDisk(tmp_path, "n"))
    for number in range(40):
        write(again, number, -number if number % 2 else None)
    assert finish(again) == 2
    assert indexed(again) == [*range(-39, 0, 2), *ALL[40:]]
    again.close()


def test_a_snapshot_restarts_the_index_and_old_rows_are_swept(items):
    """Nothing stays of a replaced or dropped index."""
    rows, _ = items.rows(GROUP, None)
    finish(items)
    write(items, 1, 999)
    items.install(GROUP, rows, 1000)
    assert (finish(items), indexed(items)) == (3, ALL)
    items.drop(GROUP)
    while items.indexes.sweep():
        pass
    assert items._rows("SELECT build FROM index_rows UNION SELECT build FROM index_builds") == []


def test_a_snapshot_in_slices_replaces_every_item_and_no_stale_index_answers(items):
    rows, _ = items.rows(GROUP, None)
    for number in range(300):
        write(items, number, 999)
    finish(items)
    items.preload(GROUP, rows[:100], None)
    assert indexed(items) is None
    items.preload(GROUP, rows[100:200], place_of(rows[99]))
    items.install(GROUP, rows[200:], 1000, after=place_of(rows[199]))
    finish(items)
    assert (items.rows(GROUP, None)[0], indexed(items)) == (rows, ALL)


def test_a_full_disk_loses_nothing_of_an_index(items, trouble):
    """Not even the SQLite tables that the refused transaction created."""
    finish(items)
    trouble.full = True
    with pytest.raises(apsw.Error):
        items.commit()
    trouble.full = False
    items.commit()
    assert (indexed(items), items.indexes.size(*items.indexes.builds())[0]) == (ALL, len(ALL))


def test_a_damaged_item_is_neither_skipped_nor_served(items):
    """The backfill waits for its repair."""
    for work in (finish, indexed):
        items.damage()
        with pytest.raises(CorruptItem):
            work(items)
        items.repair()
        finish(items)
    assert indexed(items) == ALL


async def test_the_scrub_repairs_and_counts_wrong_rows(items):
    """A missing row, a misplaced one, and one without an item."""
    finish(items)
    items._do("DELETE FROM index_rows WHERE pk = ?", (b"7",))
    items._do("UPDATE index_rows SET key = x'00' WHERE pk = ?", (b"8",))
    items._do("INSERT INTO index_rows VALUES (1, ?, x'ff', x'', x'00', 5)", (2**63 - 1,))
    registry = CollectorRegistry()
    upkeep = IndexUpkeep(SimpleNamespace(name="n", items=items), ScrubMetrics(registry, lambda: None), lambda: False)
    for _ in range(2):
        await upkeep.scrub()
        assert registry.get_sample_value("store_scrub_index_repaired_total") == 3
    assert (indexed(items), items.indexes.size(*items.indexes.builds())[0]) == (ALL, len(ALL))


def partitioned(count):
    return replace(INDEXED, partitions=tuple(Partition(str(n), n, n + 1, ()) for n in range(count)))


@pytest.mark.parametrize("run_length", [1, 37, 1000])
async def test_a_merge_moves_few_rows_and_survives_a_split(run_length):
    """A page costs at most three times its rows, spread or not, and its cursor holds for twice the partitions."""
    moved = []

    async def ask(asked, partition, question):
        own = [n for n in range(1000) if n // run_length % len(asked.partitions) == partition.start]
        rows = [IndexRow(n.to_bytes(2), 10, msgspec.msgpack.encode({"n": n})) for n in own]
        rows, limit = [row for row in rows if row.key >= question.wanted.lower], question.wanted.limit
        moved.extend(rows[:limit])
        return IndexRowsAre(tuple(rows[:limit]), len(rows) > limit), Via()

    wanted = replace(EVERYTHING, limit=200)
    first = await index_reads.read_index(ask, partitioned(8), INDEX, wanted)
    second = await index_reads.read_index(ask, partitioned(16), INDEX, wanted.after((199).to_bytes(2)))
    assert [item["n"] for item in first.items + second.items] == list(range(400))
    assert len(moved) <= 3 * 400


async def test_a_page_fails_when_one_partition_does():
    """It is never answered with a gap."""

    async def ask(_table, partition, _question):
        return Refused(ErrorKind.THROTTLED) if partition.start else IndexRowsAre((), more=False), Via()

    with pytest.raises(StoreError, match="throttled"):
        await index_reads.read_index(ask, partitioned(2), INDEX, EVERYTHING)


def test_a_node_opens_whichever_page_is_damaged(items, tmp_path):
    """Damage that the opening meets sets the table aside; it never ends the zone."""
    finish(items)
    items.commit()
    items.checkpoint()
    whole, set_aside = (tmp_path / "items.db").read_bytes(), 0
    for at in range(2000, len(whole), 4096):
        folder = tmp_path / str(at)
        folder.mkdir()
        (folder / "items.db").write_bytes(whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1 :])
        opened = ItemTable(RealDisk(folder, "n"))
        set_aside += opened.set_aside is not None
        opened.close(crash=True)
    assert 0 < set_aside < len(whole) // 4096

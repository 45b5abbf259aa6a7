"""What customers notice of a split or a move."""

import asyncio
import itertools
from collections import Counter
from unittest.mock import patch

import pytest
from msgspec.structs import replace

from cluster.archive import audit, backlog
from cluster.archive.memory import MemoryStore
from cluster.archive.restore import read_table
from cluster.config import SplitConfig
from cluster.config.topology import RING_END, key_hash
from cluster.contract.formats import OLDEST
from cluster.contract.store import Action, Index, IndexRange, ItemKey, KeyAttribute, WriteRequest
from cluster.control import lineage
from cluster.control.healing import Move
from cluster.control.split_point import Cause
from cluster.node import autoadmin, copying, hosting, housekeeping, split_planner, splitter
from cluster.replica.cutover import Stage
from cluster.storage import snapshot
from cluster.transactions import intents
from fivenines.practice.checkers.history import OperationKind, OperationOutcome
from fivenines.practice.simulated_store.world import InlineWorker
from tests.simulation.store.region_options import TABLE
from tests.simulation.support import gap, simulated_test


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


@pytest.mark.slow
@simulated_test(archived=True)
async def test_no_request_fails_through_a_split(s):
    """Writes and reads on both sides of the cut all succeed, and none waits a fifth of a second."""
    kinds = (OperationKind.PUT, OperationKind.READ, OperationKind.EVENTUAL_READ, OperationKind.RANGE)
    traffic = [s.keep(kind, pk=pk, every=0.05) for kind in kinds for pk in ("k0", "k1")]
    await plan(s, point=max(key_hash(b"k0"), key_hash(b"k1")))
    await settled(s, "0a", "0b")
    assert {operation.outcome for operations in traffic for operation in operations} == {OperationOutcome.OK}
    assert max(map(gap, traffic)) < 0.2


async def fill(s, count):
    """Write so many items; their keys in ring order."""
    keys = [f"item-{number}" for number in range(count)]
    for key in keys:
        await s.write(key)
    return sorted(["k0", *keys], key=lambda key: key_hash(key.encode()))


async def scan(s, table, after=None, **how):
    """The keys that a scan in small pages finds."""
    page = await s.world.router("az2").scan(table, limit=3, after=after and ItemKey(after.encode(), b"a"), **how)
    keys = [item["pk"]["S"] for item in page.items]
    return keys + await scan(s, table, keys[-1], **how) if page.more else keys


def decisions(s):
    """What the nodes' metrics say was decided."""
    families = (family for node in s.world.nodes().values() for family in node.metrics.split_decisions.collect())
    return {(sample.labels["cause"], sample.labels["decision"]) for family in families for sample in family.samples}


@pytest.mark.slow
@simulated_test
async def test_routes_from_two_splits_ago_still_serve(s):
    """With routes to a partition that is long gone, cursors, segments, index reads and transactions find each item once."""
    keys, router = await fill(s, 12), s.world.router("az2")
    index = Index(name="i", id="i", hash_keys=(KeyAttribute("sk", "S"),), status="CREATING")
    stale = await router.redefine(TABLE, lambda table: replace(table, indexes=(index,)), at=s.world.wall_clock())
    await s.seconds(2)
    await plan(s)
    await settled(s, "0a", "0b")
    await plan(s, "0b")
    await settled(s, "0a", "0ba", "0bb")
    for strong in (True, False):
        assert await scan(s, stale, keys[4], strong=strong) == keys[5:]
        segments = ((0, RING_END // 3), (RING_END // 3 + 1, RING_END))
        assert [key for part in segments for key in await scan(s, stale, strong=strong, segment=part)] == keys
    indexed = await router.read_index(stale, index, IndexRange(lower=b"", upper=b"\xff"))
    assert sorted(item["pk"]["S"] for item in indexed.items) == sorted(keys)
    items = {ItemKey(key.encode(), b"t"): {"pk": {"S": key}, "sk": {"S": "t"}} for key in keys if key != "k0"}
    puts = [Action(stale, k, WriteRequest(operation="PutItem", parameters={"Item": v})) for k, v in items.items()]
    await router.transact_write(puts, "token", b"")
    assert [read.item for read in await router.transact_read([(stale, key) for key in items])] == [*items.values()]


@pytest.mark.slow
@simulated_test(archived=True)
async def test_a_restore_is_right_before_during_and_after_a_split(s):
    """Each moment restores to the value of then; a child that is not archived yet loses no older item; the audit finds nothing."""
    keys, archive, moments = await fill(s, 6), s.world.archive, []
    for step in range(20):
        moments.append(((await s.write()).value, s.world.wall_clock()))
        await (plan(s) if step == 2 else s.seconds(0.1))
    assert len((await routes(s)).partitions) == 2
    await settled(s, "0a", "0b")
    await s.seconds(6)
    for value, at in moments:
        items = (await read_table(archive, TABLE, InlineWorker(), at=at)).items()
        assert [item["pk"]["S"] for item in items] == keys
        assert items[keys.index("k0")]["v"] == {"S": value}
    for group in await audit.archived_groups(archive):
        assert (await audit.verify(archive, group, InlineWorker())).findings == []
    behind = MemoryStore()
    behind.objects.update({name: data for name, data in archive.objects.items() if "/0b/" not in name})
    assert [item["pk"]["S"] for item in (await read_table(behind, TABLE, InlineWorker(), at=None)).items()] == keys


@pytest.mark.slow
@simulated_test
async def test_a_copy_starts_again_when_the_parents_log_is_gone(s):
    """An item that was copied and then deleted stays deleted, although no child sees that entry."""
    keys = await fill(s, 8)
    with patch.object(copying, "SLICE_ROWS", 2), patch.object(splitter, "SLICE_SECONDS", 3.0):
        await plan(s, point=key_hash(keys[-1].encode()))
        await s.seconds(2)
        node, child = leader_of(s, "0a")
        gone = next(key for key in keys if key != "k0")
        assert node.items.get(child.name, key_hash(gone.encode()), ItemKey(gone.encode(), b"a"))
        s.keep(OperationKind.DELETE, pk=gone, every=600)
        await s.seconds(0.1)
        parent = leader_of(s, "0")[1].replica
        parent.truncate(parent.applied_lsn)
    await settled(s, "0a", "0b")
    assert await scan(s, await routes(s), strong=True) == [key for key in keys if key != gone]


@pytest.mark.slow
@simulated_test
async def test_the_next_leader_finishes_a_split(s):
    """The node that has just sealed the parent, and leads the catalogue too, loses its power."""
    keys = await fill(s, 6)
    node, parent = leader_of(s, "0")
    await plan(s)
    while parent.cutover.stage() is not Stage.SEALED:
        await s.seconds(0.001)
    back = await s.crash(node.name)
    await settled(s, "0a", "0b")
    assert await scan(s, await routes(s), strong=True) == keys
    await back()


def configure(s, **settings):
    """Give the running nodes other settings."""
    for node in s.world.nodes().values():
        node.split_planner._config = SplitConfig(**settings)


@pytest.mark.slow
@simulated_test
async def test_a_large_partition_is_halved_by_bytes_up_to_the_cap(s):
    """Both halves get the same number of equal items; they are still too large, but the table may have only two partitions."""
    keys = await fill(s, 39)
    configure(s, partition_bytes=1024, max_partitions=2)
    with patch.object(split_planner, "WEIGH_SECONDS", 1.0):
        await settled(s, "0a", "0b")
        await s.seconds(1)
    lower = (await routes(s)).partitions[0]
    assert sum(lower.holds(key_hash(key.encode())) for key in keys) == 20
    assert decisions(s) == {("size", "split"), ("size", "partition_limit")}


@pytest.mark.slow
@simulated_test
async def test_a_refused_split_leaves_the_old_format(s):
    """Nothing is split without a zone, nor with splits turned off."""
    await s.world.zones_off("az3")
    await s.seconds(5)
    await plan(s)
    await s.world.zone_on("az3")
    await s.seconds(3)
    configure(s, enabled=False)
    await plan(s)
    await settled(s, "0")
    assert {decision for _, decision in decisions(s)} == {"zone_unavailable", "disabled"}
    assert set(s.world.written_formats.values()) == {OLDEST}


@pytest.mark.slow
@simulated_test(partitions=6)
async def test_no_request_fails_while_replicas_and_leaders_move(s):
    """After two nodes were down, replicas move in both zones, and in the end every node has three, and the leaders are spread."""
    backs = [await s.crash("az2-node-2")]
    await s.seconds(12)
    backs.append(await s.crash("az3-node-2"))
    await s.seconds(15)
    for back in backs:
        await back()
    await s.seconds(1)
    kinds = itertools.cycle((OperationKind.PUT, OperationKind.READ, OperationKind.EVENTUAL_READ))
    traffic = [s.keep(next(kinds), pk=f"key-{number}", every=0.5) for number in range(12)]
    await s.seconds(50)
    assert [o for operations in traffic for o in operations if o.outcome is not OperationOutcome.OK] == []
    partitions = (await routes(s)).partitions
    assert set(Counter(node for partition in partitions for node in partition.replicas).values()) == {3}
    leaders = [leader_of(s, partition.id)[0].name for partition in partitions]
    assert leaders == [partition.replicas[0] for partition in partitions]
    assert all(leaders.count(p.replicas[0]) - leaders.count(node) < 2 for p in partitions for node in p.replicas)


@pytest.mark.slow
@simulated_test
async def test_a_slow_move_needs_one_snapshot_while_the_log_is_compacted(s):
    """The copy takes several rounds of housekeeping, and the leader keeps what is written meanwhile."""
    await fill(s, 12)
    writes, moves = s.keep(OperationKind.PUT), []
    with (
        patch.object(autoadmin, "next_moves", lambda *_args: moves),
        patch.object(housekeeping.Housekeeping, "_worth_compacting", lambda *_args: True),
        patch.object(backlog, "KEEP_ENTRIES", 2),
        patch.object(snapshot, "SLICE_ROWS", 1),
        patch.object(hosting, "SLICE_SECONDS", 1.0),
    ):
        await s.seconds(11)
        replicas = (await routes(s)).partitions[0].replicas
        source, target = sorted(("az3-node-1", "az3-node-2"), key=lambda node: node not in replicas)
        moves.append(Move(s.group(), source, target))
        await s.seconds(25)
    assert target in (await routes(s)).partitions[0].replicas
    assert s.world.node(target).metrics.registry.get_sample_value("store_snapshots_total") == 1
    assert {operation.outcome for operation in writes} == {OperationOutcome.OK}


@pytest.mark.slow
@simulated_test
async def test_strong_index_reads_go_on_while_the_leaders_replica_moves(s):
    """The new replica takes seconds to build the index, and leads only afterwards."""
    keys, router = await fill(s, 8), s.world.router("az2")
    index = Index(name="i", id="i", hash_keys=(KeyAttribute("sk", "S"),), status="CREATING")
    await router.redefine(TABLE, lambda table: replace(table, indexes=(index,)), at=s.world.wall_clock())
    await s.seconds(3)
    node, group = leader_of(s, "0")
    group.replica.truncate(group.replica.applied_lsn)
    target = next(name for name in s.world.nodes() if name != node.name and name[:3] == node.name[:3])
    with (
        patch.object(autoadmin, "next_moves", lambda *_args: [Move(group.name, node.name, target)]),
        patch("cluster.storage.index_rows.SLICE_ROWS", 1),
        patch("cluster.scrub.indexes.PAUSE_SECONDS", 0.5),
    ):
        for _ in range(150):
            found = await router.read_index(await routes(s), index, IndexRange(lower=b"", upper=b"\xff", strong=True))
            assert len(found.items) == len(keys)
            await s.seconds(0.1)
    assert s.leader() == target


@pytest.mark.slow
@simulated_test
async def test_transactions_in_flight_commit_through_a_split(s):
    """Their intents move to the children, and each transaction takes effect exactly once."""
    router, table = s.world.router("az2"), await routes(s)

    async def count(names, rounds):
        add = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
        keys = {ItemKey(name.encode(), b"a"): {"Key": {"pk": {"S": name}, "sk": {"S": "a"}}} for name in names}
        actions = [Action(table, k, WriteRequest(operation="UpdateItem", parameters=add | v)) for k, v in keys.items()]
        for number in range(rounds):
            await router.transact_write(actions, f"{names} {number}", b"")
        return [read.item["n"]["N"] for read in await router.transact_read([(table, key) for key in keys])]

    await count("z", 1)
    node, parent = leader_of(s, "0")
    with patch.object(lineage, "retire", lambda table, _partition: table):
        await plan(s)
        assert await asyncio.gather(*(count(names, 50) for names in ("ab", "cd", "ef", "gh"))) == [["50", "50"]] * 4
        assert node.items.system_places(parent.name, intents.KIND), "the seal met no intent"
    await settled(s, "0a", "0b")

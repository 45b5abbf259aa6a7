"""Which replica moves next, and how a leader moves it."""

from collections import Counter
from dataclasses import replace

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.contract.store import KeyAttribute, Partition, Table
from cluster.control import balancing, healing
from cluster.control.healing import Change, FleetNode, Forget, Move, Teach, Yield
from cluster.replication.membership import Member, names
from tests.cluster.control.situations import FLEET, HEALTHY, SILENT, A, B, C, situation

NODES = sorted(FLEET)
ON_OTHERS = st.tuples(
    *(st.sampled_from([node for node in NODES if node[:3] == zone]) for zone in ("az1", "az2", "az3"))
)


def table(places: list[tuple[str, ...]]) -> Table:
    """One partition for each of ``places``."""
    partitions = tuple(Partition(str(i), i, i + 1, replicas) for i, replicas in enumerate(places))
    return Table(
        name="t", id="t-1", hash_key=KeyAttribute("pk", "S"), range_key=None, partitions=partitions, created_at=0.0
    )


def spread(places: list[tuple[str, ...]]) -> int:
    """The largest difference within a zone."""
    load = Counter(node for replicas in places for node in replicas)
    return max(
        max(load[n] for n in NODES if n[:3] == zone) - min(load[n] for n in NODES if n[:3] == zone)
        for zone in ("az1", "az2", "az3")
    )


@pytest.mark.slow
@given(st.lists(ON_OTHERS, min_size=1, max_size=24), st.integers(0, 23))
def test_moves_end_with_replicas_spread_evenly(places: list[tuple[str, ...]], offset: int) -> None:
    """Wherever they are at first, each move brings them nearer, zones stay as they are, and at the end nothing moves any more."""
    places = [tuple(p[(i + offset) % 3 :] + p[: (i + offset) % 3]) for i, p in enumerate(places)]
    moves = 0
    while batch := balancing.next_moves([table(places)], FLEET):
        assert len({name for move in batch for name in (move.group, move.source, move.target)}) == 3 * len(batch)
        for move in batch:
            index = int(move.group.split("/")[1])
            if move.source[:3] == move.target[:3]:
                joined = (*places[index], move.target)
                assert move in balancing.next_moves([table([*places[:index], joined, *places[index + 1 :]])], FLEET)
                places[index] = tuple(move.target if node == move.source else node for node in places[index])
            else:
                places[index] = (move.target, *(node for node in places[index] if node != move.target))
            assert len(places[index]) == len({node[:3] for node in places[index]}) == 3
        moves += len(batch)
        assert moves <= 5 * len(places)
    assert spread(places) < balancing.UNEVEN
    led = Counter(replicas[0] for replicas in places)
    assert all(led[replicas[0]] - led[node] < balancing.UNEVEN for replicas in places for node in replicas)


def test_a_move_that_is_under_way_is_not_replaced() -> None:
    """Every zone moves a replica at the same time, and an equally good move does not waste a copy that has begun."""
    crowded = [table([("az1-node-1", "az2-node-1", "az3-node-1")] * 6)]
    begun = Move("t-1/5", "az2-node-1", "az2-node-2")
    assert begun not in balancing.next_moves(crowded, FLEET)
    moves = balancing.next_moves(crowded, FLEET, [begun])
    assert begun in moves
    assert sorted(move.source[:3] for move in moves) == ["az1", "az2", "az3"]


def test_nothing_moves_while_a_group_needs_healing() -> None:
    """That includes dead or slow nodes with replicas, log replicas and missing replicas."""
    crowded = [("az1-node-1", "az2-node-1", "az3-node-1")] * 3
    assert balancing.next_moves([table(crowded)], FLEET)
    for unhealthy in (FleetNode("az3", alive=False), FleetNode("az3", alive=True, slow=True)):
        assert balancing.next_moves([table(crowded)], FLEET | {"az3-node-1": unhealthy}) == []
    healing_one = table(crowded)
    partition = replace_partition(healing_one.partitions[0], log_replicas=("az3-node-2",))
    lacking = replace_partition(healing_one.partitions[0], replicas=("az1-node-1", "az2-node-1"))
    for changed in (partition, lacking):
        assert balancing.next_moves([table(crowded), with_partition(healing_one, changed)], FLEET) == []


def test_a_replica_that_does_not_lead_moves_first() -> None:
    """A leader would have to hand over."""
    places = [("az1-node-1", "az2-node-1", "az3-node-1"), ("az2-node-2", "az3-node-2", "az1-node-1")]
    assert balancing.next_moves([table(places)], FLEET) == [Move("t-1/1", "az1-node-1", "az1-node-2")]


def test_a_follower_moves_in_three_steps() -> None:
    """Its successor catches up and joins, and then the old replica leaves."""
    move = Move("g", C.node, "az3-node-2")
    new = Member(move.target, "az3")
    peers = {B.node: HEALTHY, C.node: HEALTHY}
    assert healing.decide(replace(situation((A, B, C), peers), move=move)) == Teach(new, "another node has less load")
    peers |= {new.node: HEALTHY}
    action = healing.decide(replace(situation((A, B, C), peers, learners={new.node: new}), move=move))
    assert isinstance(action, Change)
    assert set(names(action.members)) == {A.node, B.node, C.node, new.node}
    action = healing.decide(replace(situation((A, B, C, new), peers), move=move))
    assert action == Change((A, B, new), "its zone has two storage replicas")
    assert healing.decide(replace(situation((A, B, new), peers), move=move)) is None


def test_a_leader_hands_over_to_its_successor_before_it_leaves() -> None:
    """No leader removes itself."""
    new = Member("az1-node-2", "az1")
    peers = {B.node: HEALTHY, C.node: HEALTHY, new.node: HEALTHY}
    s = replace(situation((A, new, B, C), peers), move=Move("g", A.node, new.node))
    assert healing.decide(s) == Yield(new.node, "the leader's replica has moved")


def test_a_forgotten_move_is_finished() -> None:
    """Of two replicas in one zone, the more loaded one leaves without an instruction from autoadmin."""
    new = Member("az3-node-2", "az3")
    s = situation(
        (A, B, C, new),
        {B.node: HEALTHY, C.node: HEALTHY, new.node: HEALTHY},
        fleet={C.node: FleetNode("az3", alive=True, groups=9)},
    )
    assert healing.decide(s) == Change((A, B, new), "its zone has two storage replicas")


def test_healing_comes_before_moving() -> None:
    """When a member falls silent, a newcomer in another zone is given up, and one that can take its place goes on."""
    new = Member("az1-node-2", "az1")
    s = situation((A, B, C), {B.node: HEALTHY, C.node: SILENT, new.node: HEALTHY}, learners={new.node: new})
    assert healing.decide(replace(s, move=Move("g", A.node, new.node))) == Forget(new.node, "not needed any more")
    successor = Member("az3-node-2", "az3")
    s = situation(
        (A, B, C), {B.node: HEALTHY, C.node: SILENT, successor.node: HEALTHY}, learners={successor.node: successor}
    )
    assert isinstance(healing.decide(replace(s, move=Move("g", C.node, successor.node))), Change)


def replace_partition(partition: Partition, **changes: object) -> Partition:
    """``partition`` with other replicas."""
    return msgspec.structs.replace(partition, **changes)


def with_partition(known: Table, partition: Partition) -> Table:
    """``known`` with its first partition changed."""
    return msgspec.structs.replace(known, id="t-2", partitions=(partition, *known.partitions[1:]))

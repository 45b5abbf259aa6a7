"""A leader's decisions about its group's membership."""

from dataclasses import replace

import pytest
from pydantic import ValidationError

from cluster.config import ClusterConfig
from cluster.control import healing
from cluster.control.healing import Change, FleetNode, Forget, GroupState, Teach, Yield
from cluster.replication.health import PeerHealth
from cluster.replication.membership import Member, chosen, differ_by_one, names
from tests.cluster.control.situations import HEALTHY, SILENT, A, B, C, situation

LOG = Member("az3-node-2", "az3", log_only=True)
HEALTHY_LOG = PeerHealth(0.1, lost=False, holds_items=False, lag=0)
LOST = PeerHealth(0.1, lost=True, holds_items=True, lag=50)


def test_a_healthy_group_is_left_alone() -> None:
    s = situation((A, B, C), {B.node: HEALTHY, C.node: HEALTHY})
    assert healing.decide(s) is None
    assert healing.state(s.health, s.fleet, s.patience) is GroupState.HEALTHY


def test_a_leader_that_cannot_write_hands_over() -> None:
    """If no storage replica is healthy, it stays leader and still serves reads."""
    s = replace(situation((A, B, C), {B.node: SILENT, C.node: HEALTHY}), refuses=True)
    assert healing.decide(s) == Yield(C.node, "the leader cannot write to its disk")
    s = replace(situation((A, B, C), {B.node: SILENT, C.node: SILENT}), refuses=True)
    assert not isinstance(healing.decide(s), Yield)


def test_a_silent_member_gets_a_log_replica_in_its_own_zone() -> None:
    """The least loaded node of the lost zone gets the log, and the group is degraded meanwhile."""
    s = situation((A, B, C), {B.node: HEALTHY, C.node: SILENT}, fleet={C.node: FleetNode("az3", alive=False)})
    assert healing.state(s.health, s.fleet, s.patience) is GroupState.DEGRADED
    assert healing.decide(s) == Teach(LOG, "too few logs")


def test_a_log_replica_joins_when_it_has_caught_up_and_then_the_dead_one_leaves() -> None:
    """Two changes, one member each."""
    learner = situation((A, B, C), {B.node: HEALTHY, C.node: SILENT, LOG.node: HEALTHY_LOG}, learners={LOG.node: LOG})
    action = healing.decide(learner)
    assert isinstance(action, Change)
    assert names(action.members) == (A.node, B.node, C.node, LOG.node)
    joined = situation((A, B, C, LOG), {B.node: HEALTHY, C.node: SILENT, LOG.node: HEALTHY_LOG})
    assert healing.decide(joined) == Change((A, B, LOG), "replaced")


def test_a_storage_replica_is_rebuilt_after_a_while_and_the_log_replica_leaves() -> None:
    """Log-healed groups get a storage replica in the zone that has none, then the log replica goes."""
    peers = {B.node: HEALTHY, LOG.node: HEALTHY_LOG}
    early, late = situation((A, B, LOG), peers, lacking=1.0), situation((A, B, LOG), peers, lacking=6.0)
    assert healing.state(early.health, early.fleet, early.patience) is GroupState.LOG_HEALED
    assert healing.decide(early) is None
    assert healing.decide(late) == Teach(C, "a storage replica is missing")
    whole = situation((A, B, C, LOG), {**peers, C.node: HEALTHY})
    assert healing.decide(whole) == Change((A, B, C), "one log replica too many")


def test_a_dead_zone_is_waited_for() -> None:
    """A second member in a surviving zone would leave the group without a quorum when that zone falls too."""
    dark = {f"az3-node-{n}": FleetNode("az3", alive=False) for n in (1, 2, 3)}
    s = situation((A, B, C), {B.node: HEALTHY, C.node: SILENT}, fleet=dark)
    assert healing.decide(s) is None
    long_gone = PeerHealth(700.0, lost=False, holds_items=True, lag=50)
    s = situation((A, B, C), {B.node: HEALTHY, C.node: long_gone}, fleet=dark)
    assert isinstance(healing.decide(s), Teach)


def test_a_replica_that_lost_its_data_is_replaced_at_once() -> None:
    """It answers, but it does not vote."""
    s = situation((A, B, C), {B.node: HEALTHY, C.node: LOST})
    assert healing.decide(s) == Teach(LOG, "too few logs")


def test_a_member_that_is_back_in_time_stays() -> None:
    """A log replica that was on its way, or has joined already, is not needed any more."""
    peers = {B.node: HEALTHY, C.node: HEALTHY, LOG.node: HEALTHY_LOG}
    s = situation((A, B, C), peers, learners={LOG.node: LOG})
    assert healing.decide(s) == Forget(LOG.node, "not needed any more")
    assert healing.decide(situation((A, B, C, LOG), peers)) == Change((A, B, C), "one log replica too many")


def test_a_learner_that_falls_silent_is_given_up() -> None:
    """Another node is tried then."""
    peers = {B.node: HEALTHY, C.node: SILENT, LOG.node: SILENT}
    s = situation((A, B, C), peers, learners={LOG.node: LOG})
    assert healing.decide(s) == Forget(LOG.node, "the learner is gone")


def test_a_log_replica_becomes_a_storage_replica_if_no_other_node_is_left() -> None:
    """Its node fetches the items, and the membership changes when it has them."""
    alone = {f"az3-node-{n}": FleetNode("az3", alive=False) for n in (1, 3)}
    s = situation((A, B, LOG), {B.node: HEALTHY, LOG.node: HEALTHY_LOG}, fleet=alone, lacking=6.0)
    grown = Member(LOG.node, "az3")
    assert healing.decide(s) == Teach(grown, "no other node can hold the items")
    s = situation((A, B, LOG), {B.node: HEALTHY, LOG.node: HEALTHY}, fleet=alone, lacking=6.0)
    assert healing.decide(s) == Change((A, B, grown), "the log replica holds the items")


def test_a_slow_leader_yields_and_a_slow_follower_is_replaced() -> None:
    """A node that autoadmin marks as slow is treated like a dead one."""
    slow = FleetNode("az1", alive=True, slow=True)
    s = situation((A, B, C), {B.node: HEALTHY, C.node: HEALTHY}, fleet={A.node: slow})
    assert healing.decide(s) == Yield(B.node, "the leader's node is slow")
    s = situation(
        (A, B, C), {B.node: HEALTHY, C.node: HEALTHY}, fleet={C.node: FleetNode("az3", alive=True, slow=True)}
    )
    assert healing.decide(s) == Teach(LOG, "too few logs")


def test_nothing_is_decided_while_a_change_is_open() -> None:
    """One change at a time."""
    s = situation((A, B, C), {B.node: HEALTHY, C.node: SILENT}, change_open=True)
    assert healing.decide(s) is None


def test_a_membership_change_affects_only_one_member() -> None:
    """A change adds one, removes one, or changes the kind of one; nothing else is taken."""
    assert differ_by_one((A, B, C), (A, B, C, LOG))
    assert differ_by_one((A, B, C, LOG), (A, B, LOG))
    assert differ_by_one((A, B, LOG), (A, B, Member(LOG.node, "az3")))
    assert not differ_by_one((A, B, C), (A, B, LOG))
    assert not differ_by_one((A, B, C), (A, B, C))
    assert not differ_by_one((Member(A.node, "az1"),), ())


@pytest.mark.parametrize(
    ("stored", "upto"),
    [
        ({"az1-node-1": 9, "az2-node-1": 7, "az3-node-1": 5}, 7),
        ({"az1-node-1": 9, "az2-node-1": 0, "az3-node-1": 8}, 8),
    ],
)
def test_a_commit_needs_a_majority(stored: dict[str, int], upto: int) -> None:
    """What two of three have stored, in two zones, is committed."""
    zone_of = {m.node: m.zone for m in (A, B, C)}
    assert chosen(stored, (A, B, C), zone_of) == upto


def test_a_commit_needs_two_zones() -> None:
    """A majority within one zone is not enough; a learner's copy in another zone is."""
    local = Member("az1-node-2", "az1", log_only=True)
    members = (A, B, local)
    zone_of = {m.node: m.zone for m in (A, B, local, C)}
    stored = {A.node: 9, local.node: 9, B.node: 4}
    assert chosen(stored, members, zone_of) == 4
    assert chosen({**stored, C.node: 8}, members, zone_of) == 8


def test_a_stalled_leader_must_lose_its_lease_before_it_considers_others_dead():
    """A configuration in which it would still lead, and replace them, is rejected."""
    fields = {"timing": {"lease_seconds": 4.0}, "healing": {"dead_after_seconds": 3.0}}
    with pytest.raises(ValidationError, match=r"dead_after_seconds \(3\) is shorter than timing.lease_seconds \(4\)"):
        ClusterConfig.model_validate(fields)
    ClusterConfig.model_validate(fields | {"healing": {"dead_after_seconds": 4.0}})

"""Decide how a leader replaces lost members: with a log replica in seconds, and a rebuilt one in minutes (pure).

A *storage replica* holds the log and the items. When one fails, the leader first adds a *log replica*, which is quick
because it needs only the recent log, and rebuilds the storage replica afterwards. The members change one at a time.
DynamoDB does the same (Elhemali et al., USENIX ATC 2022, §3, §5).

A new replica starts as a *learner*, which receives the log but does not vote. The *fleet* is all storage nodes, and
*autoadmin* is the control plane, which requests moves to balance them. Start reading at :func:`decide`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum

from cluster.replication.health import Health, PeerHealth
from cluster.replication.membership import Member, Members, storage, with_member, without_member

COPIES = 3
"""The number of storage replicas in a healthy group."""
CAUGHT_UP_ENTRIES = 64
"""A learner may become a member once it lags by at most this many committed entries."""


class GroupState(StrEnum):
    """The health of a group (the label ``state`` of ``store_groups_by_state``)."""

    HEALTHY = "healthy"
    DEGRADED = "degraded"
    """Fewer than three members store the log."""
    LOG_HEALED = "log_healed"
    """Three members store the log, fewer than three the items."""
    REBUILDING = "rebuilding"
    """Log-healed, and a storage replica is on its way."""


@dataclass(frozen=True, slots=True)
class FleetNode:
    """A storage node's health. ``groups`` is the number of replicas that it holds."""

    zone: str
    alive: bool
    slow: bool = False
    groups: int = 0


@dataclass(frozen=True, slots=True)
class Move:
    """A request from autoadmin to move a group's replica from ``source`` to a less loaded ``target`` in its zone.

    If ``target`` is in another zone, it is already a member, and only the leadership moves.
    """

    group: str
    source: str
    target: str


@dataclass(frozen=True, slots=True, kw_only=True)
class HealingTimeouts:
    """The times that a leader waits before it replaces a member, in seconds."""

    dead_after_seconds: float = 3.0
    """A member is replaced after this much silence.

    It is longer than an election, so that a new leader has heard from every member.
    """
    rebuild_after_seconds: float = 5.0
    """The wait before a missing storage replica is rebuilt, since the old one may soon return."""
    zone_after_seconds: float = 600.0
    """The wait before a member whose whole zone is down is replaced in another zone.

    That gives an extra copy, but puts two members in one zone. If that zone then fails, the group has no quorum even
    though the first zone is back with a good copy.
    """


@dataclass(frozen=True, slots=True)
class Teach:
    """Add a learner: create a replica on ``member.node`` and send it the log."""

    member: Member
    reason: str


@dataclass(frozen=True, slots=True)
class Forget:
    """Remove a learner."""

    node: str
    reason: str


@dataclass(frozen=True, slots=True)
class Change:
    """Propose this membership to the group."""

    members: Members
    reason: str


@dataclass(frozen=True, slots=True)
class Yield:
    """Hand leadership to ``successor``."""

    successor: str
    reason: str


Action = Teach | Forget | Change | Yield


def bad(health: Health, fleet: Mapping[str, FleetNode], patience: HealingTimeouts) -> list[str]:
    """Return the members to replace: those that are silent, have lost data, or are on a slow node.

    The leader is never among them, because it is not in ``health.peers``. A slow leader hands over first.
    """
    found = []
    for member in health.members:
        peer = health.peers.get(member.node)
        node = fleet.get(member.node)
        if peer is not None and (_has_failed(peer, patience) or (node is not None and node.slow)):
            found.append(member.node)
    return found


def _has_failed(peer: PeerHealth, patience: HealingTimeouts) -> bool:
    return peer.lost or peer.silent_seconds > patience.dead_after_seconds


def state(health: Health, fleet: Mapping[str, FleetNode], patience: HealingTimeouts) -> GroupState:
    """Return the health of the group."""
    failed = set(bad(health, fleet, patience))
    healthy = [member for member in health.members if member.node not in failed]
    if len(healthy) < COPIES:
        return GroupState.DEGRADED
    # The leader is not among its own peers, and always holds the items.
    holding = [
        member
        for member in healthy
        if not member.log_only and (member.node not in health.peers or health.peers[member.node].holds_items)
    ]
    if len(holding) >= COPIES:
        return GroupState.HEALTHY
    if len(_storage_replicas(healthy)) >= COPIES:
        return GroupState.REBUILDING
    has_learner = any(node not in failed for node in health.learners)
    return GroupState.REBUILDING if has_learner else GroupState.LOG_HEALED


@dataclass(frozen=True, slots=True, kw_only=True)
class Situation:
    """The input to :func:`decide`."""

    leader: str
    """The node that decides."""
    zones: Sequence[str]
    """The zones in order of preference for the group's leader."""
    health: Health
    learning: Mapping[str, Member]
    """The member that each learner is to become, by node."""
    fleet: Mapping[str, FleetNode]
    lacking_seconds: float
    """How long the group has had too few storage replicas."""
    patience: HealingTimeouts
    refuses: bool = False
    """True if the leader's disk is full or gone, so that it serves reads but refuses every write."""
    move: Move | None = None
    """The move that autoadmin has requested. It starts only if nothing needs healing."""


def decide(situation: Situation) -> Action | None:
    """Return the next step, or None when there is nothing to do (or only to wait)."""
    # Wait while an earlier membership change is still in progress.
    if situation.health.change_open:
        return None
    failed = bad(situation.health, situation.fleet, situation.patience)
    return _leader_action(situation, failed) or _learner_action(situation, failed) or _member_action(situation, failed)


def _leader_action(situation: Situation, failed: list[str]) -> Action | None:
    """Transfer leadership if the leader is slow or cannot write, and another member can take over."""
    leader_node = situation.fleet.get(situation.leader)
    peers = situation.health.peers
    candidates = [
        node
        for node in storage(situation.health.members)
        if node in peers and node not in failed and peers[node].holds_items
    ]
    if situation.refuses and candidates:
        return Yield(candidates[0], "the leader cannot write to its disk")
    if leader_node is None or not leader_node.slow or not candidates:
        return None
    return Yield(candidates[0], "the leader's node is slow")


def _learner_action(situation: Situation, failed: list[str]) -> Action | None:
    """Make a learner a member once it has caught up, or remove it if it has failed or is no longer needed."""
    healthy = [member for member in situation.health.members if member.node not in failed]
    for node, peer in situation.health.learners.items():
        member = situation.learning.get(node)
        if member is None or not (_is_needed(member, healthy) or (_is_move_target(situation, node) and not failed)):
            return Forget(node, "not needed any more")
        if _has_failed(peer, situation.patience):
            return Forget(node, "the learner is gone")
        ready = peer.lag <= CAUGHT_UP_ENTRIES and (member.log_only or peer.holds_items)
        # Require a recent reply, so as not to add a member that is about to count as dead.
        if ready and peer.silent_seconds < situation.patience.dead_after_seconds / 2:
            kind = "log replica" if member.log_only else "storage replica"
            return Change(with_member(situation.health.members, member, situation.zones), f"a {kind} has caught up")
    return None


def _is_needed(learner: Member, healthy: Sequence[Member]) -> bool:
    """Return True if the group needs the learner: as a log, or as a storage replica in a zone without one."""
    if learner.log_only:
        return len(healthy) < COPIES
    items = _storage_replicas(healthy)
    return len(items) < COPIES and learner.zone not in {member.zone for member in items}


def _is_move_target(situation: Situation, target: str) -> bool:
    """Return True if autoadmin wants the group's replica to move to ``target``."""
    return situation.move is not None and situation.move.target == target


def _storage_replicas(members: Sequence[Member]) -> list[Member]:
    return [member for member in members if not member.log_only]


def _member_action(situation: Situation, failed: list[str]) -> Action | None:
    """Return the most urgent step for the membership.

    The order is: finish a move, restore three copies of the log, remove failed members, remove spare log replicas, and
    restore three storage replicas. Only a healthy group starts a move.
    """
    members = situation.health.members
    if len(_storage_replicas(members)) > COPIES:
        return _remove_extra_replica(situation, failed)
    healthy = [member for member in members if member.node not in failed]
    learning = [situation.learning[node] for node in situation.health.learners if node in situation.learning]
    if len(healthy) < COPIES:
        if learning:
            return None  # a replacement is already catching up
        return _new_member(
            situation, healthy, log_only=True, reason="too few logs", anywhere=_is_loss_permanent(situation, failed)
        )
    if failed:
        return Change(without_member(members, failed[0]), "replaced")
    spare = next((member for member in reversed(members) if member.log_only), None)
    if spare is not None and (len(members) > COPIES or len(_storage_replicas(members)) >= COPIES):
        return Change(without_member(members, spare.node), "one log replica too many")
    if len(_storage_replicas(members)) >= COPIES:
        return _move_leader(situation) or _start_move(situation)
    return _promote_log_replica(situation) or _start_rebuild(situation, learning)


def _move_leader(situation: Situation) -> Action | None:
    """Put the move's target first among the members. The group then transfers leadership to it, as after a failover."""
    move, members = situation.move, situation.health.members
    if move is None or members[0].node != move.source or all(member.node != move.target for member in members):
        return None
    return Change(tuple(sorted(members, key=lambda member: member.node != move.target)), "another node leads less")


def _start_move(situation: Situation) -> Action | None:
    """Start a move by adding a learner on its target. :func:`_remove_extra_replica` finishes it."""
    move, nodes = situation.move, {member.node for member in situation.health.members}
    if move is None or situation.health.learners or move.source not in nodes or move.target in nodes:
        return None
    target = situation.fleet.get(move.target)
    if target is None or not target.alive or target.slow:
        return None
    if Member(move.source, target.zone) not in situation.health.members:
        return None  # the source is not a storage replica in the target's zone
    return Teach(Member(move.target, target.zone), "another node has less load")


def _remove_extra_replica(situation: Situation, failed: list[str]) -> Action | None:
    """Remove one of two storage replicas in a zone: a failed one, else the move's source, else the busier one.

    If that is the leader, it transfers leadership first.
    """
    items = _storage_replicas(situation.health.members)
    zones = [member.zone for member in items]
    doubled = [member.node for member in items if zones.count(member.zone) > 1]
    if not doubled:
        return None
    source = situation.move.source if situation.move is not None else None
    load = {node: situation.fleet[node].groups if node in situation.fleet else 0 for node in doubled}
    leaving = min(doubled, key=lambda node: (node not in failed, node != source, -load[node], node))
    if leaving != situation.leader:
        return Change(without_member(situation.health.members, leaving), "its zone has two storage replicas")
    successors = [
        node for node in doubled if node != leaving and node not in failed and situation.health.peers[node].holds_items
    ]
    return Yield(successors[0], "the leader's replica has moved") if successors else None


def _promote_log_replica(situation: Situation) -> Action | None:
    """Make a log replica a storage replica once it has received the items."""
    for member in situation.health.members:
        if (
            member.log_only
            and member.node in situation.health.peers
            and situation.health.peers[member.node].holds_items
        ):
            promoted = Member(member.node, member.zone)
            return Change(
                with_member(situation.health.members, promoted, situation.zones), "the log replica holds the items"
            )
    return None


def _start_rebuild(situation: Situation, learning: Sequence[Member]) -> Action | None:
    """Start a storage replica on a new node or, failing that, on a log replica in a zone that has no items."""
    if learning or situation.lacking_seconds < situation.patience.rebuild_after_seconds:
        return None
    action = _new_member(
        situation, _storage_replicas(situation.health.members), log_only=False, reason="a storage replica is missing"
    )
    if action is not None:
        return action
    taken = {member.zone for member in _storage_replicas(situation.health.members)}
    for member in situation.health.members:
        if member.log_only and member.node in situation.fleet and member.zone not in taken:
            return Teach(Member(member.node, member.zone), "no other node can hold the items")
    return None


def _is_loss_permanent(situation: Situation, failed: list[str]) -> bool:
    """Return True if the group should stop waiting for a member to come back.

    That is so if the member has already been removed, has lost its data, or is silent beyond ``zone_after_seconds``.
    """
    if len(situation.health.members) < COPIES:
        return True
    peers = situation.health.peers
    return any(
        peers[node].lost or peers[node].silent_seconds > situation.patience.zone_after_seconds for node in failed
    )


def _new_member(
    situation: Situation, healthy: Sequence[Member], *, log_only: bool, reason: str, anywhere: bool = False
) -> Action | None:
    """Add a learner on the least loaded node of a zone without a replica, or of any zone if ``anywhere`` allows."""
    taken = {member.zone for member in healthy}
    members = {member.node for member in situation.health.members}
    candidates = [
        (node.zone in taken, node.groups, name)
        for name, node in situation.fleet.items()
        if node.alive and not node.slow and name not in members and name != situation.leader
    ]
    if not candidates:
        return None
    zone_is_taken, _load, name = min(candidates)
    if zone_is_taken and not anywhere:
        return None
    return Teach(Member(name, situation.fleet[name].zone, log_only), reason)

"""Check the safety invariants of Paxos replication on every step of every replica (pure).

Within a group (the replicas of one partition), four things must hold:

* All replicas apply the same value at each log position (LSN).
* Each replica applies the entries in order.
* Each ballot (leadership term) has only one leader.
* At most one leader holds a valid lease at any instant.

A parameter ``group`` is one node's replica in a group: ``group.name`` names the group, and ``group.node`` the node.
"""

from collections.abc import Callable

from cluster.replication.messages import Apply, Ballot, Effect, Entry, Input, Recovered, RoleChanged, SnapshotInstalled
from cluster.replication.watch import Watched
from fivenines.practice.checkers.verdict import RunVerdict

type ReplicaId = tuple[str, str]
"""The names of a replica's group and node."""


class AgreementChecker:
    """Checks that the replicas of a region agree, as a :class:`cluster.replication.watch.Watch`."""

    def __init__(self, verdict: RunVerdict, now: Callable[[], float]) -> None:
        self._verdict, self._now = verdict, now
        self._chosen: dict[tuple[str, int], tuple[object, ...]] = {}
        """The value that was first applied at each position, by group and LSN."""
        self._applied: dict[ReplicaId, int] = {}
        self._leader_by_ballot: dict[tuple[str, Ballot], str] = {}
        self._leaders: dict[str, dict[str, Watched]] = {}
        """The replicas that believe that they lead, by group and then by node."""
        self.elections = 0

    def opened(self, group: Watched, recovered: Recovered | None) -> None:  # noqa: ARG002 (asks the replica itself)
        """Record the LSN after which a newly opened replica continues to apply entries."""
        self._applied[group.name, group.node] = group.replica.applied_lsn

    def dropped(self, group: Watched) -> None:
        """Stop counting a dropped replica as a leader."""
        self._leaders.get(group.name, {}).pop(group.node, None)

    def closed(self, node: str) -> None:
        """Stop counting a node that is down as the leader of any group."""
        for leaders in self._leaders.values():
            leaders.pop(node, None)

    def stepped(self, group: Watched, event: Input, effects: list[Effect]) -> None:
        """Check the effects of one replica step."""
        snapshot = event.lsn if isinstance(event, SnapshotInstalled) else 0
        replica_id = group.name, group.node
        self._applied[replica_id] = max(self._applied[replica_id], snapshot)
        for effect in effects:
            if isinstance(effect, Apply):
                self._check_applied(group, effect.entries, snapshot)
            elif isinstance(effect, RoleChanged):
                self._check_role_change(group, effect)
        if group.replica.role == "leader":
            self._check_lease(group)

    def _check_applied(self, group: Watched, entries: tuple[Entry, ...], snapshot: int) -> None:
        """Check the entries' order and values. Those covered by this step's ``snapshot`` may be out of order."""
        replica_id = group.name, group.node
        for entry in entries:
            if entry.lsn != self._applied[replica_id] + 1 and entry.lsn > snapshot:
                self._record_violation(
                    "applied_in_order", f"{replica_id} applies {entry.lsn} after {self._applied[replica_id]}"
                )
            self._applied[replica_id] = max(self._applied[replica_id], entry.lsn)
            value = _chosen_value(entry)
            known = self._chosen.setdefault((group.name, entry.lsn), value)
            if known != value:
                self._record_violation("one_value", f"{group.name} has two values at LSN {entry.lsn}: {known}, {value}")

    def _check_role_change(self, group: Watched, effect: RoleChanged) -> None:
        leaders = self._leaders.setdefault(group.name, {})
        if effect.role != "leader":
            leaders.pop(group.node, None)
            return
        leaders[group.node] = group
        self.elections += 1
        known = self._leader_by_ballot.setdefault((group.name, effect.ballot), group.node)
        if known != group.node or effect.ballot.node != group.node:
            self._record_violation("one_leader", f"{group.name}: {known} and {group.node} lead under {effect.ballot}")

    def _check_lease(self, group: Watched) -> None:
        """Check that no two leaders of the group hold a lease now.

        A lease starts or is extended only in a step of its holder. Checking after every step of a leader therefore
        finds every overlap.
        """
        leaders = self._leaders[group.name]
        if len(leaders) < 2:
            return
        holders = [node for node, other in leaders.items() if other.holds_lease()]
        if len(holders) > 1:
            self._record_violation("one_lease", f"{group.name}: {' and '.join(holders)} hold a lease at the same time")

    def _record_violation(self, promise: str, text: str) -> None:
        self._verdict.record_violation(promise, self._now(), text)


def _chosen_value(entry: Entry) -> tuple[object, ...]:
    """Return the fields on which replicas must agree: all but the ballot under which the entry was proposed."""
    return tuple(getattr(entry, name) for name in entry.__struct_fields__ if name != "ballot")

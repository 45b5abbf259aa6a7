"""Check that an acknowledged write is on disk in two zones, and is still there after a node restarts (pure).

The checker observes every step of every replica in a simulated run, and keeps its own record of the log entries that
each replica has fsynced. It compares that record with each write that a leader acknowledges, and with what a replica
recovers after a restart.

A log entry is identified by its LSN (log sequence number) and its ballot (the Paxos leadership term in which it was
proposed). A group is the set of replicas of one partition. A parameter ``group`` is one node's replica in such a group:
``group.name`` names the group, and ``group.node`` the node.
"""

from collections.abc import Callable
from dataclasses import dataclass, field

from cluster.replication.membership import names
from cluster.replication.messages import (
    NO_BALLOT,
    Accepted,
    Append,
    Ballot,
    Effect,
    Input,
    Persisted,
    Recovered,
    SnapshotInstalled,
)
from cluster.replication.watch import Watched
from fivenines.practice.checkers.verdict import RunVerdict

COPIES = 2
"""An acknowledged write must be fsynced to this many WALs, in as many zones."""


@dataclass(slots=True)
class _DurableState:
    """The data that one replica's disk has confirmed as durable.

    ``promised`` is the highest ballot that the replica has durably promised. ``entries`` maps each durable LSN to its
    ballot. ``applied_lsn`` is the LSN up to which the log is durably applied to the item table. ``pending_appends``
    holds the log appends that the disk has not confirmed yet.
    """

    promised: Ballot = NO_BALLOT
    entries: dict[int, Ballot] = field(default_factory=dict)
    applied_lsn: int = 0
    pending_appends: list[Append] = field(default_factory=list)
    ballot: Ballot = NO_BALLOT
    """The replica's ballot at the end of its previous step."""

    def mark_persisted(self, token: int) -> None:
        """Record that the appends up to ``token`` are on disk."""
        while self.pending_appends and self.pending_appends[0].token <= token:
            append = self.pending_appends.pop(0)
            self.promised = max(self.promised, append.promised)
            if append.entries:
                # An append replaces all entries from its first LSN on.
                first = append.entries[0].lsn
                while self.entries and next(reversed(self.entries)) >= first:  # the entries are in LSN order
                    self.entries.popitem()
                self.entries.update((entry.lsn, entry.ballot) for entry in append.entries)

    def certain_entries(self) -> dict[int, Ballot]:
        """Return the entries that no append in progress at a power-off can have overwritten."""
        first = min((append.entries[0].lsn for append in self.pending_appends if append.entries), default=None)
        return {lsn: ballot for lsn, ballot in self.entries.items() if first is None or lsn < first}


class DurabilityChecker:
    """Tracks what is durable on every node of a region, as a :class:`cluster.replication.watch.Watch`.

    ``zone_of`` maps each node to its zone.
    """

    def __init__(self, verdict: RunVerdict, now: Callable[[], float], zone_of: dict[str, str]) -> None:
        self._verdict, self._now, self._zone_of = verdict, now, zone_of
        self._stored: dict[str, dict[str, _DurableState]] = {}
        """The state of each replica, by group and then by node."""
        self._exempt: set[str] = set()
        self._lost_to_damage: dict[tuple[str, str], dict[int, Ballot]] = {}
        """Entries that a node had stored before its disk was damaged on purpose. They still count as one copy."""
        self._deleted: dict[str, dict[str, _DurableState]] = {}
        """The state of members that dropped their group; a deleted table's leader may still acknowledge a write."""

    def exempt(self, node: str, *, forget: bool) -> None:
        """Stop requiring a node to recover its data, because its disk is about to be damaged on purpose.

        Set ``forget`` if the node is down: its tracked state is then discarded.
        """
        self._exempt.add(node)
        if not forget:
            return
        for group, stored in self._stored.items():
            if (gone := stored.pop(node, None)) is not None:
                self._lost_to_damage.setdefault((group, node), {}).update(gone.entries)

    def dropped(self, group: Watched) -> None:
        """Stop tracking a dropped replica, but keep its state if it was still a member of the group."""
        gone = self._stored.get(group.name, {}).pop(group.node, None)
        if gone is not None and group.node in names(group.replica.members):
            self._deleted.setdefault(group.name, {})[group.node] = gone

    def opened(self, group: Watched, recovered: Recovered | None) -> None:
        """Check that a reopened replica recovered all that was durable, then track what it actually recovered."""
        state = recovered or Recovered(NO_BALLOT, 0, ())
        stored = self._state_of(group)
        if group.node not in self._exempt:
            self._check_recovery(group, stored, state)
        stored.pending_appends.clear()
        stored.promised, stored.ballot = state.promised, state.promised
        stored.entries = {entry.lsn: entry.ballot for entry in state.entries}
        stored.applied_lsn = state.applied

    def _check_recovery(self, group: Watched, stored: _DurableState, recovered: Recovered) -> None:
        replica = f"{group.node} {group.name}"
        if recovered.promised < stored.promised:
            self._record_violation(
                "durable_stays", f"{replica} has promised {stored.promised} and comes back with {recovered.promised}"
            )
        held = {entry.lsn: entry.ballot for entry in recovered.entries}
        for lsn, ballot in stored.certain_entries().items():
            # An applied entry need not be in the log any more, and an entry of a higher ballot may replace an older
            # one.
            if lsn > max(recovered.applied, stored.applied_lsn) and held.get(lsn, NO_BALLOT) < ballot:
                last = recovered.entries[-1].lsn if recovered.entries else recovered.applied
                self._record_violation(
                    "durable_stays", f"{replica} had LSN {lsn} on its disk and comes back without it, up to {last}"
                )
                return

    def stepped(self, group: Watched, event: Input, effects: list[Effect]) -> None:
        """Track the appends of one replica step, and check each write that the step acknowledges."""
        stored = self._state_of(group)
        if isinstance(event, Persisted):
            stored.mark_persisted(event.token)
        elif isinstance(event, SnapshotInstalled):
            stored.applied_lsn = max(stored.applied_lsn, event.lsn)
        for effect in effects:
            if isinstance(effect, Append):
                stored.pending_appends.append(effect)
            elif isinstance(effect, Accepted):  # the leader acknowledges a write
                self._check_copies(group, effect.lsn, stored.ballot)
        # A leader may accept a write and resign in one step, so the write belongs to the ballot from before the step.
        stored.ballot = group.replica.ballot

    def _state_of(self, group: Watched) -> _DurableState:
        return self._stored.setdefault(group.name, {}).setdefault(group.node, _DurableState())

    def _check_copies(self, group: Watched, lsn: int, ballot: Ballot) -> None:
        """Check that an acknowledged log entry is durable on enough nodes, in enough zones."""
        states = self._deleted.get(group.name, {}) | self._stored[group.name]
        holders = {
            node for node, stored in states.items() if stored.entries.get(lsn) == ballot or lsn <= stored.applied_lsn
        }
        holders |= {
            node for node in self._exempt if self._lost_to_damage.get((group.name, node), {}).get(lsn) == ballot
        }
        zones = {self._zone_of[node] for node in holders}
        if len(holders) < COPIES or len(zones) < COPIES:
            self._record_violation(
                "two_copies", f"{group.name} acknowledges LSN {lsn} with copies on {sorted(holders) or 'no disk'} only"
            )

    def _record_violation(self, promise: str, text: str) -> None:
        self._verdict.record_violation(promise, self._now(), text)

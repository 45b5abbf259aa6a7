"""The state of a replica that every role shares, and the few ways to change it (pure).

Positions in the log are LSNs (log sequence numbers):

* Up to ``received``, the log equals that of the leader of ``ballot``.
* Up to ``stored``, it is also on disk, in the write-ahead log (WAL).
* Up to ``committed``, the entries are final, and so are the same on every replica.
* ``chosen`` may be ahead of ``committed``: it includes final entries that are still on their way to this disk.
* Up to ``applied``, they have been passed on to the item table.

Invariants: ``applied <= committed`` and ``promised >= ballot``.
"""

from collections import deque

import msgspec

from cluster.replication.campaign_state import Campaign, Canvass
from cluster.replication.leadership import Leadership, Progress
from cluster.replication.lease import NEVER, Grant
from cluster.replication.log import Log
from cluster.replication.membership import Members, names, storage
from cluster.replication.messages import (
    NO_BALLOT,
    Append,
    Apply,
    Ballot,
    Effect,
    Entry,
    Message,
    Recovered,
    Rejected,
    RoleChanged,
    Send,
)
from cluster.replication.roles import FOLLOWER, LOST, NO_PAST, SOUND, Role, check
from cluster.replication.timing import Timing


class Waiting(msgspec.Struct, frozen=True, gc=False):
    """The work to do once the Append ``token`` is on disk.

    ``first`` is the lowest LSN being written, or 0 if there is none. There are three kinds of work:

    * With a ``message``: send it to the node ``to``.
    * With only ``to``: tell that leader, which may be this node, how much of the log is now on disk.
    * With neither: tell nobody.
    """

    token: int
    """The serial number of the Append (disk write) that this work waits for."""
    first: int = 0
    to: str = ""
    message: Message | None = None


class State:
    """One replica's Paxos state, and the effects that the current step has produced."""

    __slots__ = (
        "applied",
        "ballot",
        "born",
        "campaign",
        "canvass",
        "committed",
        "config_lsn",
        "effects",
        "grant",
        "group",
        "last_heard",
        "lead",
        "leader",
        "leader_committed",
        "log",
        "log_only",
        "members",
        "membership",
        "node",
        "number",
        "past",
        "peers",
        "promise_token",
        "promised",
        "received",
        "released",
        "role",
        "snapshot_asked_at",
        "snapshot_source",
        "storage_nodes",
        "suspect_at",
        "timing",
        "token",
        "waiting",
    )

    def __init__(  # noqa: PLR0917 - three names, then what they start from
        self, group: str, node: str, members: Members, timing: Timing, recovered: Recovered | None, at: float
    ) -> None:
        self.group = group
        self.node = node
        self.log_only = False
        """True if it has no items, and so votes but never leads."""
        self.lead: Leadership | None = None
        """None unless this replica is the leader."""
        self.config_lsn = 0
        """The LSN of the latest committed membership change."""
        self.born = recovered.born if recovered else 0
        """A number that tells this replica from an earlier one of the same group on this node."""
        if recovered:
            self.adopt(recovered.members or members, recovered.config_lsn)
        else:
            self.adopt(members, 0)
        self.timing = timing
        # A learner has never voted, so it has no promises that it could have forgotten.
        self.past = NO_PAST if recovered is None and self.votes else SOUND
        """Whether its saved state is absent, intact or lost."""
        self.role = FOLLOWER
        self.leader: str | None = None
        self.canvass: Canvass | None = None
        """The poll in progress, in which a follower asks its peers whether they still hear the leader."""
        self.campaign: Campaign | None = None
        """None unless this replica is a candidate."""
        self.effects: list[Effect] = []
        self.token = 0  # the serial number of the latest Append
        self.promise_token = 0
        """The token of the Append that wrote the latest promise."""
        self.waiting: deque[Waiting] = deque()
        self.leader_committed = 0
        """The highest commit position that the current leader has announced. It may be beyond this log's end."""
        self.last_heard = NEVER
        """When the leader was last heard."""
        self.snapshot_asked_at = NEVER
        self.snapshot_source = ""
        self.released = NO_BALLOT
        """The highest ballot whose leader is known to have given up its lease."""
        self._restore(recovered or Recovered(NO_BALLOT, 0, ()), at)

    def _restore(self, recovered: Recovered, at: float) -> None:
        """Restore the log, the promise and the timers from what was found on disk."""
        # Entries are dropped from the log only after they were applied, so those before ``first_lsn`` count too.
        base = max(recovered.applied, recovered.first_lsn - 1)
        entries = recovered.entries
        # Everything up to ``base`` counts as applied. Keep the entries only if they connect to it without a gap.
        if not entries or entries[0].lsn > base + 1 or entries[-1].lsn < base:
            entries = ()
        first = entries[0].lsn if entries else base + 1
        # ``below`` is the ballot of the entry before ``first_lsn``, and says nothing if the log begins elsewhere.
        self.log = Log(entries, first, recovered.below if first == recovered.first_lsn else NO_BALLOT)
        self.promised = recovered.promised
        self.ballot = recovered.promised
        """The ballot of the leader that it follows, or its own."""
        self.number = recovered.promised.number
        """The highest ballot number seen. A new campaign must exceed it."""
        self.applied = base
        self.committed = max(base, min(recovered.committed, self.log.last))
        self.received = self.committed
        # Grants are not saved, and the replica may have granted a lease just before it stopped. So it votes for nobody
        # else for one whole lease period (Paxos Made Live §5.2).
        self.grant = Grant(self.promised, NEVER if self.past is NO_PAST else at + self.timing.grant_seconds)
        stagger = self.timing.stagger_seconds * self.rank
        # A new group has no leader to wait for, so its preferred member starts the election at once.
        fresh = self.past is NO_PAST and self.rank == 0
        self.suspect_at = at if fresh else at + self.timing.silence_seconds + stagger
        """The election timer: when to poll the peers, unless the leader is heard first."""

    # --- derived values --------------------------------------------------------------------------------------------------

    @property
    def rank(self) -> int:
        """The number of storage replicas that campaign before this one, not counting the suspected leader."""
        ahead = self.storage_nodes
        if self.node in ahead:
            ahead = ahead[: ahead.index(self.node)]
        return len(ahead) - (self.leader in ahead)

    @property
    def votes(self) -> bool:
        """True if this replica is a member of its group, as far as it knows."""
        return self.node in self.members

    @property
    def may_lead(self) -> bool:
        """True if it may campaign: it is a member that stores items, and it is not known to have lost data."""
        return not self.log_only and self.past is not LOST and self.node in self.storage_nodes

    @property
    def empty(self) -> bool:
        """True if nothing has ever been stored here."""
        return self.log.last == 0 and self.past is not LOST

    @property
    def chosen(self) -> int:
        """The highest LSN in this log that is known to be committed, though it may not be on this disk yet."""
        if self.leader_committed <= self.committed:
            return self.committed
        return max(self.committed, min(self.leader_committed, self.received))

    @property
    def stored(self) -> int:
        """The highest LSN up to which the log equals the leader's and is on disk."""
        upto = self.received
        for waiting in self.waiting:
            if 0 < waiting.first <= upto:
                upto = waiting.first - 1
        return upto

    def hears_leader(self, at: float) -> bool:
        """Return True if this replica can confirm that a leader is active."""
        if self.lead is not None:
            return self.lead.lease.valid(at)
        return self.leader is not None and at - self.last_heard <= self.timing.fresh_seconds

    # --- effects ---------------------------------------------------------------------------------------------------------

    def send(self, to: str, message: Message) -> None:
        """Send at once. Use this only for a message that does not depend on an unfinished disk write."""
        self.effects.append(Send(to, message))

    def send_when_stored(self, to: str, message: Message) -> None:
        """Send when everything that was handed to the WAL so far is on disk."""
        if self.waiting:
            self.waiting.append(Waiting(self.token, 0, to, message))
        else:
            self.send(to, message)

    def send_when_promised(self, to: str, message: Message) -> None:
        """Send at once if the latest promise is on disk, and otherwise after the disk writes that are in progress."""
        if self.waiting and self.waiting[0].token <= self.promise_token:
            self.waiting.append(Waiting(self.token, 0, to, message))
        else:
            self.send(to, message)

    def promise(self, ballot: Ballot) -> None:
        """Promise to accept nothing under a lower ballot, and write that to disk so that it survives a crash."""
        self.past = SOUND
        self.promised = ballot
        self.append()
        self.promise_token = self.token

    def append(self, entries: tuple[Entry, ...] = (), to: str = "") -> None:
        """Write the promise and ``entries``, which are in the log already; then report to the leader ``to``, if any."""
        self.token += 1
        self.effects.append(Append(self.token, self.promised, self.chosen, entries))
        self.waiting.append(Waiting(self.token, entries[0].lsn if entries else 0, to))

    def commit(self, upto: int) -> None:
        """Mark the log as committed up to ``upto``, and apply the new entries, including membership changes."""
        self.committed = max(self.committed, upto)
        if self.committed > self.applied:
            entries = self.log.between(self.applied + 1, self.committed)
            self.effects.append(Apply(entries))
            self.applied = self.committed
            for entry in entries:
                if entry.members is not None and entry.lsn > self.config_lsn:
                    self.adopt(entry.members, entry.lsn)

    def adopt(self, members: Members, lsn: int) -> None:
        """Switch to the membership that was committed at ``lsn``.

        Older changes are ignored from then on. A former member that replays the log as a learner must not vote because
        an old entry names it.
        """
        self.membership = members
        """The members, each with its node, its zone and its kind."""
        self.members = names(members)
        """Only the names of the members' nodes."""
        self.config_lsn = lsn
        self.storage_nodes = storage(members)
        self.peers = tuple(member for member in self.members if member != self.node)
        if (lead := self.lead) is None:
            return
        removed = [node for node in lead.progress if node not in self.peers and node not in lead.learners]
        for node in removed:
            del lead.progress[node]
        for node in self.peers:
            lead.learners.pop(node, None)
            lead.progress.setdefault(node, Progress(next=self.log.last + 1, acked=0))
        lead.lease.among(self.peers)

    def becomes_member(self) -> bool:
        """Return True if it is a member, or has stored a change of members that would make it one."""
        return self.votes or any(
            entry.members is not None and entry.lsn > self.config_lsn and self.node in names(entry.members)
            for entry in self.log.between(self.committed + 1, self.log.last)
        )

    # --- changes of role -------------------------------------------------------------------------------------------------

    def become(self, role: Role, reason: str) -> None:
        """Change the role, and discard the state of the old one."""
        check(self.role, role, reason)
        lead = self.lead
        self.lead = None
        self.campaign = None
        self.canvass = None
        self.role = role
        self.effects.append(RoleChanged(role.value, self.ballot, reason))
        if lead is not None:
            # The next leader may still commit the pending proposals. The deferred ones never reached the log.
            self.effects.extend(Rejected(proposal, "outcome_unknown", self.leader) for _, proposal in lead.pending)
            self.effects.extend(Rejected(deferred.proposal, "not_leader", self.leader) for deferred in lead.deferred)

    def enter(self, ballot: Ballot) -> None:
        """Switch to ``ballot``. Only the committed part of the log is known to match that of its leader."""
        self.ballot = ballot
        self.received = self.committed
        self.leader_committed = 0
        self.number = max(self.number, ballot.number)

    def reset_election_timer(self, at: float, delay: float) -> None:
        """Set the election timer to ``delay`` seconds, staggered by rank so that candidates do not compete."""
        self.canvass = None
        self.suspect_at = at + delay + self.timing.stagger_seconds * self.rank

"""One replica of a replication group: ``step(input, at) -> effects`` (pure).

Multi-Paxos (Lamport, "Paxos Made Simple"; Chandra et al., "Paxos Made Live") with leader leases (Gray & Cheriton 1989), as DynamoDB
does it (Elhemali et al., USENIX ATC 2022, §3, §5). This file only dispatches: what followers, candidates and leaders do is in
``following``, ``campaigning`` and ``leading``.

The caller does all I/O; ``messages`` defines the inputs and effects. An LSN is an entry's position in the log.
"""

from collections.abc import Callable
from typing import Any

from cluster.replication import campaigning, changing, following, leading
from cluster.replication.health import Health, PeerHealth
from cluster.replication.lease import FOREVER, NEVER
from cluster.replication.membership import Members
from cluster.replication.messages import (
    Accept,
    AcceptReply,
    Ballot,
    ChangeMembers,
    Chosen,
    Committed,
    Effect,
    Entry,
    HandOver,
    Heartbeat,
    HeartbeatReply,
    Input,
    LogGone,
    Lost,
    Outdated,
    PeerAnswer,
    PeerQuery,
    Persisted,
    Prepare,
    Promise,
    Propose,
    ProposeAll,
    Receive,
    Recovered,
    Refusal,
    Resign,
    SnapshotInstalled,
    StopTeaching,
    Teach,
    Tick,
)
from cluster.replication.roles import FOLLOWER, LEADER, LOST, SOUND
from cluster.replication.state import State
from cluster.replication.timing import Timing

_HANDLERS: dict[type, Callable[[State, str, Any, float], None]] = {
    Heartbeat: following.on_heartbeat,
    Committed: following.on_committed,
    Accept: following.on_accept,
    Prepare: following.on_prepare,
    PeerQuery: following.on_query,
    Resign: following.on_resign,
    LogGone: following.on_log_gone,
    Chosen: following.on_chosen,
}
"""Messages accepted from any node: a follower goes by the ballot, and may be the last to learn of a new member."""
_ELECTION_HANDLERS: dict[type, Callable[[State, str, Any, float], None]] = {
    PeerAnswer: campaigning.on_answer,
    Promise: campaigning.on_promise,
    Refusal: campaigning.on_refusal,
}
"""Messages accepted only from voting members."""
_LEADER_HANDLERS: dict[type, Callable[[State, str, Any, float], None]] = {
    HeartbeatReply: leading.on_heartbeat_reply,
    AcceptReply: leading.on_accept_reply,
    Outdated: leading.on_outdated,
    Lost: leading.on_lost,
}
"""Messages accepted only by a leader, from its followers and learners."""


class Replica:
    """The Paxos state machine of one replica.

    * ``members`` are in order of preference. The first campaigns at once in a new group, and leadership returns to it
      after a failover.
    * ``recovered`` is the state found on disk, or None. Since None may be due to a lost disk, such a replica votes only
      if no member has ever stored an entry. A learner, which gets the log but does not vote yet, starts with a
      :class:`Recovered` whose members do not include it.
    * ``log_only`` means that it is, or will be, a log replica: a voter without items.
    * ``lost`` means that the disk has lost a promise or an entry, so the replica must not vote.
    """

    def __init__(  # noqa: PLR0917 - three names, then what they start from
        self,
        group: str,
        node: str,
        members: Members,
        timing: Timing,
        recovered: Recovered | None,
        at: float,
        *,
        log_only: bool = False,
        lost: bool = False,
    ) -> None:
        self._state = State(group, node, members, timing, recovered, at)
        self._state.log_only = log_only
        if lost:
            self._state.past = LOST

    def step(self, event: Input, at: float) -> list[Effect]:
        """Take one input at monotonic time ``at`` (never less than before); the effects are to be carried out in order."""
        state = self._state
        state.effects = []
        # Check the lease first: the process may have been paused, and must not handle this input as an expired leader.
        if state.lead is not None and at >= state.lead.lease.until:
            leading.resign_if_lease_expired(state, at)
        # After a restart, the log may hold committed entries that the item table lacks.
        if state.applied < state.committed:
            state.commit(state.committed)
        # The inputs that every write causes are tested first, for speed. ``_local`` handles the rest.
        if type(event) is Receive:
            self._receive(event, at)
        elif type(event) is Persisted:
            self._persisted(event.token, at)
        elif type(event) is ProposeAll:
            leading.propose_all(state, event, at)
        else:
            self._local(event, at)
        # A successor named in a handover has its election timer set to NEVER, which is minus infinity and so already
        # due. It campaigns at once, without waiting for a Tick.
        if state.suspect_at == NEVER and state.role is FOLLOWER:
            campaigning.tick_follower(state, at)
        return state.effects

    def _receive(self, event: Receive, at: float) -> None:
        state, kind = self._state, type(event.message)
        if kind in _HANDLERS:
            handler = _HANDLERS[kind]
        elif kind in _ELECTION_HANDLERS and event.sender in state.peers:
            handler = _ELECTION_HANDLERS[kind]
        elif kind in _LEADER_HANDLERS and state.lead is not None and event.sender in state.lead.progress:
            handler = _LEADER_HANDLERS[kind]
        else:
            return
        handler(state, event.sender, event.message, at)

    def _local(self, event: Input, at: float) -> None:
        state = self._state
        match event:
            case Tick():
                self._tick(at)
            case Propose():
                leading.propose(state, event, at)
            case HandOver():
                leading.hand_over(state, event.successor, at)
            case SnapshotInstalled():
                following.on_snapshot(state, event)
            case Teach():
                changing.teach(state, event, at)
            case StopTeaching():
                changing.stop_teaching(state, event)
            case ChangeMembers():
                changing.change(state, event, at)

    def _tick(self, at: float) -> None:
        state = self._state
        if state.role is LEADER:
            leading.tick_leader(state, at)
        elif state.role is FOLLOWER:
            campaigning.tick_follower(state, at)
        else:
            campaigning.tick_candidate(state, at)

    def _persisted(self, token: int, at: float) -> None:
        """Do the work that was waiting for the disk writes up to ``token``."""
        state = self._state
        # One acknowledgement covers all of a leader's entries that are on disk, so each leader gets only one.
        leaders_to_acknowledge: list[str] = []
        while state.waiting and state.waiting[0].token <= token:
            done = state.waiting.popleft()
            if done.message is not None:
                state.send(done.to, done.message)
            elif done.to == state.node:
                leading.after_own_append(state, at)
            elif done.to and done.to not in leaders_to_acknowledge:
                leaders_to_acknowledge.append(done.to)
        for leader in sorted(leaders_to_acknowledge):
            following.after_stored(state, leader)
        if state.campaign is not None:
            campaigning.after_own_vote(state, token, at)

    def truncate(self, upto_lsn: int) -> None:
        """Forget log entries up to ``upto_lsn`` (as far as they are applied): the table holds them durably."""
        self._state.log.truncate(min(upto_lsn, self._state.applied))

    def next_wakeup(self, at: float) -> float:
        """Return the earliest time, from ``at`` on, at which a Tick would do anything. Any input may change it."""
        state = self._state
        if state.lead is not None:
            handover = state.lead.handover.deadline if state.lead.handover else state.lead.deadline
            return max(at, min(state.lead.next_heartbeat, state.lead.deadline, handover))
        if state.campaign is not None:
            campaign = state.campaign
            prepare_times = [campaign.ask_at.get(peer, at) for peer in state.peers if peer not in campaign.promises]
            next_prepare = max(campaign.begins_at, min(prepare_times, default=campaign.ends_at))
            return max(at, min(campaign.ends_at, next_prepare))
        if not state.may_lead:
            return FOREVER
        # A follower waits for the end of its poll of the peers (the canvass), or else for its election timer.
        return max(at, state.canvass.deadline if state.canvass else state.suspect_at)

    def may_serve_strong_read(self, at: float) -> bool:
        """Return True if it leads under a valid lease, and has applied everything that earlier leaders committed.

        ``lease`` explains why such a read cannot be stale.
        """
        lead = self._state.lead
        return lead is not None and leading.established(self._state, lead, at)

    def holds_lease(self, at: float) -> bool:
        """Return True if it leads under a valid lease. It may still be catching up with earlier leaders' commits."""
        lead = self._state.lead
        return lead is not None and lead.lease.valid(at)

    def health(self, at: float) -> Health | None:
        """Return the health of the nodes that get the leader's log, or None unless :meth:`may_serve_strong_read`."""
        state = self._state
        lead = state.lead
        if lead is None or not leading.established(state, lead, at):
            return None
        peers = {
            node: PeerHealth(
                silent_seconds=at - max(progress.heard_at, lead.elected_at),
                lost=progress.lost,
                holds_items=progress.holds_items,
                lag=max(0, state.committed - progress.match),
            )
            for node, progress in lead.progress.items()
        }
        learners = {node: peers[node] for node in lead.learners}
        return Health(state.membership, peers, learners, lead.change_lsn > state.committed)

    @property
    def teaches(self) -> bool:
        """True if it leads, and sends its log to a node that is not a member yet."""
        return self._state.lead is not None and bool(self._state.lead.learners)

    @property
    def members(self) -> Members:
        """The group's members, according to the latest change that this replica knows to be committed."""
        return self._state.membership

    @property
    def config_lsn(self) -> int:
        """The LSN of the committed change or the snapshot that set the current members, or 0 for the first members."""
        return self._state.config_lsn

    @property
    def born(self) -> int:
        """The replica's incarnation, which tells it from an earlier replica on this node. See :class:`Recovered`."""
        return self._state.born

    @property
    def votes(self) -> bool:
        """True if it is a member that has not lost its data."""
        return self._state.votes and self._state.past is SOUND

    @property
    def log_only(self) -> bool:
        """True if it is or will be a log replica, or its items are being rebuilt. It then votes, but does not lead."""
        return self._state.log_only

    def hold_items(self, *, hold: bool) -> None:
        """Set whether the replica has the items, and so may lead."""
        self._state.log_only = not hold

    def entries(self, first: int, last: int) -> tuple[Entry, ...]:
        """Return the committed entries from ``first`` to ``last``, as far as the log still holds them."""
        return self._state.log.between(first, min(last, self._state.committed))

    def unapplied(self) -> tuple[Entry, ...]:
        """Return the entries in the log that are not applied yet."""
        return self._state.log.between(self._state.applied + 1, self._state.log.last)

    @property
    def role(self) -> str:
        """``follower``, ``candidate`` or ``leader``."""
        return self._state.role.value

    @property
    def ballot(self) -> Ballot:
        """The ballot of the leader that it follows, or its own."""
        return self._state.ballot

    @property
    def promised(self) -> Ballot:
        """The highest ballot promised."""
        return self._state.promised

    @property
    def leader_hint(self) -> str | None:
        """The leader as far as this replica knows; may be out of date."""
        return self._state.leader

    @property
    def commit_lsn(self) -> int:
        """The highest LSN known to be committed."""
        return self._state.committed

    @property
    def applied_lsn(self) -> int:
        """The highest LSN passed to the caller to apply."""
        return self._state.applied

    @property
    def last_lsn(self) -> int:
        """The highest LSN in the log."""
        return self._state.log.last

    @property
    def first_lsn(self) -> int:
        """The lowest LSN that the log still holds."""
        return self._state.log.first

"""A leader's work: renew the lease, replicate and commit entries, and hand over leadership (pure).

This is phase 2 of Multi-Paxos (Lamport, "Paxos Made Simple", §3), pipelined. A new leader serves nothing until it is
:func:`established`. A planned handover releases the lease, so that the successor need not wait for it to expire
(DynamoDB, ATC 2022, §6 deployments).

An LSN is an entry's position in the log. ``lead`` is the state that only a leader has (see ``leadership``).
"""

from collections import deque

from cluster.replication.leadership import (
    APPENDS_IN_FLIGHT,
    BATCH_BYTES,
    BATCH_ENTRIES,
    UNCOMMITTED_ENTRIES,
    WINDOW_ENTRIES,
    Handover,
    Leadership,
    Progress,
)
from cluster.replication.lease import FOREVER, NEVER, Grant, Lease
from cluster.replication.membership import chosen, storage
from cluster.replication.messages import (
    Accept,
    Accepted,
    AcceptReply,
    Committed,
    Entry,
    Heartbeat,
    HeartbeatReply,
    LogGone,
    Lost,
    Outdated,
    Propose,
    ProposeAll,
    Rejected,
    Resign,
)
from cluster.replication.roles import CANDIDATE, FOLLOWER
from cluster.replication.state import State

COPIES = 2
"""The fewest copies that can commit an entry, except in a group of one. :func:`advance` uses it to return early."""


def begin(
    state: State, entries: tuple[Entry, ...], committed: dict[str, int], at: float, *, provisional: bool = False
) -> None:
    """Start leading: propose the inherited ``entries`` again, and request a lease.

    ``committed`` is each voter's commit position.

    ``provisional`` means that the last entry is a membership change. An earlier leader may have committed that change
    and made further ones, so the votes of the old members do not rule out another leader among the later members. A
    provisional leader therefore serves nothing. It only commits the change and resigns, and the new members hold an
    election.
    """
    if entries:
        state.log.replace(entries)
    state.received = state.log.last
    state.leader = state.node
    state.grant = Grant(state.ballot, at + state.timing.grant_seconds)
    # Only a follower's committed entries are sure to match this log, so sending starts after them. A peer that did not
    # vote is assumed to be up to date, and its replies correct that.
    starts = {peer: min(committed.get(peer, state.committed), state.committed) for peer in state.peers}
    followers = {peer: Progress(next=start + 1, acked=start) for peer, start in starts.items()}
    lease = Lease(state.timing, state.peers)
    state.lead = Leadership(
        lease,
        elected_at=at,
        reproposed_to=state.log.last,
        progress=followers,
        flushed=state.log.last,
        provisional=provisional,
    )
    state.lead.change_lsn = state.log.last if provisional else 0
    if entries:
        state.lead.appends += 1
        state.append(entries, to=state.node)
    if not state.peers:
        lease.until = FOREVER
    _heartbeat(state, state.lead, at)
    for peer, progress in followers.items():
        send_entries(state, state.lead, peer, progress, at)


# --- time ----------------------------------------------------------------------------------------------------------------


def resign_if_lease_expired(state: State, at: float) -> None:
    """Resign if the lease has expired, or was not granted in time: another leader may now be elected."""
    lead = state.lead
    if lead is not None and at >= lead.deadline:
        resign(state, "lease_expired" if lead.lease.until != NEVER else "not_established", None, at)


def tick_leader(state: State, at: float) -> None:
    """Run a leader's timer: send heartbeats, and end a handover that has timed out."""
    lead = state.lead
    if lead is None:
        return
    if at >= lead.next_heartbeat:
        _heartbeat(state, lead, at)
        _return_to_preferred_leader(state, lead, at)
    if lead.handover is not None and at >= lead.handover.deadline:
        if lead.handover.successor == state.node:
            # This leader seeks re-election, because followers have promised a higher ballot (see ``on_outdated``).
            # Stop waiting for the pending entries: without those followers, they may never be committed.
            resign(state, "ballot_outdated", state.node, at)
        else:
            lead.handover = None


def _heartbeat(state: State, lead: Leadership, at: float) -> None:
    # Align heartbeats to the clock, so that all leaders on a machine send together, and can share network messages.
    lead.next_heartbeat = at + state.timing.heartbeat_seconds - at % state.timing.heartbeat_seconds
    for peer in lead.progress:
        send_heartbeat(state, peer, at)


def send_heartbeat(state: State, peer: str, at: float) -> None:
    """Send a heartbeat to ``peer``, which is also a request to renew the lease."""
    state.send(peer, Heartbeat(state.ballot, at, state.committed, state.log.last))


def on_heartbeat_reply(state: State, sender: str, message: HeartbeatReply, at: float) -> None:
    """Count a follower's renewal of the lease, and resend any entries that it has missed."""
    lead = state.lead
    if lead is None or message.ballot != state.ballot:
        return
    progress = lead.progress[sender]
    if progress.born is not None and message.born != progress.born:
        return  # from an earlier incarnation of the replica, whose data is gone
    progress.heard_at = at
    progress.lost = False
    progress.holds_items = message.holds_items
    if not lead.provisional:
        lead.lease.acknowledged(sender, message.sent_at)
    # The leader is part of its own lease quorum, so it too must vote for nobody else.
    state.grant = Grant(state.ballot, at + state.timing.grant_seconds)
    # Messages mostly arrive in order, so an Accept that was sent before this heartbeat and has not arrived is probably
    # lost.
    accept_was_lost = message.received < progress.next - 1 and progress.sent_at < message.sent_at
    # A follower can also be ahead of what was sent, as after a snapshot. ``rewind`` then skips forward.
    if accept_was_lost or message.received >= progress.next:
        progress.rewind(message.received, at)
    _on_follower_stored(state, sender, progress, message.stored, at)


# --- entries -------------------------------------------------------------------------------------------------------------


def propose_all(state: State, message: ProposeAll, at: float) -> None:
    """Append a batch of proposals in order, and then write and send them together."""
    lead = state.lead
    has_room = message.proposals and state.log.last - state.committed + len(message.proposals) <= UNCOMMITTED_ENTRIES
    if has_room and lead is not None and lead.change_lsn <= state.committed and not refusal(state, lead, at):
        # The fast path: no proposal has to be rejected or deferred.
        first = state.log.last + 1
        state.log.replace([Entry(lsn, state.ballot, each.payload) for lsn, each in enumerate(message.proposals, first)])
        lead.pending.extend(enumerate([each.proposal for each in message.proposals], first))
        state.received = state.log.last
    else:
        for proposal in message.proposals:
            _admit_proposal(state, proposal, at)
    if state.lead is not None:
        flush(state, state.lead, at)


def propose(state: State, message: Propose, at: float) -> None:
    """Append one proposal, and then write and send it."""
    _admit_proposal(state, message, at)
    if state.lead is not None:
        flush(state, state.lead, at)


def _admit_proposal(state: State, message: Propose, at: float) -> None:
    """Append a proposal to the log, reject it, or defer it until a membership change is committed."""
    lead = state.lead
    reason = refusal(state, lead, at)
    if lead is None or reason:
        state.effects.append(Rejected(message.proposal, reason, state.leader))
    elif lead.change_lsn > state.committed:
        # The change decides which quorum must store the entries after it.
        lead.deferred.append(message)
    else:
        add(state, lead, message.proposal, Entry(state.log.last + 1, state.ballot, message.payload))


def add(state: State, lead: Leadership, proposal: int, entry: Entry) -> None:
    """Append a proposal's entry to the log in memory. :func:`flush` writes and sends it."""
    state.log.append(entry)
    state.received = entry.lsn
    lead.pending.append((entry.lsn, proposal))


def refusal(state: State, lead: Leadership | None, at: float) -> str:
    """Return the reason why no proposal is accepted now, or "" if one is."""
    if lead is None:
        return "waiting_for_lease" if state.role is CANDIDATE else "not_leader"
    if not established(state, lead, at):
        return "waiting_for_lease"
    if lead.handover is not None:
        return "handing_over"
    return "overloaded" if state.log.last - state.committed + len(lead.deferred) >= UNCOMMITTED_ENTRIES else ""


def established(state: State, lead: Leadership, at: float) -> bool:
    """Return whether the leader may serve strong reads and accept writes.

    Each condition prevents a stale read (``lease`` has the whole argument):

    * The lease is valid, so no later leader exists that could have committed a newer write.
    * The inherited entries are applied, so the items include every write that an earlier leader acknowledged.
    * The leader is not provisional. If it is, newer members may have committed writes that its voters never saw.
    """
    return lead.lease.valid(at) and state.applied >= lead.reproposed_to and not lead.provisional


def flush(state: State, lead: Leadership, at: float) -> None:
    """Write the new entries to disk and send them to the followers, unless too many disk writes are in flight."""
    if lead.flushed >= state.log.last or lead.appends >= APPENDS_IN_FLIGHT:
        return
    entries = state.log.between(lead.flushed + 1, state.log.last)
    lead.flushed = state.log.last
    lead.appends += 1
    state.append(entries, to=state.node)
    for peer, progress in lead.progress.items():
        send_entries(state, lead, peer, progress, at)


def send_entries(state: State, lead: Leadership, peer: str, progress: Progress, at: float) -> None:
    """Send a follower as many batches as its window allows. Offer a snapshot if the entries are truncated."""
    while progress.next <= lead.flushed and progress.next - 1 - progress.acked < WINDOW_ENTRIES:
        if progress.next < state.log.first:
            _offer_snapshot(state, peer, progress, at)
            return
        entries = state.log.batch(progress.next, lead.flushed, BATCH_ENTRIES, BATCH_BYTES)
        state.send(peer, Accept(state.ballot, progress.next, entries, state.committed, lead.reproposed_to))
        progress.next += len(entries)
        progress.sent_at = at


def _offer_snapshot(state: State, peer: str, progress: Progress, at: float) -> None:
    if at >= progress.offered_at + state.timing.heartbeat_seconds:
        progress.offered_at = at
        state.send(peer, LogGone(state.ballot, state.committed, state.log.first, state.membership, state.log.below))


def on_accept_reply(state: State, sender: str, message: AcceptReply, at: float) -> None:
    """Record how much a follower has stored, and resend entries if it reports a gap."""
    lead = state.lead
    if lead is None or message.ballot != state.ballot:
        return
    progress = lead.progress[sender]
    if progress.born is not None and message.born != progress.born:
        return  # from an earlier incarnation of the replica, whose data is gone
    progress.heard_at, progress.lost = at, False
    if message.gap and message.received < progress.next - 1:
        # Every Accept in flight behind a lost one reports the same gap. So resend from one position at most five times
        # in a heartbeat interval.
        just_resent = (
            progress.acked == message.received and at < progress.rewound_at + 0.2 * state.timing.heartbeat_seconds
        )
        if not just_resent:
            progress.rewind(message.received, at)
    _on_follower_stored(state, sender, progress, message.stored, at)


def _on_follower_stored(state: State, peer: str, progress: Progress, stored: int, at: float) -> None:
    """Record that ``peer`` has the log on disk up to ``stored``, and commit, send or hand over as that allows."""
    lead = state.lead
    assert lead is not None
    # ``acked`` only limits how many entries are in flight. ``match`` is what counts towards a commit.
    progress.acked = max(progress.acked, min(stored, progress.next - 1))
    if stored > progress.match:
        progress.match = stored
        if stored > state.committed:
            advance(state, lead, at)
    if state.lead is not lead:
        return  # a provisional leader resigned in ``advance``
    if progress.next <= lead.flushed:
        send_entries(state, lead, peer, progress, at)
    if lead.handover is not None:
        hand_over_when_ready(state, lead, at)


def after_own_append(state: State, at: float) -> None:
    """Count the leader's own finished disk write towards the quorum, and start the next write."""
    lead = state.lead
    if lead is None:
        return
    lead.appends = max(0, lead.appends - 1)
    advance(state, lead, at)
    if state.lead is not lead:
        return  # a provisional leader resigned in ``advance``
    flush(state, lead, at)
    if lead.handover is not None:
        hand_over_when_ready(state, lead, at)


def advance(state: State, lead: Leadership, at: float) -> None:
    """Commit what a quorum has stored under this ballot, and acknowledge those proposals.

    Copies under older ballots do not count, because a later leader could still replace them. Followers need the commit
    position for eventual reads. They get it with the next Accept, or in a Committed message once the whole log is
    committed.
    """
    stored = {state.node: state.stored}
    copies = int(stored[state.node] > state.committed)  # counts the disks that have the first uncommitted entry
    for peer, progress in lead.progress.items():
        stored[peer] = progress.match
        copies += progress.match > state.committed
    if copies < COPIES and copies < len(state.membership):
        return
    upto = _chosen(state, lead, stored)
    if upto <= state.committed:
        return
    # Apply before acknowledging, so that a read that follows the acknowledgement sees the write.
    state.commit(upto)
    while lead.pending and lead.pending[0][0] <= upto:
        lsn, proposal = lead.pending.popleft()
        state.effects.append(Accepted(proposal, lsn))
    if upto == state.log.last:
        message = Committed(state.ballot, state.committed)
        for peer in lead.progress:
            state.send(peer, message)
    if lead.provisional and state.committed >= lead.reproposed_to:
        resign(state, "members_changed", state.node if state.may_lead else None, at)
    elif lead.deferred and lead.change_lsn <= state.committed:
        waiting, lead.deferred = lead.deferred, deque()
        for deferred in waiting:
            propose(state, deferred, at)


def _chosen(state: State, lead: Leadership, stored: dict[str, int]) -> int:
    """Return the highest LSN that may be committed, given each node's last LSN on disk.

    An entry that removes a member must also be stored by a quorum of those that remain. Otherwise the member could
    leave with a copy that an acknowledged write depends on.
    """
    upto = chosen(stored, state.membership, lead.zones(state.membership))
    change = state.log.get(lead.change_lsn) if state.committed < lead.change_lsn <= upto else None
    if change is not None and change.members is not None and len(change.members) < len(state.membership):
        staying = chosen(stored, change.members, lead.zones(state.membership))
        return upto if staying >= lead.change_lsn else lead.change_lsn - 1
    return upto


# --- stepping down -------------------------------------------------------------------------------------------------------


def resign(state: State, reason: str, successor: str | None, at: float) -> None:
    """Step down and release the lease. That is safe because this replica stops serving before the others are told."""
    state.released = max(state.released, state.ballot)
    state.leader = successor
    state.last_heard = NEVER
    state.become(FOLLOWER, reason)
    state.enter(state.ballot)  # as a follower, it relies only on the committed part of its log
    for peer in state.peers:
        state.send(peer, Resign(state.ballot, successor))
    # A delay of NEVER (minus infinity) starts the new campaign in this same step.
    state.reset_election_timer(at, NEVER if successor == state.node else state.timing.silence_seconds)


def hand_over(state: State, successor: str, at: float) -> None:
    """Begin a handover: refuse proposals until ``successor`` has stored the whole log, or the attempt times out."""
    lead = state.lead
    if lead is not None and successor in storage(state.membership) and lead.handover is None:
        lead.handover = Handover(successor, at + state.timing.silence_seconds)
        lead.preferred_since = None
        hand_over_when_ready(state, lead, at)


def hand_over_when_ready(state: State, lead: Leadership, at: float) -> None:
    """Complete the handover if everything is committed, and the successor is up to date and responsive."""
    if lead.handover is None or lead.pending or lead.deferred or state.committed < state.log.last:
        return
    if lead.handover.successor == state.node:  # it seeks re-election (see ``on_outdated``)
        resign(state, "ballot_outdated", state.node, at)
        return
    progress = lead.progress.get(lead.handover.successor)
    if progress is None or not progress.holds_items:
        lead.handover = None
    elif progress.match >= state.log.last and at - progress.heard_at <= state.timing.fresh_seconds:
        resign(state, "handed_over", lead.handover.successor, at)


def _return_to_preferred_leader(state: State, lead: Leadership, at: float) -> None:
    """Hand over to the preferred leader (the first storage replica) once it has been healthy for long enough."""
    preferred = storage(state.membership)[0]
    if preferred == state.node or lead.change_lsn > state.committed:
        return
    progress = lead.progress[preferred]
    if (
        not progress.holds_items
        or at - progress.heard_at > 2 * state.timing.heartbeat_seconds
        or progress.match + BATCH_ENTRIES < state.committed  # under load, a healthy follower may be a batch behind
    ):
        lead.preferred_since = None
    elif lead.preferred_since is None:
        lead.preferred_since = at
    elif at - lead.preferred_since >= state.timing.return_after_seconds:
        hand_over(state, preferred, at)


def on_lost(state: State, sender: str, message: Lost, at: float) -> None:
    """Record that a follower has lost its saved state. ``Replica.health`` reports this, so that it gets replaced."""
    lead = state.lead
    if lead is not None and message.ballot == state.ballot:
        progress = lead.progress[sender]
        progress.heard_at, progress.lost = at, True
        progress.match = 0  # its copies may be gone, so they must not count towards a quorum


def on_outdated(state: State, _sender: str, message: Outdated, at: float) -> None:
    """Seek re-election under a higher ballot, by handing over to this same replica.

    A member, or a learner that was one, has promised a higher ballot, typically to a candidate that lost. It rejects
    this leader's entries until the leader has a higher ballot still.
    """
    state.number = max(state.number, message.promised.number)
    if message.ballot == state.ballot:
        hand_over(state, state.node, at)

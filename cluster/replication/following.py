"""A follower's work: vote, accept entries, grant leases, commit, and catch up (pure).

This is the acceptor of Lamport's "Paxos Made Simple", §2. After promising a ballot it accepts nothing under a lower one
(P1a), and it replies only when the promise is on disk. Leases add one rule: while its *grant* of a lease to one leader
lasts, it votes for no other (see ``lease``). ``state`` explains the log positions ``received``, ``stored`` and
``committed``.
"""

from cluster.replication.leadership import BATCH_BYTES, BATCH_ENTRIES
from cluster.replication.lease import NEVER, Grant
from cluster.replication.messages import (
    NO_BALLOT,
    Accept,
    AcceptReply,
    Ballot,
    Chosen,
    Committed,
    Entry,
    Heartbeat,
    HeartbeatReply,
    LogGone,
    Lost,
    NeedSnapshot,
    Outdated,
    PeerAnswer,
    PeerQuery,
    Prepare,
    Promise,
    Refusal,
    Resign,
    SnapshotInstalled,
)
from cluster.replication.roles import FOLLOWER, LEADER, LOST, NO_PAST, SOUND
from cluster.replication.state import State

BEHIND_ENTRIES = 64
"""A voter refuses a candidate that lacks more committed entries than this, because its promise must carry them all."""
SNAPSHOT_PATIENCE_SECONDS = 10.0
"""A snapshot that is not installed this long after it was requested is requested again."""


def on_prepare(state: State, sender: str, message: Prepare, at: float) -> None:
    """Handle phase 1 of Paxos: promise the candidate's ballot, or refuse with a reason."""
    state.number = max(state.number, message.ballot.number)
    state.released = max(state.released, message.released)  # the leases up to this ballot were given up
    if message.ballot == state.ballot and state.leader == sender:
        return  # a late message from an election that the sender has already won
    # Only members vote. A candidate with a newer membership knows better whether this replica is one.
    if not (state.becomes_member() or message.config_lsn > state.config_lsn):
        return
    if state.past is LOST or (state.past is NO_PAST and not message.founding):
        # This replica may have forgotten promises and entries, so its vote could elect a leader that lacks committed
        # writes.
        state.send(sender, Lost(message.ballot))
        return
    remaining = state.grant.remaining(at, state.released)
    healthy = state.hears_leader(at) and state.ballot > state.released  # if True, a refusal ends the campaign
    if remaining > 0 and state.grant.ballot != message.ballot:
        # The old leader may still serve strong reads. A new leader's writes would make those reads stale.
        state.send(sender, Refusal(message.ballot, state.promised, "lease", remaining, healthy))
    elif message.ballot < state.promised:
        state.send(sender, Refusal(message.ballot, state.promised, "higher_ballot"))
    elif state.committed - message.committed > BEHIND_ENTRIES or message.committed < state.log.first - 1:
        # A promise must carry every entry that the candidate lacks, but they are too many or already truncated.
        state.send(sender, Refusal(message.ballot, state.promised, "behind" if state.may_lead else "log_gone"))
        if not state.may_lead:
            _send_chosen(state, sender, message)
        elif state.role is FOLLOWER:
            state.suspect_at = at  # this replica is the better candidate, so its election timer fires now
    else:
        _promise(state, sender, message, at)


def _send_chosen(state: State, sender: str, message: Prepare) -> None:
    """Send committed entries to a candidate that is behind, because this replica cannot lead instead of it."""
    entries = state.log.batch(message.committed + 1, state.committed, BATCH_ENTRIES, BATCH_BYTES)
    if entries and entries[0].lsn == message.committed + 1:
        state.send(sender, Chosen(entries))


def _promise(state: State, sender: str, message: Prepare, at: float) -> None:
    """Vote for the candidate, stop following the old leader, and leave the candidate time to win."""
    chosen = state.chosen
    if state.role is not FOLLOWER:
        state.become(FOLLOWER, "voted_for_another")
    if message.ballot > state.promised:
        state.promise(message.ballot)
    state.leader = None
    state.last_heard = NEVER
    state.reset_election_timer(at, state.timing.silence_seconds)
    # The promise must survive a crash. It carries the accepted entries, so that the new leader loses none that was
    # chosen.
    state.send_when_stored(
        sender, Promise(message.ballot, chosen, state.log.between(message.committed + 1, state.log.last))
    )


def _accept_leader(state: State, sender: str, ballot: Ballot, at: float) -> bool:
    """Return True, and follow ``sender``, if this replica accepts it as the leader.

    This replica need not have voted for it, and its grant to an earlier leader is no obstacle: the sender's quorum of
    promises proves that no earlier lease is still valid.
    """
    if state.past is not SOUND:  # its saved state is missing or damaged
        state.send(sender, Lost(ballot))
        return False
    if ballot < state.promised:
        # The candidate that has our promise relies on us to accept nothing more under lower ballots.
        state.send(sender, Outdated(ballot, state.promised))
        return False
    # A released ballot means a late message from a leader that has resigned since.
    if ballot <= state.released or sender == state.node:
        return False
    state.leader = sender
    if ballot > state.ballot:
        state.enter(ballot)
    if state.role is not FOLLOWER:
        state.become(FOLLOWER, "superseded" if state.role is LEADER else "leader_heard")
    if ballot > state.promised:
        state.promise(ballot)
    state.last_heard = at
    state.canvass = None
    state.suspect_at = at + state.timing.silence_seconds
    return True


def on_heartbeat(state: State, sender: str, message: Heartbeat, at: float) -> None:
    """Grant or renew the leader's lease."""
    if not _accept_leader(state, sender, message.ballot, at):
        return
    state.grant = Grant(message.ballot, at + state.timing.grant_seconds)
    learn(state, message.committed)
    # Grants are not written to disk. A restart restores the grant from the promised ballot, so that must be on disk
    # first.
    state.send_when_promised(
        sender,
        HeartbeatReply(message.ballot, message.sent_at, state.received, state.stored, not state.log_only, state.born),
    )


def on_committed(state: State, sender: str, message: Committed, at: float) -> None:  # noqa: ARG001 (resets no timer)
    """Advance the commit position, if the message is from the leader that this replica follows and has promised."""
    if state.leader == sender and message.ballot == state.ballot == state.promised:
        learn(state, message.committed)


def on_accept(state: State, sender: str, message: Accept, at: float) -> None:
    """Handle phase 2 of Paxos: store the leader's entries, and acknowledge them once they are on disk."""
    if not _accept_leader(state, sender, message.ballot, at):
        return
    state.leader_committed = max(state.leader_committed, message.committed)
    if message.entries and message.first - 1 == state.received == state.log.last:  # nearly always: the log only grows
        state.log.replace(message.entries)
        state.received = state.log.last
        state.append(message.entries, to=sender)
        learn(state, message.committed)
        return
    if message.first > state.received + 1:
        # An earlier Accept is missing. The log must have no holes, so the leader has to send again.
        state.send(sender, AcceptReply(message.ballot, state.received, state.stored, gap=True, born=state.born))
        return
    new = _not_held(state, message.entries)
    if new:
        entries = new + _surviving_tail(state, message, new[-1].lsn)
        state.log.replace(entries)
    state.received = max(state.received, message.first + len(message.entries) - 1)
    if new:
        state.append(entries, to=sender)
    else:
        state.send_when_promised(sender, AcceptReply(message.ballot, state.received, state.stored, born=state.born))
    learn(state, message.committed)


def _not_held(state: State, entries: tuple[Entry, ...]) -> tuple[Entry, ...]:
    """Return ``entries`` from the first one that this replica lacks.

    It already has an entry if that LSN is committed here, or is in its log under the same ballot.
    """
    for index, entry in enumerate(entries):
        if entry.lsn > state.committed:
            held = state.log.get(entry.lsn)
            if held is None or held.ballot != entry.ballot:
                return entries[index:]
    return ()


def _surviving_tail(state: State, message: Accept, end: int) -> tuple[Entry, ...]:
    """Return the entries above ``end`` that must be kept, because an earlier leader may have committed them.

    They stay until the new leader's copies arrive. Above ``reproposed_to`` the new leader's quorum knew of no entry, so
    none was chosen there, and those are dropped.
    """
    return state.log.between(end + 1, min(message.reproposed_to, state.log.last))


def learn(state: State, committed: int) -> None:
    """Note the leader's commit position, and commit as far as the local log matches the leader's and is on disk."""
    state.leader_committed = max(state.leader_committed, committed)
    if state.leader_committed > state.committed:
        state.commit(min(state.leader_committed, state.stored))


def on_resign(state: State, _sender: str, message: Resign, at: float) -> None:
    """Handle a leader's resignation. It has released its lease, so an election need not wait for it to expire."""
    state.number = max(state.number, message.ballot.number)
    state.released = max(state.released, message.ballot)
    if message.ballot < state.ballot or state.role is LEADER:
        return
    state.last_heard = NEVER
    if state.role is FOLLOWER:
        state.leader = message.successor
        if message.successor is None:
            delay = 0.0
        elif message.successor == state.node:
            delay = NEVER  # minus infinity: campaign in this same step
        else:
            delay = state.timing.silence_seconds  # give the successor time to win
        state.reset_election_timer(at, delay)
    elif state.campaign is not None and state.campaign.ballot is None:
        # This candidate was waiting for the lease to expire. Now it waits only for its turn among the candidates.
        state.campaign.begins_at = at + state.timing.stagger_seconds * state.rank


def on_log_gone(state: State, sender: str, message: LogGone, at: float) -> None:
    """Request a snapshot, because the leader no longer has the entries that this replica needs.

    The request is repeated only after a timeout, or for a different leader.
    """
    if message.ballot != state.ballot or message.committed <= state.committed:
        return
    # No snapshot is needed if this replica holds the entry just before the leader's log, under the same ballot. It is
    # then the same entry, and all earlier ones match too, because a ballot's entries are stored in order.
    # A snapshot would discard these entries, and the archive may still need them. The leader's own log can lack them if
    # it applied what its followers had stored, and lost power before its own write finished.
    held = state.log.get(message.first - 1)
    if held is not None and held.ballot == message.below:
        state.received = max(state.received, held.lsn)
        learn(state, held.lsn)
        return
    if sender == state.snapshot_source and at < state.snapshot_asked_at + SNAPSHOT_PATIENCE_SECONDS:
        return
    state.snapshot_asked_at, state.snapshot_source = at, sender
    if state.log_only:
        # A replica without items only needs the members, and continues where the leader's log begins.
        state.effects.append(NeedSnapshot(sender, message.first - 1, message.members))
    else:
        state.effects.append(NeedSnapshot(sender, message.committed))


def on_chosen(state: State, _sender: str, message: Chosen, at: float) -> None:
    """Adopt what others know to be committed. A candidate that was behind may then try again."""
    if state.role is not LEADER and state.past is SOUND and learn_chosen(state, message.entries):
        state.suspect_at = min(state.suspect_at, at)


def learn_chosen(state: State, entries: tuple[Entry, ...]) -> bool:
    """Store and commit ``entries``, which are known to be chosen, and return whether any was added.

    The entries above them are kept, because those may have been chosen too.
    """
    new = tuple(entry for entry in entries if entry.lsn > state.committed)
    if not new or new[0].lsn != state.committed + 1:
        return False
    tail = state.log.between(new[-1].lsn + 1, state.log.last)
    state.log.replace(new + tail)
    state.received = max(state.received, new[-1].lsn)
    state.append(new + tail)
    state.commit(new[-1].lsn)
    return True


def on_snapshot(state: State, message: SnapshotInstalled) -> None:
    """Continue from an installed snapshot. Accepted entries above it are kept, because they may have been chosen."""
    state.snapshot_asked_at = NEVER
    if message.members and message.lsn >= state.config_lsn:
        # Do this even if the log is ahead of the snapshot: a damaged item table that was discarded also held the
        # membership.
        state.adopt(message.members, message.lsn)
    if message.lsn <= state.applied:
        return
    state.log.truncate(message.lsn)
    state.applied = message.lsn
    state.committed = max(state.committed, message.lsn)
    state.received = max(state.received, message.lsn)
    state.commit(state.committed)  # apply any committed entries above the snapshot


def on_query(state: State, sender: str, message: PeerQuery, at: float) -> None:
    """Tell a peer whether this replica hears (or is) a healthy leader, and whether it has ever stored an entry."""
    state.send(sender, PeerAnswer(message.asked_at, state.hears_leader(at), state.empty))


def after_stored(state: State, to: str) -> None:
    """Acknowledge to the leader ``to`` that its entries are on disk, and apply those that are committed."""
    if state.role is FOLLOWER and state.leader == to and state.ballot == state.promised != NO_BALLOT:
        state.send(to, AcceptReply(state.ballot, state.received, state.stored, born=state.born))
    learn(state, 0)  # no news from the leader, but ``stored`` has advanced

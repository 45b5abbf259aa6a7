"""Membership changes: the leader brings a new replica up to date, and then proposes the new list of members (pure).

To *teach* a node is to make it a *learner*, which receives the log but does not vote. The change itself is a log entry,
and takes effect when it is committed (see ``membership``).
"""

from collections import Counter

from cluster.replication import leading
from cluster.replication.leadership import Leadership, Progress
from cluster.replication.membership import differ_by_one, names
from cluster.replication.messages import ChangeMembers, Entry, Rejected, StopTeaching, Teach
from cluster.replication.state import State


def teach(state: State, request: Teach, at: float) -> None:
    """Add a learner, and start sending it the log.

    Its copies count towards the two zones that a commit needs, but not towards the majority. Its lease grants count
    only once it is a member.
    """
    lead = state.lead
    node = request.member.node
    if lead is None or node in state.members or node in lead.learners:
        return
    lead.learners[node] = request.member
    # Start from the first entry. If that is truncated, the learner is offered a snapshot. ``born`` tells its replies
    # from those of an earlier replica on the same node.
    progress = lead.progress[node] = Progress(next=1, acked=0, heard_at=at, born=request.born)
    leading.send_heartbeat(state, node, at)
    leading.send_entries(state, lead, node, progress, at)


def stop_teaching(state: State, request: StopTeaching) -> None:
    """Stop sending the log to a learner, unless it has become a member."""
    if (
        state.lead is not None
        and state.lead.learners.pop(request.node, None) is not None
        and request.node not in state.peers
    ):
        del state.lead.progress[request.node]


def change(state: State, request: ChangeMembers, at: float) -> None:
    """Propose a membership change, or reject it with a reason."""
    lead = state.lead
    reason = leading.refusal(state, lead, at) or _refusal(state, lead, request, at)
    if lead is None or reason:
        state.effects.append(Rejected(request.proposal, reason, state.leader))
        return
    lsn = lead.change_lsn = state.log.last + 1  # later proposals wait until this entry is committed
    leading.add(state, lead, request.proposal, Entry(lsn, state.ballot, b"", request.members))
    leading.flush(state, lead, at)


def _refusal(state: State, lead: Leadership | None, request: ChangeMembers, at: float) -> str:
    """Return the reason why the change cannot be proposed now, or "" if it can."""
    if lead is not None and lead.change_lsn > state.committed:
        return "change_pending"
    # Reordering the members changes the preferred leader, but no quorum.
    reordered = request.members != state.membership and Counter(request.members) == Counter(state.membership)
    # Only one member changes at a time, so that every old quorum overlaps every new one.
    if not (reordered or differ_by_one(state.membership, request.members)):
        return "invalid_change"
    # A leader never removes itself. It must hand over first.
    if state.node not in names(request.members):
        return "invalid_change"
    # Without a lease from a quorum of the new members, the leader would have to step down once the change commits.
    peers = tuple(node for node in names(request.members) if node != state.node)
    if lead is not None and lead.lease.end_among(peers) <= at + state.timing.heartbeat_seconds:
        return "not_granted_yet"
    return ""

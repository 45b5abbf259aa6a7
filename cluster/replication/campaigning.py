"""Leader election: how a follower becomes a candidate, and then the leader (pure).

1. A follower that stops hearing its leader polls its peers, in a *canvass*. If one of them still hears the leader,
   there is no election (DynamoDB, ATC 2022, §5).
2. Otherwise it becomes a candidate, and waits until the lease that it granted to the old leader has expired.
3. It sends Prepare with a higher ballot: one phase 1 for the whole log (Lamport, "Paxos Made Simple", §3).
4. With promises from a quorum it leads, and proposes again every entry that may have been chosen.

A *founding* election is that of a new group. Only there may replicas without saved state vote.

The leaders of all ballots up to ``state.released`` have given up their leases, so nobody need wait for those to expire.
"""

from cluster.replication.campaign_state import Campaign, Canvass, choose
from cluster.replication.following import learn_chosen
from cluster.replication.leading import begin
from cluster.replication.messages import (
    Ballot,
    Entry,
    PeerAnswer,
    PeerQuery,
    Prepare,
    Promise,
    Refusal,
)
from cluster.replication.quorum import majority
from cluster.replication.roles import CANDIDATE, FOLLOWER, LEADER, SOUND
from cluster.replication.state import State

CAMPAIGN_HEARTBEATS = 6
"""A candidate that has no quorum after this many heartbeat intervals becomes a follower again."""


def tick_follower(state: State, at: float) -> None:
    """Run a follower's timer: poll the peers if the leader has been silent for too long."""
    if at < state.suspect_at or not state.may_lead:
        return
    if state.leader == state.node and state.ballot <= state.released:
        # The leader resigned and named this replica as its successor, so no poll is needed.
        _start_campaign(state, "handed_over_to", at)
    elif state.canvass is None or at >= state.canvass.deadline:
        _campaign_or_poll(state, at)


def _campaign_or_poll(state: State, at: float) -> None:
    """Start a campaign if the last poll showed that a quorum hears no leader. Otherwise start a new poll."""
    if state.canvass is not None and _is_new_group(state):
        _start_campaign(state, "fresh_group", at, founding=True)
        return
    if (
        state.canvass is not None
        and state.past is SOUND  # its saved state is intact
        and len(state.canvass.unhealthy) + 1 >= majority(len(state.members))  # + 1 for this replica
    ):
        _start_campaign(state, "leader_resigned" if state.ballot <= state.released else "leader_silent", at)
        return
    state.canvass = Canvass(at, at + state.timing.query_seconds)
    for peer in state.peers:
        state.send(peer, PeerQuery(at))
    if not state.peers:
        _start_campaign(state, "leader_silent", at)


def _is_new_group(state: State) -> bool:
    """Return True if every member reports that it has never stored anything. Only then may a group be founded.

    A member with a new disk looks like one that has never run; but another member that has stored something says so.
    """
    return state.empty and state.canvass is not None and state.canvass.empty >= set(state.peers)


def on_answer(state: State, sender: str, message: PeerAnswer, at: float) -> None:
    """Count a reply to the poll. If even one peer still hears the leader, remain a follower."""
    if state.canvass is None or message.asked_at != state.canvass.asked_at:
        return
    if message.healthy:
        state.reset_election_timer(at, state.timing.silence_seconds)
        return
    state.canvass.unhealthy.add(sender)
    if message.empty:
        state.canvass.empty.add(sender)
    if state.empty:
        # The group may be new, which only the replies of all peers can prove. Wait for them until the deadline.
        if _is_new_group(state):
            _campaign_or_poll(state, at)
        return
    # End the poll early once enough peers have replied. Do not wait for the suspected leader.
    others = sum(peer != state.leader for peer in state.peers)
    if len(state.canvass.unhealthy) >= max(others, majority(len(state.members)) - 1):
        _campaign_or_poll(state, at)


def _start_campaign(state: State, reason: str, at: float, *, founding: bool = False) -> None:
    """Become a candidate. Phase 1 begins once the lease that this replica granted has expired."""
    state.become(CANDIDATE, reason)
    # The candidate votes for itself, so it must respect its grant like any voter: the old leader may still serve reads.
    begins_at = at + state.grant.remaining(at, state.released)
    if begins_at > at:
        # The followers' grants expire at about the same time. They campaign one after another, so as not to compete.
        begins_at += state.timing.stagger_seconds * state.rank
    ends_at = begins_at + CAMPAIGN_HEARTBEATS * state.timing.heartbeat_seconds
    state.campaign = Campaign(reason, begins_at, ends_at, founding)
    tick_candidate(state, at)


def tick_candidate(state: State, at: float) -> None:
    """Run a candidate's timer: raise the ballot when allowed, send or repeat Prepare, and give up at the deadline."""
    campaign = state.campaign
    assert campaign is not None
    if at >= campaign.ends_at:
        # Count once more: at its deadline, a founding election settles for a majority.
        _count_votes(state, campaign, at)
        if state.campaign is campaign:
            stand_down(state, "no_quorum", at, 0.0)
        return
    if at < campaign.begins_at:
        return
    if campaign.ballot is None:
        _raise_ballot(state, campaign)
    for peer in state.peers:
        if campaign.ballot is not None and peer not in campaign.promises and at >= campaign.ask_at.get(peer, at):
            campaign.ask_at[peer] = at + state.timing.retry_seconds
            # The candidate's own promise must be on disk first. Otherwise it could crash, and use the same ballot again
            # with a different log.
            state.send_when_promised(
                peer,
                Prepare(
                    campaign.ballot,
                    state.committed,
                    state.log.last,
                    state.released,
                    campaign.founding,
                    state.config_lsn,
                ),
            )


def _raise_ballot(state: State, campaign: Campaign) -> None:
    """Choose a ballot above all that this replica has seen, and start writing its own promise to disk."""
    campaign.ballot = Ballot(max(state.number, state.promised.number) + 1, state.node)
    state.leader = None
    state.enter(campaign.ballot)
    state.promise(campaign.ballot)
    campaign.token = state.token


def stand_down(state: State, reason: str, at: float, delay: float) -> None:
    """Become a follower again, and wait ``delay`` seconds before the next poll."""
    state.become(FOLLOWER, reason)
    state.reset_election_timer(at, delay)


def after_own_vote(state: State, token: int, at: float) -> None:
    """Count the candidate's own vote, if its promise is among the disk writes up to ``token``, which are done."""
    campaign = state.campaign
    if campaign is not None and campaign.ballot is not None and campaign.token <= token:
        campaign.voted = True
        _count_votes(state, campaign, at)


def on_promise(state: State, sender: str, message: Promise, at: float) -> None:
    """Count a peer's vote, if it is for the current ballot."""
    campaign = state.campaign
    if campaign is not None and message.ballot == campaign.ballot:
        campaign.promises[sender] = message
        _count_votes(state, campaign, at)


def on_refusal(state: State, sender: str, message: Refusal, at: float) -> None:
    """Handle a refused Prepare: retry later if the refusal is temporary, and otherwise give up the campaign."""
    state.number = max(state.number, message.promised.number)
    campaign = state.campaign
    if campaign is None or message.ballot != campaign.ballot:
        return
    if message.healthy:
        stand_down(state, "peer_hears_leader", at, state.timing.silence_seconds)
    elif message.reason == "lease":
        campaign.ask_at[sender] = at + message.lease_remaining
        campaign.ends_at = max(
            campaign.ends_at, at + message.lease_remaining + CAMPAIGN_HEARTBEATS * state.timing.heartbeat_seconds
        )
    elif message.reason == "log_gone":
        # The voter is ahead of this candidate, but has no items and cannot lead instead. It sends the missing entries
        # if it has them, and the others may vote meanwhile.
        campaign.ask_at[sender] = at + state.timing.retry_seconds
    elif message.reason == "behind":
        # The voter has more of the log, and will campaign itself. Leave it time to win.
        stand_down(state, "behind", at, 2 * state.timing.silence_seconds)
    else:
        stand_down(state, "higher_ballot", at, state.timing.heartbeat_seconds)


def _count_votes(state: State, campaign: Campaign, at: float) -> None:
    """Become the leader if a quorum has promised, and propose again every entry that may have been chosen."""
    # In a founding election, wait for all members until the deadline. One that misses it has no saved state, looks as
    # if it had lost its disk, and would have to be replaced.
    needed = len(state.members) if campaign.founding and at < campaign.ends_at else majority(len(state.members))
    if not campaign.voted or len(campaign.promises) + 1 < needed:
        return
    assert campaign.ballot is not None
    old_config_lsn = state.config_lsn
    for promise in campaign.promises.values():
        learn_chosen(state, tuple(entry for entry in promise.entries if entry.lsn <= promise.committed))
    if state.config_lsn != old_config_lsn:
        # The entries just learned changed the membership, so these voters may no longer be a quorum.
        stand_down(state, "members_changed", at, 0.0)
        return
    own = state.log.between(state.committed + 1, state.log.last)
    entries = choose(own, list(campaign.promises.values()), campaign.ballot, state.committed)
    committed_by_peer = {peer: promise.committed for peer, promise in campaign.promises.items()}
    reproposed, has_change = _up_to_a_change(entries)
    state.become(LEADER, "elected")
    begin(state, reproposed, committed_by_peer, at, provisional=has_change)


def _up_to_a_change(entries: tuple[Entry, ...]) -> tuple[tuple[Entry, ...], bool]:
    """Return the entries up to and including the first membership change, and whether there is one.

    The rest can be dropped. A leader proposes entries after a change only once the change is committed, and says so
    when it sends them. A voter with such an entry would have reported the change as committed in its promise, and the
    change would then not be among these uncommitted ``entries``.
    """
    for index, entry in enumerate(entries):
        if entry.members is not None:
            return entries[: index + 1], True
    return entries, False

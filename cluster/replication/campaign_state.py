"""The state of an election, and the rule by which its winner chooses the entries to propose again (pure).

The steps of an election are in ``campaigning``. An LSN (log sequence number) is an entry's position in the log.
"""

from dataclasses import dataclass, field

from cluster.replication.messages import Ballot, Entry, Promise


@dataclass(slots=True)
class Canvass:
    """A poll of the peers on whether they still hear the leader, like Raft's pre-vote.

    It keeps a follower with a bad link from deposing a healthy leader (DynamoDB, ATC 2022, §5: gray failures).
    """

    asked_at: float
    deadline: float
    unhealthy: set[str] = field(default_factory=set)
    """The peers that replied that they hear no leader."""
    empty: set[str] = field(default_factory=set)
    """Those of them that have never stored anything."""


@dataclass(slots=True)
class Campaign:
    """A candidate's state. ``ballot`` is None while it waits for the lease that it granted to expire."""

    reason: str
    """Why the replica became a candidate (see ``roles.TRANSITIONS``)."""
    begins_at: float
    """When it may choose a ballot and ask for votes."""
    ends_at: float
    """When it gives up, unless it has a quorum."""
    founding: bool = False
    """True in a new group, where no member has ever stored an entry. Replicas without saved state may then vote."""
    ballot: Ballot | None = None
    token: int = 0
    """The serial number of the disk write that stores the candidate's own promise."""
    voted: bool = False
    """True once that promise is on disk, and so counts as a vote."""
    promises: dict[str, Promise] = field(default_factory=dict)
    ask_at: dict[str, float] = field(default_factory=dict)
    """When to send the next Prepare to each peer that has not promised."""


def choose(own: tuple[Entry, ...], promises: list[Promise], ballot: Ballot, committed: int) -> tuple[Entry, ...]:
    """Return the entries above ``committed`` that a new leader must propose again, under its own ``ballot``.

    ``own`` are the leader's uncommitted entries, and ``promises`` carry those of the other voters.

    For each LSN, take the value that any voter accepted under the highest ballot. If a value was chosen there, it is
    that one, because the quorum that stored it shares a member with the voters. A hole is filled with an empty entry
    (Lamport, "Paxos Made Simple", §2.2 and §3).
    """
    best: dict[int, Entry] = {entry.lsn: entry for entry in own}
    for promise in promises:
        for entry in promise.entries:
            known = best.get(entry.lsn)
            if known is None or entry.ballot > known.ballot:
                best[entry.lsn] = entry
    last = max(best, default=committed)
    return tuple(
        Entry(lsn, ballot, best[lsn].payload, best[lsn].members) if lsn in best else Entry(lsn, ballot, b"")
        for lsn in range(committed + 1, last + 1)
    )

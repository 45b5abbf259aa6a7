"""Leader leases, which let a leader serve strong reads without contacting its followers (pure).

A follower that replies to a heartbeat gives a :class:`Grant`: for a fixed time it votes for no other leader. A leader
with grants from a quorum has a :class:`Lease` (Paxos Made Live §5.2; DynamoDB, ATC 2022, §5).

An old leader cannot serve a stale read:

1. Its lease ends before the grants do. It counts from when it *sent* the heartbeat, minus the bound on clock drift. A
   follower counts from when it *received* it, plus that bound (Gray & Cheriton, "Leases", SOSP 1989).
2. A replica votes only once its grant has expired or was released (``following.on_prepare``), even after a restart
   (``State._restore``).
3. Any two quorums share a member. So by the time a new leader is elected, the old lease is over.

Nor can a new leader:

1. Every acknowledged write is on the disks of a quorum, and so at least one of the new leader's voters has it.
2. The voters send their entries with their promises. The new leader adopts those known to be committed, and proposes
   the rest again (``campaign_state.choose``).
3. It serves nothing until it has applied them all, and has its own lease (``leading.established``).
"""

from dataclasses import dataclass, field

import msgspec

from cluster.replication.messages import Ballot
from cluster.replication.quorum import reached
from cluster.replication.timing import Timing

NEVER = float("-inf")
"""The time of something that has never happened. It is earlier than any other, so as a deadline it has passed."""
FOREVER = float("inf")


class Grant(msgspec.Struct, frozen=True, gc=False):
    """A replica's commitment to vote for no ballot but ``ballot`` before ``until``, unless the lease is released."""

    ballot: Ballot
    until: float = NEVER

    def remaining(self, at: float, released: Ballot) -> float:
        """Return the seconds until the grant expires. Grants to ballots up to ``released`` have already ended."""
        return 0.0 if self.ballot <= released else max(0.0, self.until - at)


@dataclass(slots=True)
class Lease:
    """A leader's lease, which lasts to ``until``. Every heartbeat asks the peers to renew it."""

    timing: Timing
    peers: tuple[str, ...]
    """The other voters. Grants from learners are recorded too, but count only once they become voters."""
    until: float = NEVER
    renewed: dict[str, float] = field(default_factory=dict)
    """For each peer, when the leader sent the latest heartbeat that the peer has acknowledged."""

    def acknowledged(self, peer: str, sent_at: float) -> None:
        """Record that ``peer`` has granted the renewal sent at ``sent_at``."""
        if sent_at > self.renewed.get(peer, NEVER):
            self.renewed[peer] = sent_at
            self.until = max(self.until, self._granted())

    def among(self, peers: tuple[str, ...]) -> None:
        """Replace the other voters. Only their grants count from now on, so the lease may end earlier."""
        self.peers = peers
        self.until = self._granted()

    def end_among(self, peers: tuple[str, ...]) -> float:
        """Return the time at which the lease would end if these were the other voters."""
        # FOREVER stands for the leader's own grant, which is always the newest.
        grants = [FOREVER, *(self.renewed.get(peer, NEVER) for peer in peers)]
        # The lease counts from the latest send time that a majority has acknowledged.
        return reached(grants, len(grants)) + self.timing.leader_lease_seconds

    def _granted(self) -> float:
        """Return the end of the lease that a quorum of the current voters has granted."""
        return self.end_among(self.peers)

    def valid(self, at: float) -> bool:
        """Return True if the lease has not expired at ``at``."""
        return at < self.until

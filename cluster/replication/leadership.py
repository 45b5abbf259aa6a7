"""The state that only a leader has: its lease, its followers' progress, and the proposals in flight (pure).

An LSN (log sequence number) is an entry's position in the log. The code that uses this state is in ``leading``.
"""

from collections import deque
from dataclasses import dataclass, field

from cluster.replication.lease import NEVER, Lease
from cluster.replication.membership import Member, Members
from cluster.replication.messages import Propose

BATCH_ENTRIES = 128
BATCH_BYTES = 256 * 1024
"""This and ``BATCH_ENTRIES`` limit the entries in one message to a follower."""
WINDOW_ENTRIES = 512
"""The leader stops sending to a follower that has this many entries not yet acknowledged as on disk."""
APPENDS_IN_FLIGHT = 4
"""The limit on the leader's unfinished disk writes. Further proposals are batched into the next (group commit)."""
UNCOMMITTED_ENTRIES = 4096
"""The limit on the leader's uncommitted entries. Further proposals are refused as ``overloaded``."""


@dataclass(slots=True)
class Progress:
    """One follower, seen from the leader."""

    next: int
    """The LSN of the next entry to send."""
    acked: int
    """The LSN after which sent entries count against ``WINDOW_ENTRIES``. Unlike ``match``, it may not be on disk."""
    match: int = 0
    """The highest LSN that it has reported as on disk under this ballot."""
    heard_at: float = NEVER
    sent_at: float = NEVER
    """When the last Accept was sent."""
    rewound_at: float = NEVER
    """When :meth:`rewind` was last called."""
    offered_at: float = NEVER
    """When it was last told to fetch a snapshot."""
    holds_items: bool = False
    """True if it reports that it has the items, and so could lead."""
    born: int | None = None
    """The incarnation whose replies count: a replica that is removed and added again is a new incarnation.

    None if it was a member before this leader was elected. All its replies then count.
    """
    lost: bool = False
    """True if it reports that it has lost its saved state, and so does not vote."""

    def rewind(self, received: int, at: float) -> None:
        """Continue sending after ``received``, the last LSN that the follower reports having."""
        self.next = received + 1
        self.acked = received
        self.rewound_at = at


@dataclass(slots=True)
class Handover:
    """A planned change of leader that waits, at most until ``deadline``, for ``successor`` to store the whole log."""

    successor: str
    deadline: float


@dataclass(slots=True)
class Leadership:
    """A leader's state, from its election until it steps down."""

    lease: Lease
    elected_at: float
    reproposed_to: int
    """The last LSN inherited from earlier leaders. No strong read or write is served until it is applied."""
    progress: dict[str, Progress]
    """The progress of each follower and learner, by node."""
    flushed: int
    """The last LSN passed to the write-ahead log. Entries up to it may be sent to followers."""
    appends: int = 0
    """The number of the leader's disk writes in flight."""
    pending: deque[tuple[int, int]] = field(default_factory=deque)
    """The uncommitted proposals as (LSN, proposal number), in order of LSN."""
    next_heartbeat: float = NEVER
    handover: Handover | None = None
    learners: dict[str, Member] = field(default_factory=dict)
    """Nodes that get the log and do not vote (yet)."""
    change_lsn: int = 0
    """Where the newest change of members is in the log; nothing is proposed above it before it is committed."""
    deferred: deque[Propose] = field(default_factory=deque)
    """Proposals that wait for a change of members to be committed."""
    provisional: bool = False
    """True if it leads only to commit an inherited membership change. The new members then hold another election."""
    preferred_since: float | None = None
    """Since when the preferred leader (see ``membership``) has been healthy and caught up, or None if it is not."""

    def zones(self, members: Members) -> dict[str, str]:
        """Return the zone of each voter and learner."""
        return {member.node: member.zone for member in (*members, *self.learners.values())}

    @property
    def deadline(self) -> float:
        """When the leader must step down: when its lease ends or, without one, a lease period after its election."""
        if self.lease.until == NEVER:
            return self.elected_at + self.lease.timing.lease_seconds
        return self.lease.until

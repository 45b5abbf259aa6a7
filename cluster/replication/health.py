"""The health of a group's replicas, as its leader sees it (pure)."""

from collections.abc import Mapping
from dataclasses import dataclass

from cluster.replication.membership import Members


@dataclass(frozen=True, slots=True)
class PeerHealth:
    """The health of one follower or learner."""

    silent_seconds: float
    """The time since its last reply, or since the election if it has not replied."""
    lost: bool
    """True if it reports that it has lost its saved state, and so does not vote."""
    holds_items: bool
    """True if it could lead: it is not a log replica, and its items are not being rebuilt."""
    lag: int
    """The number of committed entries that it has not reported as on its disk."""


@dataclass(frozen=True, slots=True)
class Health:
    """A group's members, and the health of each replica that receives the leader's log.

    ``peers`` includes the ``learners``, which do not vote yet. ``change_open`` is True while a membership change is
    proposed but not committed.
    """

    members: Members
    peers: Mapping[str, PeerHealth]
    learners: Mapping[str, PeerHealth]
    change_open: bool

"""A replica's roles, the allowed transitions between them, and the kinds of data that it may have (pure)."""

from enum import StrEnum


class Past(StrEnum):
    """Whether a replica still has its saved state: the promises and entries that Paxos requires it to remember."""

    NONE = "none"
    """It has no saved state. That may be due to a new disk, so it votes only if no member has ever stored an entry."""
    SOUND = "sound"
    """Its saved state is intact."""
    LOST = "lost"
    """Its disk was replaced or damaged. It does not vote, and the leader replaces it."""


NO_PAST, SOUND, LOST = Past


class Kept(StrEnum):
    """The data that a replica keeps beside the log."""

    ITEMS = "items"
    LOG = "log"
    """It is a log replica."""
    NOTHING = "nothing"
    """Its items were lost, and are being fetched again."""


ITEMS, LOG, NOTHING = Kept


class Role(StrEnum):
    """A replica's current role."""

    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEADER = "leader"


FOLLOWER, CANDIDATE, LEADER = Role


TRANSITIONS: dict[tuple[Role, Role], frozenset[str]] = {
    (Role.FOLLOWER, Role.CANDIDATE): frozenset({"fresh_group", "leader_silent", "leader_resigned", "handed_over_to"}),
    (Role.CANDIDATE, Role.LEADER): frozenset({"elected"}),
    (Role.CANDIDATE, Role.CANDIDATE): frozenset({"handed_over_to"}),
    (Role.CANDIDATE, Role.FOLLOWER): frozenset(
        {
            "leader_heard",
            "voted_for_another",
            "peer_hears_leader",
            "higher_ballot",
            "behind",
            "no_quorum",
            "members_changed",
            "past_lost",
        }
    ),
    (Role.LEADER, Role.FOLLOWER): frozenset(
        {
            "lease_expired",
            "not_established",
            "handed_over",
            "ballot_outdated",
            "superseded",
            "voted_for_another",
            "members_changed",
        }
    ),
}
"""The allowed reasons for each (old role, new role). Any other transition is a bug."""


def check(before: Role, after: Role, reason: str) -> None:
    """Raise AssertionError for a change of role, or a reason for it, that the table does not know."""
    if reason not in TRANSITIONS.get((before, after), frozenset()):
        raise AssertionError(f"no transition {before} -> {after} ({reason})")

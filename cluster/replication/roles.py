"""A replica's roles and kinds of state, and the only transitions between roles, each with its named reasons (pure)."""

from enum import StrEnum


class Past(StrEnum):
    """A replica's memory of what it promised and stored."""

    NONE = "none"
    """It has never run here: it votes only where nobody of the group has ever stored anything."""
    SOUND = "sound"
    LOST = "lost"
    """The disk is another one, or damaged: it does not vote; the leader replaces it."""


NO_PAST, SOUND, LOST = Past
"""By themselves: in Python 3.11 a member of an Enum takes 0.1 µs to find, and each message asks for several."""


class Kept(StrEnum):
    """The data that a replica keeps beside the log."""

    ITEMS = "items"
    LOG = "log"
    """It is a log replica."""
    NOTHING = "nothing"
    """Its items were lost, and are fetched."""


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
"""Every other change is a bug and raises."""


def check(before: Role, after: Role, reason: str) -> None:
    """Raise AssertionError for a change of role, or a reason for it, that the table does not know."""
    if reason not in TRANSITIONS.get((before, after), frozenset()):
        raise AssertionError(f"no transition {before} -> {after} ({reason})")

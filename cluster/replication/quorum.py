"""Quorum arithmetic: what a majority of the members has reached (pure).

Any two majorities share a member; everything in Paxos rests on that (Lamport, "Paxos Made Simple", §2.2).
"""

from collections.abc import Iterable


def majority(members: int) -> int:
    """Return the size of the smallest quorum in a group with this many members."""
    return members // 2 + 1


def reached[T: (int, float)](values: Iterable[T], members: int) -> T:
    """Return the highest value that a quorum has reached, given one value for each member.

    If three members have stored the log up to 9, 7 and 4, a quorum has it up to 7. Likewise, given the send time of the
    last heartbeat that each acknowledged, the result is the time from which the leader's lease counts.
    """
    return sorted(values, reverse=True)[majority(members) - 1]

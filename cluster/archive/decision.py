"""Decide the next step of a replica's archive agent (pure).

The log is archived in *segments* of consecutive entries, which are numbered by log sequence number (LSN). To *seal* a
segment is to encode and upload it.

All replicas run this. The leader seals, and a follower takes over if entries have waited three times as long as they
should. A replica that finds a segment archived compares it with its own log before that log may be truncated (Elhemali
et al., USENIX ATC 2022, §5.2). The object store's put-if-absent decides races, so a wrong decision costs at most a
rejected put.
"""

from dataclasses import dataclass
from typing import Literal

from cluster.archive.names import segment_key

TAKE_OVER = 3.0
"""A follower seals when the oldest unarchived entry has waited this many times ``seal_seconds``."""
LOOK_SHARE = 0.5
"""A follower starts looking for the leader's segment once an entry has waited this share of ``seal_seconds``."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Limits:
    """The limits at which a segment is sealed: its entries, its bytes, or the age of its oldest entry."""

    seal_seconds: float = 10.0
    seal_bytes: int = 4 * 1024 * 1024
    seal_entries: int = 5_000


@dataclass(frozen=True, slots=True, kw_only=True)
class View:
    """The state of one replica, and what it knows of its group's archive. Times are monotonic seconds."""

    group: str
    leads: bool
    first: int
    """The lowest LSN in the local log."""
    committed: int
    """The highest LSN that this replica knows to be committed."""
    position: int | None
    """The LSN up to which the log is archived and verified here. None until the archive has been searched."""
    cut: int
    """The LSN at which the next segment would end."""
    full: bool
    """True if the next segment cannot take more entries."""
    oldest_at: float | None
    """When the oldest unarchived entry was first seen committed."""
    not_before: float = 0.0
    """The end of the back-off after an unsuccessful step."""
    found: bool = False
    """True if the next segment is believed to be archived already."""
    stopped: bool = False
    """True if truncation has stopped, because the next segment is damaged or differs from the local log."""
    searched: int | None = None
    """The value of ``first`` when the archive was last searched."""


@dataclass(frozen=True, slots=True)
class Locate:
    """Look in the archive for the segment that holds LSN ``first``, or for the end of the chain before it."""

    first: int


@dataclass(frozen=True, slots=True)
class Seal:
    """Archive the entries ``first`` … ``last``."""

    first: int
    last: int


@dataclass(frozen=True, slots=True)
class Verify:
    """Download the object ``key``, if it is there, and compare it with the log."""

    key: str


Reason = Literal["backing_off", "nothing_committed", "gathering", "leader_is_first"]


@dataclass(frozen=True, slots=True)
class Wait:
    """Nothing is to be done now.

    ``gathering``: the leader waits for more entries. ``leader_is_first``: a follower gives the leader time to seal.
    """

    reason: Reason


type Decision = Locate | Seal | Verify | Wait


def decide(view: View, limits: Limits, at: float) -> Decision:
    """Return the next step of one replica's agent."""
    if at < view.not_before:
        return Wait("backing_off")
    # The local log may begin after the next entry to archive, as when the replica caught up from a snapshot. Then
    # search the archive again, but only once for each such beginning.
    holds_next = view.position is not None and view.first <= view.position + 1
    if view.position is None or (not holds_next and view.searched != view.first):
        return Locate(view.first)
    if view.committed <= view.position:
        return Wait("nothing_committed")
    verify_next = Verify(segment_key(view.group, view.position + 1))
    # Sealing is pointless if the segment exists, intact or not, and impossible without its first entry.
    if view.found or view.stopped or not holds_next:
        return verify_next
    age = at - view.oldest_at if view.oldest_at is not None else 0.0
    if view.leads:
        due = view.full or age >= limits.seal_seconds
        return Seal(view.position + 1, view.cut) if due else Wait("gathering")
    if age >= TAKE_OVER * limits.seal_seconds:
        return Seal(view.position + 1, view.cut)
    return verify_next if view.full or age >= LOOK_SHARE * limits.seal_seconds else Wait("leader_is_first")

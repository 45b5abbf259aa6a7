"""Decide which copy of a row is right when the replicas and the archive disagree (pure).

Each votes with its copy. The winner needs a majority of the valid votes, and at least two: a lone voter may have lost a
write, and its vote would then erase the item everywhere. The archive breaks a tie. It is built from the log alone, so a
row that it shares exactly with a replica was really written.

A damaged copy votes for an intact one with the same log sequence number (LSN) and checksum. Both were set when the row
was written, so only the body has changed since. Any other damaged copy has no valid vote.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from cluster.contract.messages import Row
from cluster.scrub.digest import is_sound

ARCHIVE = "archive"
"""The archive's name as a voter."""
ENOUGH = 2
"""The fewest votes that can win."""


class Seen(StrEnum):
    """The states that a voter may report instead of a row."""

    ABSENT = "absent"


@dataclass(frozen=True, slots=True)
class DamagedRow:
    """The vote of a voter whose copy is damaged: the fields that may still identify the original write."""

    lsn: int
    checksum: int


type Vote = Row | DamagedRow | Seen


class Verdict(StrEnum):
    """The action to take for one position."""

    AGREED = "agreed"
    """Do nothing: the replicas agree."""
    ARCHIVE_DIFFERS = "archive_differs"
    """Write nothing: the replicas agree, but the archive has a different row."""
    REWRITE = "rewrite"
    """Write the winning copy to all replicas."""
    ERASE = "erase"
    """Delete the row: the winning vote is that it does not exist."""
    UNDECIDED = "undecided"
    """Write nothing: no copy has enough votes."""


@dataclass(frozen=True, slots=True)
class Settlement:
    """The verdict, the row to write (only for REWRITE), and whose row is wrong, as far as is known."""

    verdict: Verdict
    row: Row | None = None
    wrong: tuple[str, ...] = ()


def vote_of(row: Row | None) -> Vote:
    """Return the vote of a voter that holds ``row``."""
    if row is None:
        return Seen.ABSENT
    return row if is_sound(row) else DamagedRow(row.lsn, row.checksum)


def with_corroboration(votes: Mapping[str, Vote], older: Mapping[str, Vote]) -> dict[str, Vote]:
    """Return ``votes``, plus those ``older`` votes of lagging replicas that a damaged copy shows to be current.

    A lagging replica normally has no vote. But if its intact row has the LSN and checksum of a current, damaged copy,
    it is the original of that copy.
    """
    intact = {name: vote for name, vote in older.items() if isinstance(vote, Row)}
    confirmed = {name: row for name, row in intact.items() if DamagedRow(row.lsn, row.checksum) in votes.values()}
    return {**votes, **confirmed}


def settle(votes: Mapping[str, Vote]) -> Settlement:
    """Decide by the votes of the replicas (and of the archive, as :data:`ARCHIVE`), all as of the same LSN."""
    replicas = {vote for name, vote in votes.items() if name != ARCHIVE}
    if len(replicas) <= 1 and not any(isinstance(vote, DamagedRow) for vote in replicas):
        return _all_alike(votes, replicas)
    winner = _winner(_valid_votes(votes))
    if winner is None:
        damaged = tuple(sorted(name for name, vote in votes.items() if isinstance(vote, DamagedRow)))
        return Settlement(Verdict.UNDECIDED, None, damaged)
    wrong = tuple(sorted(name for name, vote in votes.items() if vote != winner))
    if isinstance(winner, Row):
        return Settlement(Verdict.REWRITE, winner, wrong)
    return Settlement(Verdict.ERASE, None, wrong)


def _valid_votes(votes: Mapping[str, Vote]) -> dict[str, Vote]:
    """Replace each damaged copy by the intact one that it matches, and drop it if there is none."""
    written = {DamagedRow(vote.lsn, vote.checksum): vote for vote in votes.values() if isinstance(vote, Row)}
    resolved = {name: written.get(vote) if isinstance(vote, DamagedRow) else vote for name, vote in votes.items()}
    return {name: vote for name, vote in resolved.items() if vote is not None}


def _all_alike(votes: Mapping[str, Vote], replicas: set[Vote]) -> Settlement:
    """Decide when the replicas agree. ``replicas`` holds their common vote, or is empty if none voted."""
    if ARCHIVE in votes and replicas and votes[ARCHIVE] not in replicas:
        return Settlement(Verdict.ARCHIVE_DIFFERS, None, (ARCHIVE,))
    return Settlement(Verdict.AGREED)


def _winner(votes: Mapping[str, Vote]) -> Vote | None:
    counts: dict[Vote, int] = {}
    for vote in votes.values():
        counts[vote] = counts.get(vote, 0) + 1
    for vote, count in counts.items():
        wins_tie = count * 2 == len(votes) and votes.get(ARCHIVE) == vote
        if count >= ENOUGH and (count * 2 > len(votes) or wins_tie):
            return vote
    return None

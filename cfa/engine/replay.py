"""Follow how far the engine has caught up with its own earlier run (pure).

A snapshot is older than the last commit. After a restart, the entries between the two are evaluated again. They give
the same events, which are in the database already and must not be committed twice.
"""

from dataclasses import dataclass

from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.series import FeedEntry


@dataclass(slots=True, kw_only=True)
class Replay:
    """The position that the earlier run had committed, and what is left to do once it is reached."""

    committed_cursor: int = 0
    committed_at: float = NEVER
    """The time of the entry at ``committed_cursor``."""
    is_from_backup: bool = False
    """True until triage has been told that the state was restored from a backup."""
    is_finished: bool = False
    """True once the database has been brought into line with the result of the replay."""

    def is_behind(self, cursor: int) -> bool:
        """Return whether the database is ahead of an evaluator at this cursor."""
        return cursor < self.committed_cursor

    def is_new(self, entry: FeedEntry, cursor: int) -> bool:
        """Return whether no earlier run has seen the entry that follows ``cursor``. The first such one ends the replay."""
        # A collector that was restored from a backup uses old numbers for new entries. Their time gives them away.
        if entry.received_at > self.committed_at:
            self.committed_cursor = min(self.committed_cursor, cursor)
        return entry.cursor > self.committed_cursor

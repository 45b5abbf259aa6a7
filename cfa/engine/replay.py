"""Follow how far the engine has caught up with its own earlier run (pure).

The engine reads results from the feed, whose entries are numbered by a *cursor*. It commits the resulting incident
events to its database at once, but saves a snapshot of the evaluator's state only now and then.

Suppose that the snapshot was taken at cursor 100, and the last commit at 130. After a restart, the entries 101 to 130
are evaluated again. This *replay* gives the same events, which are in the database already and must not be committed
twice.
"""

from dataclasses import dataclass

from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.series import FeedEntry


@dataclass(slots=True, kw_only=True)
class Replay:
    """The position that the earlier run had committed, and what is left to do once the replay has reached it.

    :mod:`cfa.engine.engine` fills in the fields at its start, and reads and changes the two flags when the replay ends.
    """

    committed_cursor: int = 0
    committed_at: float = NEVER
    """The time of the entry at ``committed_cursor``."""
    is_from_backup: bool = False
    """True if the state was restored from a backup, until the open alerts have been marked as possibly out of date."""
    is_finished: bool = False
    """True once the database has been brought into line with the result of the replay."""

    def is_behind(self, cursor: int) -> bool:
        """Return whether the database is ahead of an evaluator at this cursor."""
        return cursor < self.committed_cursor

    def is_new(self, entry: FeedEntry, cursor: int) -> bool:
        """Return whether no earlier run has seen ``entry``. ``cursor`` is the evaluator's position before it."""
        # A collector that was restored from a backup uses old numbers for new entries. An entry that was received after
        # the last committed one is new whatever its number, so the replay is cut short at the current position.
        if entry.received_at > self.committed_at:
            self.committed_cursor = min(self.committed_cursor, cursor)
        return entry.cursor > self.committed_cursor

"""Store the journal of operator actions in the alarm engine's database (shell).

Each row records who did what, when, and after which feed entry, so that a restart can replay the action at the same
position.
"""

import sqlite3

import msgspec

from cfa.incidents.actions import OperatorAction, RecordedAction

SCHEMA = """
CREATE TABLE IF NOT EXISTS actions (
    number INTEGER PRIMARY KEY, after INTEGER NOT NULL, at REAL NOT NULL, body BLOB NOT NULL);
"""


class ActionRows:
    """Mixin of :class:`cfa.state.database.EngineDatabase` for operator actions. Call it on the database's thread."""

    _db: sqlite3.Connection

    def add_action(self, recorded: RecordedAction) -> None:
        """Store one action ahead of the commit that has its effects."""
        self._save_actions((recorded,))

    def _save_actions(self, actions: tuple[RecordedAction, ...]) -> None:
        rows = [
            (recorded.number, recorded.after, recorded.at, msgspec.json.encode(recorded.action)) for recorded in actions
        ]
        self._db.executemany("INSERT OR IGNORE INTO actions VALUES (?, ?, ?, ?)", rows)

    def actions_after(self, number: int, limit: int = 1_000_000) -> list[RecordedAction]:
        """Return the actions after the ``number``-th, in order."""
        return read_actions(self._db, number, limit)

    def newest_actions(self, since: float, limit: int = 1_000) -> list[RecordedAction]:
        """Return the actions at or after the time ``since``, newest first."""
        rows = self._db.execute(
            "SELECT number, after, at, body FROM actions WHERE at >= ? ORDER BY number DESC LIMIT ?", (since, limit)
        )
        return [_decode_action(row) for row in rows]

    def _delete_actions_before(self, cutoff: float) -> None:
        """Delete old actions, except those that created a notice or a repeating window still in force at ``cutoff``."""
        expired = []
        # By the id of a notice or a repeating window, the numbers of the actions that created and revised it. They
        # expire only once an action that ends it is old enough too.
        lasting: dict[str, list[int]] = {}
        for row in self._db.execute("SELECT * FROM actions WHERE at < ? ORDER BY number", (cutoff,)).fetchall():
            recorded = _decode_action(row)
            action = recorded.action
            if action.kind == "notice" or (action.mute is not None and action.mute.repeat):
                lasting.setdefault(action.object_id, []).append(recorded.number)
                continue
            expired.append(recorded.number)
            if action.kind in ("expire", "end_notice") and action.object_id in lasting:
                expired += lasting.pop(action.object_id)
        self._db.executemany("DELETE FROM actions WHERE number = ?", [(number,) for number in expired])

    def _reset_action_positions(self) -> None:
        """Move all actions before the first feed entry, because the collector's entry numbers have started over."""
        self._db.execute("UPDATE actions SET after = 0")


def read_actions(database: sqlite3.Connection, number: int = 0, limit: int = 1_000_000) -> list[RecordedAction]:
    """Return the actions after the ``number``-th from any connection, in order."""
    query = "SELECT number, after, at, body FROM actions WHERE number > ? ORDER BY number LIMIT ?"
    return [_decode_action(row) for row in database.execute(query, (number, limit))]


def _decode_action(row: tuple[int, int, float, bytes]) -> RecordedAction:
    number, after, at, body = row
    return RecordedAction(number=number, after=after, at=at, action=msgspec.json.decode(body, type=OperatorAction))

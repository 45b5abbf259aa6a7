"""Track row changes in the alarm engine's database, so that a standby engine can replicate it (shell).

Triggers record the key of every written row. The row itself is read only when the standby requests it, so the change
log holds at most one entry per row. Every table with a single-column primary key is tracked, whichever module created
it.
"""

import sqlite3
import uuid
from typing import Any

import msgspec

from cfa.state.columns import column_names, key_columns
from cfa.state.transaction import transaction
from cfa.state.version import VERSION, set_version, version_of

MAX_ROWS = 500
MAX_BYTES = 4 * 1024 * 1024
PRUNE_EVERY = 20_000
PRUNE_BEHIND = 10_000
"""Every ``PRUNE_EVERY`` changes, entries for deleted rows are dropped, except in the last ``PRUNE_BEHIND`` changes."""
_UNTRACKED_TABLES = ("changes", "local")
_SCHEMA = """
CREATE TABLE IF NOT EXISTS changes (seq INTEGER PRIMARY KEY AUTOINCREMENT, tbl TEXT NOT NULL, pk NOT NULL, UNIQUE (tbl, pk));
CREATE TABLE IF NOT EXISTS local (key TEXT PRIMARY KEY, value NOT NULL) WITHOUT ROWID;
"""

Row = tuple[int, str, Any, dict[str, Any] | None]
"""One change: its sequence number, the table, the key and the current row, or None if the row was deleted."""


class Changes(msgspec.Struct, frozen=True, kw_only=True):
    """A batch of changes for the standby.

    ``store`` is the id of the sender's database, and ``newest`` the sequence number of its latest change. ``active`` is
    true if the sender is the active engine. ``epoch`` is the term number of the lease under which the data was written;
    data with a higher epoch is newer.
    """

    store: str
    epoch: int
    active: bool
    newest: int
    pruned: int = 0
    """Deletions up to this change have been dropped from the log. A standby further behind needs a full copy."""
    rows: list[Row] = []
    version: int = 10
    """The version of the sender's rows. A peer of release 0.7.0 does not send it, and has this one."""


class ReplicaPosition(msgspec.Struct, frozen=True, kw_only=True):
    """A replica's progress: the id of the source database, the last change applied, and the lease epoch of the data."""

    source: str = ""
    seq: int = 0
    epoch: int = 0


class ReplicaRows:
    """Mixin of :class:`cfa.state.database.EngineDatabase` for replication. Call it on the database's thread."""

    _db: sqlite3.Connection
    _keys: dict[str, str]
    """The name of each tracked table's key column."""
    _epoch = 0
    """The epoch in which this process last became the primary."""

    def track_changes(self) -> None:
        """Start recording changes. Existing rows count as changed."""
        self._db.executescript(_SCHEMA)
        self._db.execute("INSERT OR IGNORE INTO local VALUES ('store', ?)", (uuid.uuid4().hex,))
        names = [row[0] for row in self._db.execute("SELECT name FROM sqlite_master WHERE type = 'table'")]
        self._keys = {}
        for name in names:
            keys = key_columns(self._db, name)
            if name.startswith("sqlite_") or name in _UNTRACKED_TABLES or len(keys) != 1:
                continue
            self._keys[name] = keys[0]
            self._track_table(name, keys[0])

    def _resume_tracking(self) -> None:
        """Track a repaired database under a new id, so that the standby makes a full copy."""
        # ``_keys`` exists only after ``track_changes``, which an engine without a peer never calls.
        if hasattr(self, "_keys"):
            self.track_changes()
            self.become_primary(self._epoch)

    def _track_table(self, name: str, key: str) -> None:
        with self._db:
            for event, side in (("INSERT", "NEW"), ("UPDATE", "NEW"), ("DELETE", "OLD")):
                # The trigger deletes and then inserts. With INSERT OR REPLACE, SQLite would apply the conflict clause
                # of the statement that fired the trigger instead, such as OR IGNORE.
                self._db.execute(
                    f"CREATE TRIGGER IF NOT EXISTS {name}_{event.lower()} AFTER {event} ON {name} "  # noqa: S608 -- our own tables' names
                    f"BEGIN DELETE FROM changes WHERE tbl = '{name}' AND pk = {side}.{key}; "
                    f"INSERT INTO changes (tbl, pk) VALUES ('{name}', {side}.{key}); END"
                )
            self._db.execute(
                f"INSERT INTO changes (tbl, pk) SELECT '{name}', {key} FROM {name} "  # noqa: S608 -- our own tables' names
                f"WHERE {key} NOT IN (SELECT pk FROM changes WHERE tbl = '{name}')"
            )

    def write_count(self) -> int:
        """Return a number that grows with every write. Safe to call from any thread."""
        return self._db.total_changes

    def changes(self, after: int, *, active: bool) -> Changes:
        """Return the changes after sequence number ``after``, oldest first, limited in count and size."""
        rows: list[Row] = []
        size = 0
        change_log = self._db.execute(
            "SELECT seq, tbl, pk FROM changes WHERE seq > ? ORDER BY seq LIMIT ?", (after, MAX_ROWS)
        )
        for seq, name, key in change_log.fetchall():
            if size > MAX_BYTES or name not in self._keys:
                break
            cursor = self._db.execute(f"SELECT * FROM {name} WHERE {self._keys[name]} = ?", (key,))  # noqa: S608
            values = cursor.fetchone()
            columns = [column for column, *_ in cursor.description]
            row = None if values is None else dict(zip(columns, values, strict=True))
            size += _estimated_bytes(row)
            rows.append((seq, name, key, row))
        newest = self._db.execute("SELECT COALESCE(MAX(seq), 0) FROM changes").fetchone()[0]
        pruned = self._prune(newest)
        local = self._read_local()
        epoch = int(local.get("epoch", 0))
        return Changes(
            store=str(local["store"]),
            epoch=epoch,
            active=active,
            newest=newest,
            pruned=pruned,
            rows=rows,
            version=version_of(self._db),
        )

    def _prune(self, newest: int) -> int:
        """Drop old log entries of deleted rows, and return the sequence number up to which they are dropped.

        Every discarded snapshot leaves such an entry, so the log would otherwise grow without limit.
        """
        pruned = int(self._read_local().get("pruned", 0))
        if newest - pruned < PRUNE_EVERY:
            return pruned
        limit = newest - PRUNE_BEHIND
        with self._db:
            for name, key in self._keys.items():
                self._db.execute(
                    f"DELETE FROM changes WHERE tbl = ? AND seq <= ? AND pk NOT IN (SELECT {key} FROM {name})",  # noqa: S608
                    (name, limit),
                )
            self._write_local(pruned=limit)
        return limit

    def position(self) -> ReplicaPosition:
        """Return this database's replication position."""
        local = self._read_local()
        return ReplicaPosition(
            source=str(local.get("source", "")), seq=int(local.get("seq", 0)), epoch=int(local.get("epoch", 0))
        )

    def apply_changes(
        self, rows: list[Row], position: ReplicaPosition, *, full_copy: bool, version: int = VERSION
    ) -> None:
        """Apply replicated changes atomically. With ``full_copy`` they replace all existing rows.

        The copy takes the ``version`` of the peer's rows, and is migrated only when this engine takes over.
        """
        with transaction(self._db):
            set_version(self._db, version)
            if full_copy:
                for name in self._keys:
                    self._db.execute(f"DELETE FROM {name}")  # noqa: S608
            for _, name, key, row in rows:
                if name in self._keys:
                    self._put(name, key, row)
            self._write_local(source=position.source, seq=position.seq, epoch=position.epoch)

    def become_primary(self, epoch: int) -> None:
        """Mark this database as no longer a replica of another."""
        self._epoch = epoch
        with self._db:
            self._write_local(source="", seq=0, epoch=epoch)

    def _put(self, name: str, key: Any, row: dict[str, Any] | None) -> None:
        if row is None:
            self._db.execute(f"DELETE FROM {name} WHERE {self._keys[name]} = ?", (key,))  # noqa: S608
            return
        # During an upgrade the peer runs a neighbouring release, so columns that this file lacks are dropped.
        known = column_names(self._db, name)
        columns = [column for column in row if column in known]
        marks = ", ".join("?" * len(columns))
        names = ", ".join(f'"{column}"' for column in columns)
        self._db.execute(
            f"INSERT OR REPLACE INTO {name} ({names}) VALUES ({marks})",  # noqa: S608 -- names that the file itself has
            [row[column] for column in columns],
        )

    def _read_local(self) -> dict[str, Any]:
        """Return the ``local`` table: this database's id and replication position, which are not replicated."""
        return dict(self._db.execute("SELECT key, value FROM local").fetchall())

    def _write_local(self, **values: Any) -> None:
        self._db.executemany("INSERT OR REPLACE INTO local VALUES (?, ?)", list(values.items()))


def _estimated_bytes(row: dict[str, Any] | None) -> int:
    """Return roughly how much a change adds to a response: 64 bytes for a deletion, and 8 for each number."""
    if row is None:
        return 64
    return sum(len(value) if isinstance(value, (bytes, str)) else 8 for value in row.values())

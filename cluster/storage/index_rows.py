"""Store a node's secondary indexes: rows that point to items, and change in the same SQLite transaction (shell).

A *build* is one index of one replication group; a parameter ``number`` is that group's id in SQLite. A write updates
every build of its group, complete or not, so the backfill of a new index has to visit each item only once. A build that
is no longer valid is *retired* with one statement, and its rows are later deleted (*swept*) a slice at a time.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

import msgspec

from cluster.contract.messages import IndexRow, IndexRowsAre, Position, Row
from cluster.contract.store import Index, IndexRange, Item, Table
from cluster.indexes.entries import IndexEntry, entry_of, projected
from cluster.storage.rows import HALF_RING, PAGE_BYTES, CorruptItem, sound, verified

SLICE_ROWS = 100
SLICE_BYTES = 128 * 1024
READ_ROWS = 1000
"""One read returns at most so many rows, because it blocks the event loop."""
START: Position = (-HALF_RING, b"", b"")
_END: Position = (HALF_RING - 1, b"\xff" * 4096, b"")
"""A position is (hash, partition key, sort key). In this module the hash is signed, as SQLite stores it."""

_SCHEMA = """
CREATE TABLE IF NOT EXISTS index_builds (
  build INTEGER PRIMARY KEY, grp INTEGER, id TEXT NOT NULL, cursor BLOB NOT NULL,
  count INTEGER NOT NULL DEFAULT 0, size INTEGER NOT NULL DEFAULT 0);
CREATE TABLE IF NOT EXISTS index_rows (
  build INTEGER NOT NULL, hash INTEGER NOT NULL, pk BLOB NOT NULL, sk BLOB NOT NULL, key BLOB NOT NULL, size INTEGER NOT NULL,
  PRIMARY KEY (build, hash, pk, sk)) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS index_order ON index_rows (build, key);
CREATE TRIGGER IF NOT EXISTS index_row_added AFTER INSERT ON index_rows BEGIN
  UPDATE index_builds SET count = count + 1, size = size + new.size WHERE build = new.build; END;
CREATE TRIGGER IF NOT EXISTS index_row_changed AFTER UPDATE ON index_rows BEGIN
  UPDATE index_builds SET size = size + new.size - old.size WHERE build = new.build; END;
CREATE TRIGGER IF NOT EXISTS index_row_deleted AFTER DELETE ON index_rows BEGIN
  UPDATE index_builds SET count = count - 1, size = size - old.size WHERE build = old.build; END
"""
_PUT = """INSERT INTO index_rows VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE SET key = excluded.key, size = excluded.size
  WHERE (key, size) != (excluded.key, excluded.size)"""
_DELETE = "DELETE FROM index_rows WHERE build = ? AND hash = ? AND pk = ? AND sk = ?"
_ITEMS = "SELECT hash, pk, sk, lsn, checksum, body FROM items WHERE grp = ? AND (hash, pk, sk) > (?, ?, ?) ORDER BY hash, pk, sk"
_BETWEEN = "SELECT hash, pk, sk, key, size FROM index_rows WHERE build = ? AND (hash, pk, sk) > (?, ?, ?) AND (hash, pk, sk) <= (?, ?, ?)"
# CROSS JOIN makes SQLite walk the index in the outer loop, so that the rows come in order without a sort.
_RANGE = """SELECT key, size, hash, pk, sk, lsn, checksum, body
  FROM index_rows INDEXED BY index_order CROSS JOIN items USING (hash, pk, sk)
  WHERE build = ? AND grp = ? AND key >= ? AND key < ? ORDER BY key"""
_decode = msgspec.msgpack.Decoder(dict).decode
_encode = msgspec.msgpack.Encoder().encode
_decode_cursor = msgspec.msgpack.Decoder(Position | None).decode


@dataclass(slots=True, eq=False)
class Build:
    """One index of one group.

    ``number`` is the build's own id in SQLite, and ``group_number`` is the group's. ``cursor`` is the position of the
    last item that was backfilled, or None once the index is complete.
    """

    number: int
    group: str
    group_number: int
    table: Table
    index: Index
    cursor: Position | None
    retired: bool = False


class IndexRows:
    """The secondary indexes of one item table.

    ``execute`` runs a statement in the table's open transaction. ``read`` runs a query that sees all applied changes.
    """

    def __init__(
        self, execute: Callable[[str, Sequence[Any]], None], read: Callable[[Callable[[Any], Any]], Any]
    ) -> None:
        self._execute, self._read = execute, read
        self._exists = bool(self._rows("SELECT 1 FROM sqlite_schema WHERE name = 'index_builds'"))
        """Whether the SQLite tables of ``_SCHEMA`` exist. They are created with the first index."""
        self.by_group: dict[int, list[Build]] = {}
        self.on_work: Callable[[], None] = lambda: None
        """Called when there may be something to backfill or to sweep."""

    def _rows(self, sql: str, *values: Any) -> Any:
        return self._read(lambda db: db.execute(sql, values).fetchall())

    # --- builds ---------------------------------------------------------------------------------------------------------

    def define(self, group: str, number: int, table: Table) -> None:
        """Keep exactly the table's indexes for a group: resume the stored builds, begin new ones, and retire the others."""
        if not self._exists:
            if not table.indexes:
                return
            self._execute(_SCHEMA, ())
            self._exists = True
        stored = dict(self._rows("SELECT id, build FROM index_builds WHERE grp = ?", number))
        builds = []
        for index in table.indexes:
            build = stored.pop(index.id, None) or self._begin(number, index)
            ((cursor,),) = self._rows("SELECT cursor FROM index_builds WHERE build = ?", build)
            builds.append(Build(build, group, number, table, index, _decode_cursor(cursor)))
        # The remaining builds belong to indexes that the table no longer has. A NULL group marks a build as retired.
        for build in stored.values():
            self._execute("UPDATE index_builds SET grp = NULL WHERE build = ?", (build,))
        self.forget(number)
        if builds:
            self.by_group[number] = builds

    def _begin(self, number: int, index: Index) -> int:
        """Store a new build and return its id. If the group has no rows, the build is complete at once."""
        build: int = self._rows("SELECT coalesce(max(build), 0) + 1 FROM index_builds")[0][0]
        cursor = START if self._rows("SELECT 1 FROM items WHERE grp = ? LIMIT 1", number) else None
        self._execute("INSERT INTO index_builds VALUES (?, ?, ?, ?, 0, 0)", (build, number, index.id, _encode(cursor)))
        return build

    def retirement(self, number: int) -> list[tuple[str, Sequence[Any]]]:
        """Return the statements that retire a group's builds, for the transaction that drops or replaces its items.

        Call :meth:`forget` or :meth:`restart` after that transaction.
        """
        return [("UPDATE index_builds SET grp = NULL WHERE grp = ?", (number,))] if self._exists else []

    def forget(self, number: int) -> None:
        """Stop updating a group's builds."""
        for build in self.by_group.pop(number, ()):
            build.retired = True
        if self._exists:
            self.on_work()

    def restart(self, number: int) -> None:
        """Build a group's indexes again after their :meth:`retirement`."""
        if builds := self.by_group.get(number):
            self.define(builds[0].group, number, builds[0].table)

    def builds(self) -> list[Build]:
        """Return the builds of all groups."""
        return [build for builds in self.by_group.values() for build in builds]

    def sweep(self) -> bool:
        """Delete a slice of the retired rows; False when there were none."""
        retired = self._exists and self._rows("SELECT build FROM index_builds WHERE grp IS NULL LIMIT 1")
        if not retired:
            return False
        ((build,),) = retired
        places = self._rows("SELECT hash, pk, sk FROM index_rows WHERE build = ? LIMIT ?", build, SLICE_ROWS)
        for place in places:
            self._execute(_DELETE, (build, *place))
        if not places:
            self._execute("DELETE FROM index_builds WHERE build = ?", (build,))
        return True

    # --- writing --------------------------------------------------------------------------------------------------------

    def written(self, number: int, place: Position, body: bytes | None) -> None:
        """Update a group's indexes after the item at ``place`` was written, or deleted if ``body`` is None."""
        item = _item(place, body)
        for build in self.by_group[number]:
            self._set(build, place, entry_of(build.table, build.index, item))

    def _set(self, build: Build, place: Position, entry: IndexEntry | None) -> None:
        if entry is None:
            self._execute(_DELETE, (build.number, *place))
        else:
            self._execute(_PUT, (build.number, *place, *entry))

    def backfill(self, build: Build) -> None:
        """Index the next slice of items. Raises :class:`CorruptItem`: a build cannot pass a damaged item."""
        assert build.cursor is not None
        _, cursor = self.reconcile(build, build.cursor)
        self._execute("UPDATE index_builds SET cursor = ? WHERE build = ?", (_encode(cursor), build.number))
        build.cursor = cursor

    def reconcile(self, build: Build, after: Position) -> tuple[int, Position | None]:
        """Make the index agree with the next slice of items.

        Returns the number of rows that differed, and the position to continue from, or None at the end.
        """
        rows, last = self._read(lambda db: _slice(db, build.group_number, after))
        index_rows = self._rows(_BETWEEN, build.number, *after, *(last or _END))
        found = {(hash_, pk, sk): (key, size) for hash_, pk, sk, key, size in index_rows}
        differing: dict[Position, IndexEntry | None] = {}
        for row in rows:
            place = (row.hash, row.partition_key, row.sort_key)
            stored = found.pop(place, None)
            if sound(row):  # it matches its checksum
                if (entry := entry_of(build.table, build.index, _item(place, row.body))) != stored:
                    differing[place] = entry
            elif build.cursor is not None:
                # A backfill must stop, or the index would lack this item. A complete index keeps the row that it has.
                raise CorruptItem((row.hash + HALF_RING, row.partition_key, row.sort_key))
        differing |= dict.fromkeys(found)  # the remaining index rows have no item, and are deleted
        for place, entry in differing.items():
            self._set(build, place, entry)
        return len(differing), last

    # --- reading --------------------------------------------------------------------------------------------------------

    def size(self, build: Build) -> tuple[int, int]:
        """Return the number of items in the index, and their projected bytes."""
        ((count, size),) = self._rows("SELECT count, size FROM index_builds WHERE build = ?", build.number)
        return count, size

    def read(self, build: Build, wanted: IndexRange, max_bytes: int) -> IndexRowsAre:
        """Return the first rows of a range, up to the one that crosses ``max_bytes``; raises :class:`CorruptItem`."""
        answer: IndexRowsAre = self._read(lambda db: _range(db, build, wanted, max_bytes))
        return answer


def _item(place: Position, body: bytes | None) -> Item | None:
    """Decode a row. Return None if it was deleted, or is a system row, whose partition key is empty."""
    _, partition_key, _ = place
    return _decode(body) if body is not None and partition_key else None


def _slice(db: Any, number: int, after: Position) -> tuple[list[Row], Position | None]:
    """Return a slice of a group's rows, unverified, and the position to continue from, or None at the end."""
    rows, size = [], 0
    for columns in db.execute(_ITEMS, (number, *after)):
        rows.append(Row(*columns))
        size += len(rows[-1].body)
        if len(rows) >= SLICE_ROWS or size >= SLICE_BYTES:
            return rows, columns[:3]
    return rows, None


def _range(db: Any, build: Build, wanted: IndexRange, max_bytes: int) -> IndexRowsAre:
    rows: list[IndexRow] = []
    limit = min(wanted.limit or READ_ROWS, READ_ROWS)
    returned_bytes = 0
    read_bytes = 0
    values = (build.number, build.group_number, wanted.lower, wanted.upper)
    for key, size, hash_, *columns in db.execute(_RANGE if wanted.forward else f"{_RANGE} DESC", values):
        if len(rows) >= limit or returned_bytes >= max_bytes or read_bytes >= PAGE_BYTES:
            return IndexRowsAre(tuple(rows), more=True)
        body = verified(Row(hash_ + HALF_RING, *columns)).body
        read_bytes += len(body)
        # Unless the caller wants whole items, return only the attributes that the index projects.
        if not wanted.whole and build.index.projection != "ALL":
            body = _encode(projected(build.table, build.index, _decode(body)))
        rows.append(IndexRow(key, len(body) if wanted.whole else size, body))
        returned_bytes += rows[-1].size
    return IndexRowsAre(tuple(rows), more=False)

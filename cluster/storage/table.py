"""The item table: the items of all replication groups on a storage node, in one SQLite B-tree (shell).

Applied changes are buffered in memory, and then written into an open transaction that is committed periodically. Until
then the node's write-ahead log (WAL) protects them. The buffer lets a hot key be written once, which matters because
each call into SQLite releases the GIL, and that costs more than the write. A group's ``applied`` log sequence number
(LSN) is committed with its items, so that recovery knows from where to replay the WAL.

A group's ``number`` is its id in SQLite. A row's *place* is its key: the partition key's hash, the partition key and
the sort key. Rows are sorted by it (*ring order*). SQLite's integers are signed, so it stores hashes less
``HALF_RING``.
"""

import itertools
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Any

import apsw
import msgspec

from cluster.contract.messages import Position, Row
from cluster.contract.store import WHOLE_RING, Bounds, ItemKey, Segment, Table
from cluster.replication.membership import Config
from cluster.replication.messages import NO_BALLOT, Ballot, Entry
from cluster.storage import rows as reading
from cluster.storage.disk import Disk
from cluster.storage.index_rows import Build, IndexRows
from cluster.storage.number_order import is_numeric
from cluster.storage.recent import RecentItems
from cluster.storage.records import effects_of, item_checksum
from cluster.storage.rows import DAMAGE, HALF_RING, PAGE_BYTES, CorruptItem, Page
from cluster.storage.snapshot_reader import SnapshotReader
from cluster.storage.table_file import FILE, RESERVE_NUMBER, TableDamaged, hosting, open_table

__all__ = ["PAGE_BYTES", "CorruptItem", "ItemTable", "Page", "TableDamaged"]


VERIFY_PAGES = 1024
SWEPT_ROWS = 4000
GATHERED_CHANGES = 256
"""The buffer is flushed when it holds more keys than this, so that a flush blocks the event loop only briefly."""
_PUT = "INSERT OR REPLACE INTO items VALUES (?, ?, ?, ?, ?, ?, ?)"
_DELETE = "DELETE FROM items WHERE grp = ? AND hash = ? AND pk = ? AND sk = ?"
_DELETE_UP_TO = "DELETE FROM items WHERE grp = ? AND (hash, pk, sk) <= (?, ?, ?)"
type _Statement = tuple[str, Sequence[Any]]
type _Place = tuple[int, int, bytes, bytes]
"""A row's key as it is stored: group number, signed hash, partition key, sort key."""


class ItemTable:
    """One database file. Use it only from the event loop's thread, unless a method says otherwise.

    A call that finds a damaged page raises :class:`TableDamaged`, and so does every later call that reads or writes the
    file. The table must then be closed and *set aside*: renamed, and replaced by an empty one.
    """

    def __init__(self, disk: Disk, file: str = FILE) -> None:
        self._disk, self._file = disk, file
        opened = open_table(disk, file)
        self._db: Any = opened.db
        self.set_aside = opened.set_aside
        """The name under which a damaged table was set aside when this one was opened, if any."""
        self.damaged: str | None = None
        """A description of the damage found since opening, if any."""
        self._ids: dict[str, int] = {}
        self._applied: dict[str, int] = {}
        self._ballots: dict[str, Ballot] = {}
        self._configs: dict[str, Config] = {}
        self._swept = False
        """True once :meth:`sweep` has found no more rows of dropped groups."""
        self._dirty: set[str] = set()
        """The groups whose applied LSN has advanced since the last commit."""
        self._uncommitted: list[_Statement] = []
        self._buffer: dict[_Place, tuple[int, bytes | None]] = {}
        """The LSN and body of each row's newest change that is not yet in SQLite. A body of None is a deletion."""
        self._recent: RecentItems = RecentItems()
        """A cache of recently used items. It returns a hit as ``(body,)``."""
        self.changed_since_durable = True
        """Whether anything was committed since :meth:`make_durable` ran."""
        self.log_pages = 0
        """How many pages SQLite's own log holds since it last restarted, which it does after a :meth:`checkpoint`."""
        self._db.set_wal_hook(self._on_log_write)
        # The last commit may be only in the page cache, and ahead of the WAL. Fsync it before anything depends on it.
        disk.sync_database(file)
        for number, name, applied, members, ballot in self._db.execute(
            "SELECT id, name, applied, members, ballot FROM groups"
        ):
            self._ids[name], self._applied[name] = number, applied
            self._ballots[name] = msgspec.msgpack.decode(ballot, type=Ballot)
            self._configs[name] = msgspec.msgpack.decode(members, type=Config)
        self._numeric = {name: is_numeric(table) for name, table in self.groups().items()}
        self.indexes = IndexRows(self._do, self._flush_and_read)
        for name, table in self.groups().items():
            self.indexes.define(name, self._ids[name], table)

    # --- groups ---------------------------------------------------------------------------------------------------------

    def groups(self) -> dict[str, Table]:
        """Return groups hosted here, with the definition of their table."""
        rows = self._rows("SELECT name, definition FROM groups")
        return {name: msgspec.msgpack.decode(definition, type=Table) for name, definition in rows}

    def host(self, group: str, table: Table) -> None:
        """Add a group, or update its table's definition. This is durable once :meth:`make_durable` has run."""
        self._run_atomically([hosting(group, msgspec.msgpack.encode(table))])
        self._ids[group] = self._rows("SELECT id FROM groups WHERE name = ?", (group,))[0][0]
        self._numeric[group] = is_numeric(table)
        self._applied.setdefault(group, 0)
        self._ballots.setdefault(group, NO_BALLOT)
        self._configs.setdefault(group, Config())
        self.indexes.define(group, self._ids[group], table)

    def drop(self, group: str, *, lazily: bool = False) -> None:
        """Forget a group and its items.

        With ``lazily``, :meth:`sweep` deletes the rows later. Use it only once the region writes data format 4, since
        the formats below it do not allow rows without a group.
        """
        number = self._ids[group]
        # Rows that are left for the sweep still carry the group's number, so no new group may be given that number.
        drop_rows = RESERVE_NUMBER if lazily else "DELETE FROM items WHERE grp = ?"
        drop_group = "DELETE FROM groups WHERE id = ?"
        self._run_atomically([(drop_rows, (number,)), (drop_group, (number,)), *self.indexes.retirement(number)])
        self.indexes.forget(number)
        for kept in (self._ids, self._applied, self._ballots, self._configs, self._numeric):
            kept.pop(group)
        self._swept = False

    def sweep(self) -> None:
        """Delete a slice of the rows of dropped groups: a large partition at once would block the loop."""
        number = 0
        while not self._swept:
            ((number,),) = self._rows("SELECT min(grp) FROM items WHERE grp > ?", (number,))
            self._swept = number is None
            if not self._swept and number not in self._ids.values():
                last = self._flush_and_read(
                    partial(reading.slice_after, number=number, after=None, most_rows=SWEPT_ROWS, most_bytes=PAGE_BYTES)
                )[-1]
                self._do(_DELETE_UP_TO, (number, last.hash - HALF_RING, last.partition_key, last.sort_key))
                return

    def applied(self, group: str) -> int:
        """Return the LSN of the last entry that was applied to the group's items."""
        return self._applied[group]

    def ballot(self, group: str) -> Ballot:
        """Return the ballot of the entry at :meth:`applied`, or ``NO_BALLOT`` if that state came from a snapshot."""
        return self._ballots[group]

    def config(self, group: str) -> Config:
        """Return the group's members as of :meth:`applied`. There are none until an entry has set them."""
        return self._configs[group]

    def set_config(self, group: str, config: Config) -> None:
        """Store the group's members in the open transaction. :meth:`apply` does so for membership changes."""
        self._do("UPDATE groups SET members = ? WHERE name = ?", (msgspec.msgpack.encode(config), group))
        self._configs[group] = config

    def fact(self, name: str) -> int:
        """Return a named integer of the node's metadata, or 0 if it was never set."""
        rows = self._rows("SELECT value FROM facts WHERE name = ?", (name,))
        return rows[0][0] if rows else 0

    def set_fact(self, name: str, value: int) -> None:
        """Store a named integer of the node's metadata in the open transaction."""
        self._do("INSERT OR REPLACE INTO facts VALUES (?, ?)", (name, value))

    # --- writing --------------------------------------------------------------------------------------------------------

    def apply(self, group: str, entries: Iterable[Entry]) -> None:
        """Apply committed entries in order, skipping those that are already applied."""
        number, applied = self._ids[group], self._applied[group]
        new = [entry for entry in entries if entry.lsn > applied]
        for entry in new:
            for change in effects_of(entry.payload):
                place = (number, change.hash - HALF_RING, change.partition_key, change.sort_key)
                self._buffer[place] = entry.lsn, change.body
            if entry.members is not None and entry.lsn > self._configs[group].lsn:
                self.set_config(group, Config(entry.members, entry.lsn))
        if new:
            self._applied[group], self._ballots[group] = new[-1].lsn, new[-1].ballot
            self._dirty.add(group)
        if len(self._buffer) > GATHERED_CHANGES:
            self._flush()

    def _flush(self) -> None:
        """Write the buffered changes into the open transaction, in key order."""
        for place in sorted(self._buffer):
            number = place[0]
            lsn, body = self._buffer[place]
            self._do(*_statement(place, lsn, body))
            if number in self.indexes.by_group:
                self.indexes.written(number, place[1:], body)
        for place, (_, body) in self._buffer.items():
            self._recent.put(place, body)
        self._buffer.clear()  # only now: if a write fails, the whole buffer is retried

    def follow(self, group: str, entries: Iterable[Entry]) -> None:
        """Apply entries on a log replica, which keeps no items: record only the LSN, the ballot and the members."""
        for entry in entries:
            if entry.lsn > self._applied[group]:
                if entry.members is not None and entry.lsn > self._configs[group].lsn:
                    self.set_config(group, Config(entry.members, entry.lsn))
                self._applied[group], self._ballots[group] = entry.lsn, entry.ballot
                self._dirty.add(group)

    def commit(self) -> None:
        """End the open transaction (atomic; durable once :meth:`make_durable` has run); the next change begins another.

        Raises apsw.Error when the disk refuses; nothing is lost then, and it may be tried again.
        """
        self._flush()
        if not self._dirty and not self._uncommitted:
            return
        for group in self._dirty:
            ballot = msgspec.msgpack.encode(self._ballots[group])
            self._run("UPDATE groups SET applied = ?, ballot = ? WHERE name = ?", (self._applied[group], ballot, group))
        try:
            self._db.execute("COMMIT")
        except apsw.Error:
            self._redo_uncommitted()
            raise
        self._uncommitted.clear()
        self._dirty.clear()
        self.changed_since_durable = True

    def _on_log_write(self, _db: Any, _name: str, pages: int) -> int:
        self.log_pages = pages
        return apsw.SQLITE_OK

    def _redo_uncommitted(self) -> None:
        """Run the statements again if a failed commit rolled them back, so that reads and the next commit see them."""
        if self._db.in_transaction:
            return
        for statement in self._uncommitted:
            self._run(*statement)

    def _run_atomically(self, statements: Iterable[_Statement]) -> None:
        """Run the statements in a transaction of their own. On an error, none takes effect."""
        self.commit()
        self._recent.clear()
        try:
            for statement in statements:
                self._run(*statement)
            self._db.execute("COMMIT")
        except BaseException:
            if self._db.in_transaction:
                self._db.execute("ROLLBACK")
            raise
        self.changed_since_durable = True

    def _do(self, sql: str, values: Sequence[Any]) -> None:
        """Run a statement in the open transaction, and remember it in case the commit fails."""
        self._run(sql, values)
        self._uncommitted.append((sql, values))

    def _rows(self, sql: str, values: Sequence[Any] = ()) -> list[Any]:
        rows: list[Any] = self._flush_and_read(lambda db: db.execute(sql, values).fetchall())
        return rows

    def _run(self, sql: str, values: Sequence[Any] = ()) -> None:
        """Run a write statement, beginning a transaction if necessary.

        Only writes begin one, because an open read transaction would keep SQLite's log from restarting.
        """
        if self.damaged is not None:
            raise TableDamaged(self.damaged)
        try:
            if not self._db.in_transaction:
                self._db.execute("BEGIN")
            self._db.execute(sql, values)
        except DAMAGE as error:
            raise self._mark_damaged(error) from error

    def _flush_and_read[T](self, read: Callable[[Any], T]) -> T:
        """Flush the buffer first, so that ``read`` sees every applied change."""
        self._flush()
        return self._read(read)

    def _read[T](self, read: Callable[[Any], T]) -> T:
        if self.damaged is not None:
            raise TableDamaged(self.damaged)
        try:
            return read(self._db)
        except DAMAGE as error:
            raise self._mark_damaged(error) from error

    def _mark_damaged(self, error: Exception) -> TableDamaged:
        self.damaged = str(error) or type(error).__name__
        return TableDamaged(self.damaged)

    def make_durable(self) -> None:
        """Fsync what was committed. Blocks; may run in any thread."""
        # Clear the flag first, so that a commit during the fsync leaves it set.
        self.changed_since_durable = False
        try:
            self._disk.sync_database(self._file)
        except OSError:
            self.changed_since_durable = True
            raise

    def checkpoint(self) -> None:
        """Copy SQLite's own log into the database file. Blocks; may run in any thread (it has its own connection)."""
        self._disk.checkpoint(self._file)

    def close(self, *, crash: bool = False) -> None:
        """Commit and close. ``crash`` simulates a crash by skipping the commit."""
        try:
            if not crash and self.damaged is None:
                self.commit()
        finally:
            self._db.close()

    # --- reading --------------------------------------------------------------------------------------------------------

    def get(self, group: str, hash_: int, key: ItemKey) -> bytes | None:
        """Return one item; raises :class:`CorruptItem`."""
        number = self._ids[group]
        place = (number, hash_ - HALF_RING, key.partition_key, key.sort_key)
        if self.damaged is None:
            if (newest := self._buffer.get(place)) is not None:
                _, body = newest
                return body
            if (recent := self._recent.find(place)) is not None:
                return recent[0]
        found = self._read(lambda db: reading.item(db, number, hash_, key))
        self._recent.put(place, found)
        return found

    def range(
        self,
        group: str,
        hash_: int,
        partition_key: bytes,
        bounds: Bounds,
        *,
        forward: bool,
        limit: int | None,
        after: bytes | None,
    ) -> Page:
        """Return items of one partition key in the order of sort keys; raises :class:`CorruptItem`."""
        number = self._ids[group]
        return self._flush_and_read(
            lambda db: reading.span(
                db,
                number,
                hash_,
                partition_key,
                bounds,
                numeric=self._numeric[group],
                forward=forward,
                limit=limit,
                after=after,
            )
        )

    def page(
        self, group: str, *, hash_: int, after: ItemKey | None, limit: int | None, segment: Segment = WHOLE_RING
    ) -> Page:
        """Return items in ring order after the key ``after``, whose hash is ``hash_``. Raises :class:`CorruptItem`."""
        number = self._ids[group]
        place = (hash_, after.partition_key, after.sort_key) if after else None
        return self._flush_and_read(
            lambda db: reading.page(db, number, place, limit, numeric=self._numeric[group], segment=segment)
        )

    def system_places(self, group: str, kind: bytes, after: bytes = b"", limit: int = -1) -> list[Position]:
        """Return the places of a group's system rows of one kind, in ring order, after the sort key ``after``."""
        return self._flush_and_read(lambda db: reading.system_places(db, self._ids[group], kind, after, limit))

    def complete_indexes(self, group: str) -> list[Build]:
        """Return the group's indexes whose backfill has finished. Only these may be read."""
        return [build for build in self.indexes.by_group.get(self._ids[group], ()) if build.cursor is None]

    # --- snapshots and verification -------------------------------------------------------------------------------------

    def rows(self, group: str, after: Position | None) -> tuple[tuple[Row, ...], bool]:
        """Return about 1 MB of rows after a position, and whether there are more; raises :class:`CorruptItem`."""
        number = self._ids[group]
        return self._flush_and_read(lambda db: reading.piece(db, number, after))

    def slice(self, group: str, after: Position | None, most_rows: int, most_bytes: int) -> list[Row]:
        """Return a few rows after a position, without verifying their checksums; none at the end."""
        return self._flush_and_read(lambda db: reading.slice_after(db, self._ids[group], after, most_rows, most_bytes))

    def file_bytes(self) -> int:
        """Return the size of the database, with all groups."""
        return int(self._read(lambda db: db.pragma("page_count") * db.pragma("page_size")))

    def stored(self, group: str, place: Position) -> Row | None:
        """Return the row at a place, without verifying its checksum."""
        number = self._ids[group]
        return self._flush_and_read(lambda db: reading.stored(db, number, place))

    def damaged_from(self, group: str, place: Position, count: int) -> tuple[Position, ...]:
        """Check the row at ``place`` and up to ``count`` rows after it, and return the places of the damaged ones."""
        number = self._ids[group]
        found = self._flush_and_read(lambda db: list(itertools.islice(reading.rows_after(db, number, place), count)))
        here = self.stored(group, place)
        if here:
            found.insert(0, here)
        return tuple(reading.place_of(row) for row in found if not reading.sound(row))

    def snapshot_reader(self) -> SnapshotReader:
        """Commit, and return a reader that sees this state while writes continue. Raises apsw.Error on a disk error."""
        self.commit()
        return SnapshotReader(self._disk, self._file)

    def preload(self, group: str, rows: Sequence[Row], after: Position | None) -> None:
        """Replace the items after a position, up to the last of ``rows``, by this slice of a snapshot.

        :meth:`install` writes the last slice. If that never comes, the rows are merely ahead of :meth:`applied`, and
        the log or another snapshot overwrites them.
        """
        number = self._ids[group]
        self._run_atomically(
            _replacement(number, rows, after, reading.place_of(rows[-1])) + self.indexes.retirement(number)
        )
        self.indexes.restart(number)

    def install(
        self, group: str, rows: Iterable[Row], lsn: int, config: Config | None = None, after: Position | None = None
    ) -> None:
        """Atomically replace a group's items (``after`` the preloaded ones) by a snapshot taken at ``lsn``.

        Without ``config`` the members stay the same. Raises :class:`CorruptItem`, or apsw.Error on a disk error.
        """
        number = self._ids[group]
        kept = self._configs[group] if config is None else config
        statements = _replacement(number, rows, after, None)
        update = "UPDATE groups SET applied = ?, ballot = ?, members = ? WHERE id = ?"
        encoded = msgspec.msgpack.encode(NO_BALLOT), msgspec.msgpack.encode(kept)
        self._run_atomically([*statements, *self.indexes.retirement(number), (update, (lsn, *encoded, number))])
        self._applied[group], self._ballots[group], self._configs[group] = lsn, NO_BALLOT, kept
        self.indexes.restart(number)

    def verify_pages(self, first: int = 1, count: int = VERIFY_PAGES) -> tuple[set[int], int | None]:
        """Return the damaged pages among ``count`` from ``first``, and the next page to check, or None at the end.

        Reads the file, not SQLite's cache. It blocks, so call it in the worker thread.
        """
        damaged, more = self._disk.damaged_pages(self._file, first, count)
        return damaged, first + count if more else None

    # --- damage ---------------------------------------------------------------------------------------------------------

    def damage(self) -> int:
        """Inject a fault: flip a byte of every intact item to simulate bit rot, and return their number."""
        return self._flip(only_damaged=False)

    def repair(self) -> int:
        """Undo :meth:`damage` for the items that were not written since, and return their number."""
        return self._flip(only_damaged=True)

    def _flip(self, *, only_damaged: bool) -> int:
        count = 0
        rows = self._rows("SELECT * FROM items")
        self._recent.clear()
        for *place, lsn, checksum, body in rows:
            _, _, partition_key, sort_key = place
            is_damaged = item_checksum(partition_key, sort_key, body, lsn) != checksum
            if is_damaged is only_damaged:
                flipped = body[:-1] + bytes([body[-1] ^ 0xFF])
                self._do(
                    "UPDATE items SET body = ? WHERE grp = ? AND hash = ? AND pk = ? AND sk = ?", (flipped, *place)
                )
                count += 1
        return count


def _replacement(number: int, rows: Iterable[Row], after: Position | None, last: Position | None) -> list[_Statement]:
    """Return the changes that make ``rows`` the only ones of a group in a range; may raise :class:`CorruptItem`."""
    delete = "DELETE FROM items WHERE grp = ?"
    values: list[Any] = [number]
    for comparison, bound in ((">", after), ("<=", last)):
        if bound is not None:
            delete += f" AND (hash, pk, sk) {comparison} (?, ?, ?)"
            values += (bound[0] - HALF_RING, *bound[1:])
    statements: list[_Statement] = [(delete, values)]
    for row in map(reading.verified, rows):
        columns = (number, row.hash - HALF_RING, row.partition_key, row.sort_key, row.lsn, row.checksum, row.body)
        statements.append((_PUT, columns))
    return statements


def _statement(place: _Place, lsn: int, body: bytes | None) -> _Statement:
    """Return the statement that writes a row's newest change."""
    if body is None:
        return _DELETE, place
    _, _, partition_key, sort_key = place
    return _PUT, (*place, lsn, item_checksum(partition_key, sort_key, body, lsn), body)

"""Copy what is readable of a damaged ledger into a new one, and make the result consistent (shell).

:func:`copy_rows` takes three steps. It copies each table that SQLite can still read. It reads the others straight from
the file's pages, in which each table is a tree (:mod:`collector.ledger.pages`). Then it deletes the rows whose contents
are damaged, and fills the holes that lost rows have left. ``database`` is always the new ledger, or one to be checked.
"""

import contextlib
import os
import sqlite3
import struct
import zlib
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import Path
from types import NoneType

from collector.ledger import columns, schema
from collector.ledger.columns import ID
from collector.ledger.file import is_damage
from collector.ledger.pages import Pages, Row
from collector.ledger.sealing import RESTORED
from fivenines_core.io.read_only_database import connect_read_only

MAGIC = b"SQLite format 3\0"
_DEFAULT_PAGE_BYTES = 4096
_WAL_HEADER_BYTES, _FRAME_HEADER_BYTES = 32, 24
_PAGE_SIZE = slice(16, 18)
_WAL_MAGIC, _WAL_SALT, _WAL_CHECKSUM = slice(0, 4), slice(16, 24), slice(24, 32)
"""Fields in the headers of the file and of its write-ahead log: https://www.sqlite.org/fileformat2.html"""
# For each table with compressed or JSON contents, the SQL condition under which a row is undamaged.
_INTACT = {
    "feed": "is_intact(body)",
    "sealed": "is_intact(body) AND is_intact(summary)",
    "recent_slots": "is_intact(body)",
    "slots": "is_intact(own) AND is_intact(parts)",
    "failures": "json_valid(CAST(observation AS TEXT))",
}
_TYPES: dict[str, tuple[type, ...]] = {"INTEGER": (int,), "REAL": (int, float), "TEXT": (str,), "BLOB": (bytes,)}


@dataclass(frozen=True, slots=True)
class _Table:
    """A table of the new ledger, with the ``names`` of its columns and the ``types`` that each may have on a page.

    ``key`` is the index of the column that holds the row id, if any.
    """

    name: str
    names: list[str]
    types: list[tuple[type, ...]]
    key: int | None
    has_rowid: bool

    def fits(self, rowid: int | None, row: Row) -> bool:
        """Return whether a row has this table's shape."""
        if self.has_rowid != (rowid is not None) or len(row) != len(self.names):
            return False
        # These two tables have the same shape. Only the single row of ``identity`` has the row id 1.
        if self.name in ("identity", "reopened") and (rowid == 1) != (self.name == "identity"):
            return False
        return all(isinstance(value, types) for value, types in zip(row, self.types, strict=True))

    def insert(self, database: sqlite3.Connection, rowid: int | None, row: Row) -> None:
        """Insert a row that fits, unless its key is taken."""
        values = [rowid if index == self.key else value for index, value in enumerate(row)]
        database.execute(f"INSERT OR IGNORE INTO main.{self.name} VALUES ({', '.join('?' * len(values))})", values)  # noqa: S608


def _describe(database: sqlite3.Connection, name: str) -> _Table:
    # Each row describes a column: its index, name and type, whether it is NOT NULL, its default, and whether it is a key.
    info = database.execute(f"PRAGMA main.table_info({name})").fetchall()
    (sql,) = database.execute("SELECT sql FROM main.sqlite_master WHERE name = ?", (name,)).fetchone()
    has_rowid = "WITHOUT ROWID" not in sql
    keys = [index for index, *_, is_key in info if is_key]
    key = keys[0] if has_rowid and len(keys) == 1 else None
    types: list[tuple[type, ...]] = []
    for index, _, kind, is_required, _, is_key in info:
        if index == key:  # SQLite stores NULL in the column that stands for the row id
            types.append((NoneType,))
        else:
            types.append(_TYPES[kind] if is_required or is_key else (*_TYPES[kind], NoneType))
    return _Table(name, [column for _, column, *_ in info], types, key, has_rowid)


def copy_rows(path: Path, database: sqlite3.Connection, name: str, tables: Collection[str]) -> set[str]:
    """Copy ``tables`` of the ledger ``name`` from ``path``; return those that may be incomplete.

    ``name`` is empty if it is not known. The one row of the table ``identity`` holds a ledger's name.
    """
    database.execute("DELETE FROM identity")  # the new ledger was created with a random name
    unread = [table for table in tables if not _copy_table(path, database, table)]
    database.execute("BEGIN")
    incomplete = salvage_tables(path, database, unread) if unread else set()
    incomplete |= make_consistent(database)
    if "bookmarks" in incomplete:  # a file that has lost its position would look new, and be counted again
        database.execute("DELETE FROM bookmarks")
    # A file that has yielded nothing, has no known name and does not even begin like a database may be another program's.
    if not database.execute("SELECT 1 FROM series UNION ALL SELECT 1 FROM identity").fetchone():
        with path.open("rb") as file:
            if not name and file.read(len(MAGIC)) != MAGIC:
                raise OSError("it is not a ledger: move it away, a new one will be made")
    # If the name was not salvaged, the ledger gets the known one, or else a new random one.
    if name:
        incomplete.discard("identity")
    database.execute(
        "INSERT OR IGNORE INTO identity VALUES (1, coalesce(?, lower(hex(randomblob(6)))))", (name or None,)
    )
    database.execute("COMMIT")
    return incomplete


def _copy_table(path: Path, database: sqlite3.Connection, table: str) -> bool:
    """Copy a table with SQLite; return False, having copied nothing, if it is damaged or not migrated yet."""
    try:
        with contextlib.closing(connect_read_only(path)) as source:
            if source.execute("PRAGMA user_version").fetchone() != (schema.VERSION,):
                return False
            rows = source.execute(f"SELECT * FROM {table}")  # noqa: S608
            database.execute("BEGIN")
            database.executemany(f"INSERT INTO {table} VALUES ({', '.join('?' * len(rows.description))})", rows)  # noqa: S608
            database.execute("COMMIT")
    except sqlite3.DatabaseError as error:
        database.rollback()
        is_unreadable = getattr(error, "sqlite_errorcode", None) in (None, sqlite3.SQLITE_IOERR_READ)
        if not (is_damage(error) or is_unreadable or isinstance(error, sqlite3.IntegrityError)):
            raise
        return False
    return True


def salvage_tables(path: Path, database: sqlite3.Connection, names: Collection[str]) -> set[str]:
    """Fill the tables ``names`` from the pages of ``path``; return those that may be incomplete."""
    with _open_pages(path) as pages:
        # Page 1 is the root of the schema, whose rows hold a type, a name, a table, a root page and the SQL.
        entries = [row for number in pages.walk(1) for _, row in pages.rows(number) if len(row) == 5]
        # ``pages.faults`` counts all that was unreadable so far. If it rises while a table is read, rows may be lost.
        has_whole_schema = not pages.faults
        pages_by_table = {}
        incomplete = set()
        for _, name, _, root, _ in entries:
            faults_before = pages.faults
            pages_by_table[name] = pages.walk(root) if isinstance(root, int) else []
            if pages.faults > faults_before:
                incomplete.add(str(name))
        tables = [_describe(database, name) for name in names]
        for table in tables:
            faults_before = pages.faults
            for number in pages_by_table.get(table.name, ()):
                for rowid, row in pages.rows(number):
                    if table.fits(rowid, row):
                        table.insert(database, rowid, row)
                    else:
                        incomplete.add(table.name)
            # If an undamaged schema lacks the table, the file was damaged before it could be migrated.
            may_have_lost_root = table.name not in pages_by_table and not has_whole_schema
            if pages.faults > faults_before or may_have_lost_root:
                incomplete.add(table.name)
        _adopt_orphans(pages, database, [table for table in tables if table.name in incomplete])
    return incomplete & set(names)


def _adopt_orphans(pages: Pages, database: sqlite3.Connection, tables: list[_Table]) -> None:
    """Insert the rows of orphaned pages, to which no tree leads any more, into the table whose shape they have."""
    running: list[tuple[_Table, Row]] = []
    recent_slots: list[tuple[_Table, int | None, Row]] = []
    for number in pages.orphans() if tables else ():
        for rowid, row in pages.rows(number):
            table = next((table for table in tables if table.fits(rowid, row)), None)
            if table is not None and table.name == "running":
                running.append((table, row))
            elif table is not None and table.name == "recent_slots":
                recent_slots.append((table, rowid, row))
            elif table is not None:
                table.insert(database, rowid, row)
    # An orphan may be an outdated page: its counts may have grown since, or have been sealed.
    sealed = {
        start for (start,) in database.execute("SELECT start FROM main.sealed UNION SELECT start FROM main.exports")
    }
    # The first row for a key is kept, so the highest counts go first. ``row[0]`` is the interval's start.
    for table, row in sorted(running, key=lambda found: found[1], reverse=True):
        if row[0] not in sealed:
            table.insert(database, None, row)
    # Likewise, recent slots may have been moved to the table ``slots`` since, and would then count twice.
    for table, rowid, row in recent_slots:
        start = row[table.names.index("start")]
        if not database.execute("SELECT 1 FROM main.slots WHERE start = ?", (start,)).fetchone():
            table.insert(database, rowid, row)


@contextlib.contextmanager
def _open_pages(path: Path) -> Iterator[Pages]:
    """Open the file's pages, preferring their committed versions in the write-ahead log."""
    wal_path = Path(f"{path}-wal")
    wal = wal_path.read_bytes() if wal_path.exists() else b""
    with path.open("rb") as file:
        header = file.read(100)
        size = int.from_bytes(header[_PAGE_SIZE]) if header.startswith(MAGIC) else 0
        is_possible_size = size >= 512 and size.bit_count() == 1  # a page's size is a power of two
        size = size if is_possible_size else _DEFAULT_PAGE_BYTES
        newer = _index_wal(wal, size)

        def read(number: int) -> bytes:
            if number in newer:
                return wal[newer[number] : newer[number] + size]
            try:
                return os.pread(file.fileno(), size, (number - 1) * size)
            except OSError:  # a bad sector
                return b""

        yield Pages(read, max([path.stat().st_size // size, *newer]), size)


def _index_wal(wal: bytes, size: int) -> dict[int, int]:
    """Return the offset of each page's newest committed version in a write-ahead log, up to its first torn frame."""
    committed: dict[int, int] = {}
    uncommitted: dict[int, int] = {}
    step = _FRAME_HEADER_BYTES + size
    checksum = wal[_WAL_CHECKSUM]
    byte_order = ">" if int.from_bytes(wal[_WAL_MAGIC]) & 1 else "<"
    for offset in range(_WAL_HEADER_BYTES, len(wal) - step + 1, step):
        number, is_commit, salt, stored = struct.unpack_from(">II8s8s", wal, offset)
        # A frame's checksum covers its first two fields and its page.
        covered = wal[offset : offset + 8] + wal[offset + _FRAME_HEADER_BYTES : offset + step]
        checksum = _wal_checksum(checksum, covered, byte_order)
        if salt != wal[_WAL_SALT] or checksum != stored:
            break
        uncommitted[number] = offset + _FRAME_HEADER_BYTES
        if is_commit:
            committed |= uncommitted
            uncommitted.clear()
    return committed


def _wal_checksum(previous: bytes, data: bytes, byte_order: str) -> bytes:
    """Continue the log's running checksum over ``data``, as SQLite's file format defines it."""
    first, second = struct.unpack(">II", previous)
    for even, odd in struct.iter_unpack(f"{byte_order}II", data):
        first = (first + even + second) & 0xFFFFFFFF
        second = (second + odd + first) & 0xFFFFFFFF
    return struct.pack(">II", first, second)


def has_damaged_rows(database: sqlite3.Connection) -> bool:
    """Return whether a row's contents are damaged, which SQLite's own checks do not notice."""
    database.create_function("is_intact", 1, _is_intact)
    queries = (f"SELECT 1 FROM {table} WHERE NOT ({condition})" for table, condition in _INTACT.items())  # noqa: S608
    return any(database.execute(query).fetchone() for query in queries)


def make_consistent(database: sqlite3.Connection) -> set[str]:
    """Delete rows with damaged contents, and fill the holes in series and versions; return the tables concerned."""
    incomplete, series_count = set(), 0
    database.create_function("is_intact", 1, _is_intact)
    for table, condition in _INTACT.items():
        if database.execute(f"DELETE FROM main.{table} WHERE NOT ({condition})").rowcount:  # noqa: S608
            incomplete.add(table)
    # Series are numbered from 1 without gaps. Find the highest number in use, and give each lost one a placeholder.
    for bodies in database.execute("SELECT body, summary FROM main.sealed"):
        series_count = max(series_count, *(int(columns.unpack_table(body)[ID].max(initial=0)) for body in bodies))
    query = "SELECT max(n) FROM (SELECT max(series) AS n FROM main.running UNION SELECT max(id) FROM main.series)"
    series_count = max(series_count, database.execute(query).fetchone()[0] or 0)
    present = {number for (number,) in database.execute("SELECT id FROM main.series")}
    for number in set(range(1, series_count + 1)) - present:
        # Whose counts these are is unknown, so they must not be mistaken for a service's attempts.
        known = {"vantage": "canary", "host": "", "zone": "", "operation": "check", "level": "confirm"}
        known["table"] = f"(lost series {number})"
        database.execute(schema.ADD_SERIES, (number, *map(known.get, schema.SERIES_COLUMNS)))
        incomplete.add("series")
    while database.execute(_FILL_VERSION, (RESTORED,)).rowcount:
        incomplete.add("sealed")
    return incomplete


# Replaces a lost version of an interval by a copy of the next one, so that the versions have no gaps.
_FILL_VERSION = (
    "INSERT INTO main.sealed SELECT start, version - 1, sealed_at, summary, body, ? FROM main.sealed AS later"
    " WHERE version > 1 AND (start, version - 1) NOT IN"
    " (SELECT start, version FROM main.sealed UNION SELECT start, version FROM main.exports)"
)


def _is_intact(body: bytes) -> bool:
    try:
        zlib.decompress(body)
    except zlib.error, TypeError:
        return False
    return True

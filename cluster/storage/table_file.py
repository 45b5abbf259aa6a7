"""Create and open the SQLite file that holds the items of a storage node's replication groups (shell).

A damaged file is *set aside*: renamed for inspection, and replaced by an empty one that other replicas then refill.
"""

import contextlib
import errno
import functools
import logging
from dataclasses import dataclass
from typing import Any, cast

import apsw
import msgspec

from cluster.contract.store import Table
from cluster.migrations.item_table import migrate
from cluster.storage import number_order, system_rows
from cluster.storage.disk import Disk, set_aside
from cluster.storage.page_checksums import PAGE_BYTES, RESERVED_BYTES, stamped_page

logger = logging.getLogger("cluster")

FILE = "items.db"
_CACHE_KIBIBYTES = 16_384
# The defaults are MessagePack for "no members" and "no ballot". ``facts`` holds the node's metadata.
_SCHEMA = """
CREATE TABLE groups (
  id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, definition BLOB NOT NULL, applied INTEGER NOT NULL,
  members BLOB NOT NULL DEFAULT x'90', ballot BLOB NOT NULL DEFAULT x'9200a0');
CREATE TABLE items (
  grp INTEGER NOT NULL, hash INTEGER NOT NULL, pk BLOB NOT NULL, sk BLOB NOT NULL,
  lsn INTEGER NOT NULL, checksum INTEGER NOT NULL, body BLOB NOT NULL,
  PRIMARY KEY (grp, hash, pk, sk)) WITHOUT ROWID;
CREATE TABLE facts (name TEXT PRIMARY KEY, value INTEGER NOT NULL);
"""
_INDEXES = f"{number_order.CREATE_INDEX}; {system_rows.CREATE_INDEX}"
_SCHEMA_VERSION = 3
RESERVE_NUMBER = "INSERT INTO facts VALUES ('dropped', ?) ON CONFLICT DO UPDATE SET value = max(value, excluded.value)"
"""Records the highest id of a dropped group. New groups get higher ids, or they would inherit undeleted rows."""
_HOST = (
    "INSERT INTO groups (id, name, definition, applied)"
    " VALUES (1 + max(ifnull((SELECT max(id) FROM groups), 0),"
    " ifnull((SELECT value FROM facts WHERE name = 'dropped'), 0)), ?, ?, 0)"
    " ON CONFLICT (name) DO UPDATE SET definition = excluded.definition"
)
_PRAGMAS = (
    # A commit runs in the event loop, so it neither fsyncs nor checkpoints. ``table_keeping`` does both in a thread.
    "synchronous=NORMAL",
    "wal_autocheckpoint=0",
    # Our checksums need each frame of SQLite's log to be written only once, so no page may go there before the commit.
    "cache_spill=OFF",
    f"cache_size=-{_CACHE_KIBIBYTES}",
    "temp_store=MEMORY",
)


class TableDamaged(Exception):
    """The item table cannot be read or written any more: it is to be set aside, and its groups to be rebuilt."""


@functools.cache
def blank() -> bytes:
    """Return the bytes of an empty database. It is built in memory, so that the file can be created atomically."""
    db = apsw.Connection(":memory:")
    db.reserve_bytes(reserve=RESERVED_BYTES)
    db.execute(f"PRAGMA page_size={PAGE_BYTES}; PRAGMA user_version={_SCHEMA_VERSION}; {_SCHEMA} {_INDEXES}").fetchall()
    image = bytearray(db.serialize("main"))
    db.close()
    image[18:20] = b"\x02\x02"  # SQLite's file format, §1.3.2: read and written with a write-ahead log
    pages = (image[start : start + PAGE_BYTES] for start in range(0, len(image), PAGE_BYTES))
    return b"".join(stamped_page(bytes(page), number) for number, page in enumerate(pages, start=1))


@dataclass(frozen=True, slots=True)
class OpenedTable:
    """An open database.

    If it replaces a damaged file, ``set_aside`` is that file's new name. The database then holds no items.
    """

    db: Any
    set_aside: str | None = None


def open_table(disk: Disk, file: str) -> OpenedTable:
    """Open the table. If it is damaged, set it aside and copy its readable group definitions into a new one.

    Raises OSError on a disk error such as a full disk, which does not count as damage.
    """
    try:
        return OpenedTable(_open(disk, file))
    except apsw.FullError as error:
        raise OSError(errno.ENOSPC, f"{file} cannot be opened: {error}") from error
    except apsw.Error as error:
        logger.error("%s is damaged and set aside: %s", file, error)  # noqa: TRY400 (the reason is the whole story)
    hosted = _readable_groups(disk, file)
    aside = set_aside(disk, file)
    db = _open(disk, file)
    for name, definition in hosted:
        db.execute(*hosting(name, definition))
    return OpenedTable(db, aside)


def hosting(group: str, definition: bytes) -> tuple[str, tuple[Any, ...]]:
    """Return the statement that adds a group, or updates its table's definition."""
    return _HOST, (group, definition)


def _open(disk: Disk, file: str) -> Any:
    db = disk.database(file, blank())
    try:
        db.config(apsw.SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1)
        _prepare(db)
    except BaseException:
        db.close()
        raise
    return db


def _prepare(db: Any) -> None:
    for pragma in _PRAGMAS:
        db.execute(f"PRAGMA {pragma}").fetchall()
    if db.pragma("user_version") != _SCHEMA_VERSION or db.pragma("journal_mode") != "wal":
        raise apsw.CorruptError("not an item table of this version")
    migrate(db)
    # Read the small tables and their indexes in full, which verifies their checksums. A node needs them to start.
    for table in ("groups", "facts"):
        db.execute(f"SELECT * FROM {table}").fetchall()  # noqa: S608 (constants)
        db.execute(f"SELECT name FROM {table} ORDER BY name").fetchall()  # noqa: S608 (constants)
    if db.table_exists("main", "index_builds"):
        db.execute("SELECT * FROM index_builds").fetchall()


def _readable_groups(disk: Disk, file: str) -> list[tuple[str, bytes]]:
    found: list[tuple[str, bytes]] = []
    with contextlib.suppress(apsw.Error, msgspec.DecodeError):
        db = cast("Any", disk.database(file, blank()))
        try:
            for name, definition in db.execute("SELECT name, definition FROM groups"):
                msgspec.msgpack.decode(definition, type=Table)
                found.append((name, definition))
        finally:
            db.close()
    return found

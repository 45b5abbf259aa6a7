"""Keep the state database usable: work on a copy in memory while its file fails, and write it back later (shell).

The copy has the same tables, so incidents, deliveries and operators' actions work as usual. While it is in use, the file
keeps its last consistent state, and a restart goes on from there.
"""

import contextlib
import os
import shutil
import sqlite3
import time
from collections.abc import Callable
from pathlib import Path

from cfa.state.salvage import UNREADABLE, copy_readable_rows, is_intact
from fivenines_core.io.durable_files import SQLITE_FULL_SYNC
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.private_files import make_database_private
from fivenines_core.wire.internal_problems import InternalProblemKind

COMPONENT = "alarm engine"
RETRY_SECONDS = 5.0
SPARE_BYTES = 256 * 1024
MAX_WAL_BYTES = 4 * 1024 * 1024
DAMAGED_FILES_KEPT = 3
MIN_FREE_PAGES = 256
"""The file is compacted once this many of its pages, and a quarter of them, are unused."""

_DAMAGED = (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB)
_UNWRITABLE = (
    sqlite3.SQLITE_FULL,
    sqlite3.SQLITE_IOERR,
    sqlite3.SQLITE_CANTOPEN,
    sqlite3.SQLITE_READONLY,
    sqlite3.SQLITE_BUSY,
)


class NotStoredError(Exception):
    """A write that must outlast a restart was not made, because the file cannot be written."""

    def __init__(self, cause: str) -> None:
        super().__init__(
            f"the alarm engine cannot write to its disk ({cause}), so this was not stored. "
            "Free some space or repair the disk, and then repeat it."
        )


class StateFile:
    """The connection ``db`` to the file or to its copy. ``create_schema`` adds whatever tables a database lacks."""

    def __init__(self, path: Path, create_schema: Callable[[sqlite3.Connection], None]) -> None:
        self._path = path
        self._create_schema = create_schema
        self.is_in_memory = False
        self.problem = ""
        """Why the file could not be written the last time that it failed."""
        self.repairs = 0
        """The number of times that the database was rebuilt from its readable rows."""
        self._damage: str | None = None
        """The error of a damaged file that has yet to be set aside."""
        self._retry_at = 0.0
        try:
            self.db = self._open()
        except UNREADABLE as error:
            self._start_in_memory(error)
        else:
            INTERNAL_PROBLEMS.clear(InternalProblemKind.CANNOT_STORE, COMPONENT)
            if not is_intact(self.db):
                self._repair(self.db, "it failed SQLite's check")
        self.write_back()

    def _open(self) -> sqlite3.Connection:
        database = _connect_for_writing(self._path)
        try:
            self._create_schema(database)
        except UNREADABLE:
            database.close()
            raise
        return database

    def _start_in_memory(self, error: Exception) -> None:
        """Load into memory a file that is damaged or cannot be opened for writing.

        If it may not even be read, this raises, so that an empty database never replaces data that may be intact.
        """
        if _code(error) in _DAMAGED or isinstance(error, UnicodeDecodeError):
            self._repair(_connect_for_reading(self._path), str(error))
        elif _code(error) in _UNWRITABLE:
            self._copy_to_memory(_connect_for_reading(self._path) if self._path.exists() else _connect(), error)
        else:
            raise error

    def recover(self, error: Exception) -> bool:
        """Switch to a working database after a call has failed. Return False if the storage is not to blame."""
        code = _code(error)
        if code in _UNWRITABLE:
            if self.is_in_memory:
                return False
            self._copy_to_memory(self.db, error)
            return True
        # Damage can also show as another error, such as a row whose JSON cannot be decoded.
        is_damaged = code in _DAMAGED or not is_intact(self.db, with_bodies=True)
        if is_damaged:
            self._repair(self.db, str(error))
        return is_damaged

    def _copy_to_memory(self, source: sqlite3.Connection, error: Exception) -> None:
        memory = _connect()
        try:
            source.rollback()
            source.backup(memory)
            self._create_schema(memory)
        except UNREADABLE as read_error:
            memory.close()
            self._repair(source, str(read_error))
        else:
            self._use_memory(memory, source)
        self._retry_later(error)

    def _retry_later(self, error: Exception) -> None:
        self.problem = f"{self._path}: {error}"
        self._retry_at = time.monotonic() + RETRY_SECONDS
        INTERNAL_PROBLEMS.report(InternalProblemKind.CANNOT_STORE, COMPONENT, self.problem)

    def _repair(self, source: sqlite3.Connection, damage: str) -> None:
        memory = _connect()
        self._create_schema(memory)
        with contextlib.suppress(*UNREADABLE):
            source.execute("PRAGMA writable_schema = ON")  # also reads a file that is shorter than its header says
        copy_readable_rows(source, memory)
        self._use_memory(memory, source)
        self._damage = damage
        self._retry_at = 0.0  # the new file is written at the next call
        self.repairs += 1

    def _use_memory(self, memory: sqlite3.Connection, source: sqlite3.Connection) -> None:
        self.db = memory
        self.is_in_memory = True
        source.close()

    def write_back(self, *, is_final: bool = False) -> None:
        """Write the copy to the disk and use the file again, if an attempt is due and succeeds."""
        if not self.is_in_memory or (time.monotonic() < self._retry_at and not is_final):
            return
        try:
            # An attempt that fails halfway would take the last free bytes from the other components.
            needed = SPARE_BYTES + 2 * _pragma(self.db, "page_count") * _pragma(self.db, "page_size")
            if shutil.disk_usage(self._path.parent).free < needed:
                raise OSError(f"it needs {needed / 1e6:.1f} MB of free space")  # noqa: TRY301 -- handled like any other
            database = self._overwrite() if self._damage is None else self._replace_damaged()
        except (*UNREADABLE, OSError) as error:
            if _code(error) in _DAMAGED:
                self._damage = str(error)
            self._retry_later(error)
            return
        memory = self.db
        self.db = database
        self.is_in_memory = False
        memory.close()
        INTERNAL_PROBLEMS.clear(InternalProblemKind.CANNOT_STORE, COMPONENT)

    def _overwrite(self) -> sqlite3.Connection:
        """Replace the file's contents in one transaction, which is safe beside its readers."""
        database = _connect_for_writing(self._path)
        try:
            self.db.backup(database, progress=_give_up_if_locked)
        except BaseException:
            database.close()
            raise
        return database

    def _replace_damaged(self) -> sqlite3.Connection:
        """Write a new file, and only then set the damaged one aside."""
        new = self._path.with_name(f"{self._path.name}.new")
        aside = self._path.with_name(f"{self._path.name}.damaged-{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}")
        try:
            new.unlink(missing_ok=True)
            make_database_private(new)
            with contextlib.closing(_connect(new)) as database:
                self.db.backup(database)
            for suffix in ("-wal", ""):  # the write-ahead log, and then the file itself
                with contextlib.suppress(FileNotFoundError):
                    Path(f"{self._path}{suffix}").replace(f"{aside}{suffix}")
            Path(f"{self._path}-shm").unlink(missing_ok=True)
            new.replace(self._path)
        finally:
            new.unlink(missing_ok=True)
        INTERNAL_PROBLEMS.report(
            InternalProblemKind.DATA_DAMAGED, COMPONENT, f"{self._damage}; the file is now {aside}"
        )
        self._damage = None
        # The pattern leaves out the write-ahead logs, whose names do not end in a digit.
        oldest_first = sorted(self._path.parent.glob(f"{self._path.name}.damaged-*[0-9]"))
        for old in oldest_first[:-DAMAGED_FILES_KEPT]:
            old.unlink()
            Path(f"{old}-wal").unlink(missing_ok=True)
        return _connect_for_writing(self._path)

    def shrink(self) -> None:
        """Give unused pages back to the file system, unless there is no room for the temporary copy."""
        if _pragma(self.db, "freelist_count") >= max(MIN_FREE_PAGES, _pragma(self.db, "page_count") // 4):
            with contextlib.suppress(sqlite3.OperationalError):
                self.db.execute("VACUUM")
                self.db.execute("PRAGMA wal_checkpoint(PASSIVE)")

    def close(self) -> None:
        """Make a last attempt to write the copy, and close the connection."""
        self.write_back(is_final=True)
        self.db.close()


def _connect(name: Path | str = ":memory:", *, uri: bool = False) -> sqlite3.Connection:
    return sqlite3.connect(name, uri=uri, check_same_thread=False, isolation_level=None)


def _connect_for_writing(path: Path) -> sqlite3.Connection:
    make_database_private(path)  # it holds the key that signs links, and the subscribers' addresses
    database = _connect(path)
    try:
        database.execute("PRAGMA journal_mode = WAL")
        database.execute("PRAGMA synchronous = NORMAL")
        database.execute(SQLITE_FULL_SYNC)
        database.execute("PRAGMA secure_delete = FAST")  # some builds would overwrite each old snapshot with zeros
        database.execute(f"PRAGMA journal_size_limit = {MAX_WAL_BYTES}")
    except UNREADABLE:
        database.close()
        raise
    return database


def _connect_for_reading(path: Path) -> sqlite3.Connection:
    """Connect without needing any space: with an exclusive lock, the log's index is kept in memory.

    See https://www.sqlite.org/wal.html#noshm. Raises ``OSError`` if the file may not be read.
    """
    os.close(os.open(path, os.O_RDONLY))
    # ``immutable`` keeps SQLite from creating any file, but would also make it ignore an existing write-ahead log.
    has_log = Path(f"{path}-wal").exists()
    database = _connect(f"{path.absolute().as_uri()}?immutable={int(not has_log)}", uri=True)
    database.execute("PRAGMA locking_mode = EXCLUSIVE")
    return database


def _give_up_if_locked(status: int, _remaining: int, _total: int) -> None:
    """Abort a backup whose target is locked, which Python would otherwise retry for ever."""
    if status in (sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED):
        raise OSError("another program has locked it")


def _pragma(database: sqlite3.Connection, name: str) -> int:
    return int(database.execute(f"PRAGMA {name}").fetchone()[0])


def _code(error: Exception) -> int:
    """Return SQLite's primary result code, or 0 for any other error."""
    return int(getattr(error, "sqlite_errorcode", 0)) & 0xFF  # the higher bits only add detail

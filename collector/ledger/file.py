"""Lock the collector's data folder, and open, create or migrate the ledger's SQLite file (shell)."""

import contextlib
import sqlite3
from collections.abc import Iterator
from pathlib import Path
from typing import IO

import msgspec

from collector.ledger import schema
from collector.migrations.ledger import OLDEST_VERSION, migrate
from fivenines_core.io import data_folder
from fivenines_core.io.private_files import IN_MEMORY, is_open_to_all, make_database_private
from fivenines_core.wire.series import Series

FILE_NAME = "ledger.db"
# The tables that ``open_stand_in`` copies, in this order, each with the SQL clause that limits its rows.
_STAND_IN_ROWS = {
    **dict.fromkeys(("identity", "senders", "health_spans", "exclusions", "streams", "series", "sqlite_sequence"), ""),
    "bookmarks": "",
    "running": "WHERE series IN (SELECT id FROM main.series)",
    "feed": "ORDER BY cursor DESC LIMIT 100",
}


class LedgerError(OSError):
    """A failure to open or write the ledger; the message gives the cause and the remedy."""


class HistoryUnavailable(OSError):
    """The history's folder or bucket cannot be read or written; the message gives the cause."""


def _result_code(error: BaseException) -> int:
    """Return the primary SQLite result code of an error or of its cause, or 0."""
    code: int = getattr(error, "sqlite_errorcode", 0) or getattr(error.__cause__, "sqlite_errorcode", 0)
    return code & 0xFF


def is_damage(error: BaseException) -> bool:
    """Return whether an error means that the file's contents are damaged."""
    return _result_code(error) in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB)


def damage_error(message: str) -> sqlite3.DatabaseError:
    """Return the error for damage within a row, which SQLite itself does not notice."""
    error = sqlite3.DatabaseError(message)
    error.sqlite_errorcode = sqlite3.SQLITE_CORRUPT
    return error


def is_disk_failure(error: BaseException) -> bool:
    """Return whether an error means that the disk is full or failing."""
    return _result_code(error) in (sqlite3.SQLITE_FULL, sqlite3.SQLITE_IOERR)


def is_storage_error(error: BaseException) -> bool:
    """Return whether the disk or the file caused the error, so that the same write may succeed later."""
    program_errors = (sqlite3.IntegrityError, sqlite3.ProgrammingError, sqlite3.DataError, sqlite3.InterfaceError)
    return isinstance(error, (sqlite3.Error, OSError)) and not isinstance(error, program_errors)


def database_path(folder: Path) -> Path:
    """Return the path of the ledger's file in the collector's folder."""
    return folder / FILE_NAME


def lock(folder: Path) -> IO[str]:
    """Lock ``folder`` until the returned file is closed; raises :class:`LedgerError` if another process holds it."""
    try:
        return data_folder.lock(folder, "collector")
    except OSError as error:
        raise LedgerError(str(error)) from error


def open_for_writing(path: Path) -> sqlite3.Connection:
    """Open the write connection, creating or migrating the tables; raises :class:`LedgerError` for an unusable file."""
    # The ledger quotes the services' responses, so not everybody may read it. If the folder already keeps others out,
    # the file's permissions stay as they are: it may be shared with a group on purpose.
    if is_open_to_all(path.parent):
        make_database_private(path)
    database: sqlite3.Connection | None = None
    try:
        database = sqlite3.connect(path, isolation_level=None, check_same_thread=False)
        _prepare(database, path)
    except BaseException as error:
        if database is not None:
            database.close()
        if isinstance(error, sqlite3.OperationalError):
            raise LedgerError(
                f"{path} cannot be opened for writing ({error}): look at its permissions and at free space"
            ) from error
        if isinstance(error, sqlite3.DatabaseError):
            raise LedgerError(f"{path} is not a ledger ({error}): move it away, a new one will be made") from error
        raise
    return database


def _prepare(database: sqlite3.Connection, path: Path) -> None:
    (version,) = database.execute("PRAGMA user_version").fetchone()
    if version > schema.VERSION:
        raise LedgerError(
            f"{path} has schema {version}, but this release reads only up to {schema.VERSION}: run the newer version, or move the file away"
        )
    if 0 < version < OLDEST_VERSION:
        raise LedgerError(f"{path} has schema {version}, which no release has written: move the file away")
    if version == 0:
        database.execute("PRAGMA auto_vacuum = INCREMENTAL")  # has an effect only before the first page is written
    for pragma in schema.PRAGMAS:
        database.execute(pragma)
    if version == 0:
        script = ["BEGIN", *schema.TABLES, f"PRAGMA user_version = {schema.VERSION}", "COMMIT"]
        database.executescript(";\n".join(script))
    else:
        migrate(database, version)


def open_stand_in(path: Path, name: str) -> sqlite3.Connection:
    """Return a read-only copy in memory of what a start needs, for a ledger that a full disk keeps from being used.

    Damaged tables stay empty. ``name`` is the ledger's name according to its journal, or an empty string.
    """
    database = open_for_writing(IN_MEMORY)
    database.execute("PRAGMA locking_mode = EXCLUSIVE")  # needs no file for the WAL's index
    if path.exists() and path.stat().st_size:
        if name:
            database.execute("UPDATE identity SET name = ?", (name,))
        with _ignoring_damage():
            database.execute("ATTACH ? AS file", (str(path),))
            try:
                present = {table for (table,) in database.execute("SELECT name FROM file.sqlite_master")}
                for table in filter(present.__contains__, _STAND_IN_ROWS):
                    with _ignoring_damage():
                        rows = f"SELECT * FROM file.{table} {_STAND_IN_ROWS[table]}"  # noqa: S608
                        database.execute(f"INSERT OR REPLACE INTO main.{table} {rows}")
            finally:
                database.execute("DETACH file")
    database.execute("PRAGMA query_only = ON")
    return database


@contextlib.contextmanager
def _ignoring_damage() -> Iterator[None]:
    try:
        yield
    except sqlite3.DatabaseError as error:
        if not is_damage(error):
            raise


def read_ledger_name(database: sqlite3.Connection) -> str:
    """Return the ledger's name, which distinguishes it from other ledgers that share a history."""
    (name,) = database.execute("SELECT name FROM identity").fetchone()
    return str(name)


def read_series(database: sqlite3.Connection, *, after: int = 0) -> Iterator[tuple[int, Series]]:
    """Yield ``(id, series)`` for the stored series with an id above ``after``."""
    for row in database.execute("SELECT * FROM series WHERE id > ? ORDER BY id", (after,)):
        yield row[0], msgspec.convert(dict(zip(schema.SERIES_COLUMNS, row[1:], strict=True)), Series)

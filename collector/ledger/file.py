"""Lock the collector's data folder, and open, create or upgrade the ledger's SQLite file (shell)."""

import sqlite3
from collections.abc import Iterator
from pathlib import Path
from typing import IO

import msgspec

from collector.ledger import schema
from fivenines_core.io import data_folder
from fivenines_core.wire.series import Series

FILE_NAME = "ledger.db"


class LedgerError(OSError):
    """A failure to open the ledger; the message gives the cause and the remedy."""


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
    """Open the write connection, creating or upgrading the tables; raises :class:`LedgerError` for an unusable file."""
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
            f"{path} has schema {version}, this program knows up to {schema.VERSION}: run the newer version, or move the file away"
        )
    for pragma in schema.PRAGMAS:
        database.execute(pragma)
    if version == 0:
        script = ["BEGIN", *schema.TABLES, f"PRAGMA user_version = {schema.VERSION}", "COMMIT"]
        database.executescript(";\n".join(script))
        return
    for older in range(version, schema.VERSION):
        script = ["BEGIN", *schema.UPGRADES[older], f"PRAGMA user_version = {older + 1}", "COMMIT"]
        database.executescript(";\n".join(script))


def read_ledger_name(database: sqlite3.Connection) -> str:
    """Return the ledger's name, which distinguishes it from other ledgers that share a history."""
    (name,) = database.execute("SELECT name FROM identity").fetchone()
    return str(name)


def read_series(database: sqlite3.Connection, *, after: int = 0) -> Iterator[tuple[int, Series]]:
    """Yield ``(id, series)`` for the stored series with an id above ``after``."""
    for row in database.execute("SELECT * FROM series WHERE id > ? ORDER BY id", (after,)):
        yield row[0], msgspec.convert(dict(zip(schema.SERIES_COLUMNS, row[1:], strict=True)), Series)

"""Read and set the version of the rows in the alarm engine's database (shell). :mod:`cfa.migrations` raises it."""

import sqlite3

VERSION = 11


def version_of(database: sqlite3.Connection) -> int:
    """Return the version of a database's rows."""
    return int(database.execute("PRAGMA user_version").fetchone()[0])


def set_version(database: sqlite3.Connection, version: int) -> None:
    """Set that version. Within a transaction, it is committed or rolled back with the rows."""
    database.execute(f"PRAGMA user_version = {version:d}")

"""Bring the ledger's file up to date by numbered steps, and let readers use a file that still waits for them (shell).

The steps only add empty tables, so they take milliseconds whatever the file's size.
"""

import logging
import sqlite3

logger = logging.getLogger("collector")

OLDEST_VERSION = 5
"""The version that 0.1.0 and 0.2.0 wrote."""

STEPS: dict[int, tuple[str, ...]] = {
    # 0.3.0: entries in the feed and the journal may have ``by_part``, whose counts 0.2.0 would drop.
    6: (),
    # 0.4.0
    7: ("CREATE TABLE bookmarks (owner TEXT, name TEXT, body BLOB NOT NULL, PRIMARY KEY (owner, name)) WITHOUT ROWID",),
    # 0.5.0
    8: (
        (
            "CREATE TABLE recent_slots (id INTEGER PRIMARY KEY AUTOINCREMENT, start INTEGER NOT NULL, source TEXT NOT NULL,"
            " has_failures INTEGER NOT NULL, body BLOB NOT NULL)"
        ),
        "CREATE INDEX recent_slots_start ON recent_slots (start, source, has_failures)",
        "CREATE TABLE slots (start INTEGER, source TEXT, own BLOB NOT NULL, parts BLOB NOT NULL, PRIMARY KEY (start, source))",
    ),
}
"""The statements of each step, by the version that it leads to."""

_VERSION_WITH_SLOTS = 8
_SLOT_TABLES = {"recent_slots": "id, start, source, has_failures, body", "slots": "start, source, own, parts"}


def migrate(database: sqlite3.Connection, version: int) -> None:
    """Run the steps that a file of this ``version`` lacks, each in one transaction.

    Close the connection after an error, which undoes the failed step. The next call begins with that step.
    """
    for number, statements in STEPS.items():
        if number > version:
            script = ["BEGIN", *statements, f"PRAGMA user_version = {number}", "COMMIT"]
            database.executescript(";\n".join(script))
            logger.info("the ledger is migrated to version %d", number)


def show_as_migrated(database: sqlite3.Connection) -> None:
    """Let a read-only connection see the tables that readers need, as empty ones if the file lacks them.

    They exist only in this connection, where they hide any real ones. So a connection that stays open must repeat this
    before each query, in case a collector has migrated the file meanwhile.
    """
    (version,) = database.execute("PRAGMA user_version").fetchone()
    for table, columns in _SLOT_TABLES.items():
        if version < _VERSION_WITH_SLOTS:
            database.execute(f"CREATE TEMP TABLE IF NOT EXISTS {table} ({columns})")
        else:
            database.execute(f"DROP TABLE IF EXISTS temp.{table}")

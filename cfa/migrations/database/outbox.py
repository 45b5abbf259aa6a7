"""Complete the outbox of earlier releases (shell)."""

import sqlite3

from cfa.state.columns import column_names


def add_origin_column(database: sqlite3.Connection) -> None:
    """Add the column that release 0.1.0 lacked. Its index is made here too, because it needs the column."""
    if "origin" not in column_names(database, "outbox"):
        database.execute("ALTER TABLE outbox ADD COLUMN origin TEXT")
    database.execute("CREATE INDEX IF NOT EXISTS outbox_second_route ON outbox (incident) WHERE origin IS NOT NULL")

"""Ask SQLite for the columns of a table (shell)."""

import sqlite3


def column_names(database: sqlite3.Connection, table: str) -> list[str]:
    """Return the names of a table's columns, in their order."""
    return [name for _, name, *_ in database.execute(f"PRAGMA table_info({table})")]


def key_columns(database: sqlite3.Connection, table: str) -> list[str]:
    """Return the names of the columns in a table's primary key."""
    return [name for _, name, *_, is_in_key in database.execute(f"PRAGMA table_info({table})") if is_in_key]

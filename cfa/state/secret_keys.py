"""Keep a random key in a table of the alarm engine's database (shell)."""

import secrets
import sqlite3
from typing import Literal


def read_or_make_key(database: sqlite3.Connection, table: Literal["page_keys", "signing_keys"]) -> str:
    """Return the key in ``table``, which is made and stored at first use."""
    if row := database.execute(f"SELECT key FROM {table}").fetchone():  # noqa: S608 -- our own tables' names
        return str(row[0])
    key = secrets.token_hex(32)
    database.execute(f"INSERT INTO {table} VALUES (?)", (key,))  # noqa: S608
    return key

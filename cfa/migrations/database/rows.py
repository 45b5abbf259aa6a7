"""Rewrite the JSON bodies of a table's rows, and log the progress (shell)."""

import logging
import sqlite3
import time
from collections.abc import Callable
from typing import Any

import msgspec

from cfa.state.columns import key_columns

PROGRESS_SECONDS = 2.0

logger = logging.getLogger("cfa.migrations")


def rewrite_bodies(database: sqlite3.Connection, table: str, upgrade: Callable[[dict[str, Any]], None]) -> None:
    """Let ``upgrade`` change each decoded body in place. Only changed rows are written, and so sent to a standby."""
    (key,) = key_columns(database, table)
    keys = database.execute(f"SELECT {key} FROM {table}").fetchall()  # noqa: S608 -- our own tables
    select = f"SELECT CAST(body AS BLOB) FROM {table} WHERE {key} = ?"  # noqa: S608
    update = f"UPDATE {table} SET body = ? WHERE {key} = ?"  # noqa: S608
    logged_at = time.monotonic()
    for done, (row_key,) in enumerate(keys):
        (body,) = database.execute(select, (row_key,)).fetchone()
        stored = msgspec.json.decode(body)
        upgrade(stored)
        upgraded = msgspec.json.encode(stored)
        if upgraded != body:
            database.execute(update, (upgraded, row_key))
        if time.monotonic() - logged_at >= PROGRESS_SECONDS:
            logger.warning("migrating the alarm engine's %s: %d of %d rows", table, done, len(keys))
            logged_at = time.monotonic()

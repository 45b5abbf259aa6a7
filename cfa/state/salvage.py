"""Recognise a damaged state database, and copy its readable rows into a new one (shell)."""

import contextlib
import sqlite3
import time
from collections.abc import Iterator
from typing import Any

import msgspec

from cfa.incidents.actions import OperatorAction
from cfa.incidents.incident import Incident
from cfa.incidents.notification import Notification
from cfa.state.columns import column_names, key_columns
from cfa.uptime.record import FailingTime, RecordedOutage

UNREADABLE = (sqlite3.DatabaseError, msgspec.DecodeError, UnicodeDecodeError)
REPAIRED_AT = "repaired_at"
"""The key in ``meta`` of the time at which the database last may have lost rows."""
_BODY_TYPES: dict[str, type] = {
    "incidents": Incident,
    "outbox": Notification,
    "actions": OperatorAction,
    "outages": RecordedOutage,
    "failing_times": FailingTime,
}


def is_intact(database: sqlite3.Connection, *, with_bodies: bool = False) -> bool:
    """Check the database's structure and, on request, the JSON in its rows, for which SQLite has no checksum."""
    try:
        if with_bodies:
            for table, body_type in _BODY_TYPES.items():
                for (body,) in database.execute(f"SELECT CAST(body AS BLOB) FROM {table}"):  # noqa: S608 -- constants
                    msgspec.json.decode(body, type=body_type)
        return database.execute("PRAGMA quick_check(1)").fetchall() == [("ok",)]
    except UNREADABLE:
        return False


def copy_readable_rows(source: sqlite3.Connection, target: sqlite3.Connection) -> None:
    """Fill the empty tables of ``target`` with all rows that can still be read from ``source``."""
    tables = target.execute("SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'")
    for (table,) in tables.fetchall():
        columns = column_names(target, table)
        key = key_columns(target, table)[0]
        insert = f"INSERT OR IGNORE INTO {table} VALUES ({', '.join('?' * len(columns))})"  # noqa: S608 -- our own tables
        for row in readable_rows(source, table, columns, key):
            with contextlib.suppress(*UNREADABLE, TypeError):
                if table in _BODY_TYPES:
                    msgspec.json.decode(row[columns.index("body")], type=_BODY_TYPES[table])
                target.execute(insert, row)
    # A notification whose row was lost may be on its way right now. If its number were used again, another one would
    # be marked as sent. So the numbers continue from the time in microseconds, which is above all earlier ones.
    target.execute("DELETE FROM sqlite_sequence WHERE name = 'outbox'")
    target.execute("INSERT INTO sqlite_sequence VALUES ('outbox', ?)", (time.time_ns() // 1_000,))
    target.execute("INSERT OR REPLACE INTO meta VALUES (?, ?)", (REPAIRED_AT, time.time()))


def readable_rows(source: sqlite3.Connection, table: str, columns: list[str], key: str) -> Iterator[tuple[Any, ...]]:
    """Yield a table's rows key by key. A scan ends at a damaged page, so keys come from both ends and each index."""
    select = f"SELECT {', '.join(columns)} FROM {table}"  # noqa: S608 -- our own tables
    select_keys = f"SELECT {key} FROM {table}"  # noqa: S608 -- our own tables
    keys = {row[0] for order in ("ASC", "DESC") for row in _scan(source, f"{select_keys} ORDER BY 1 {order}")}
    for _, index, *_ in list(_scan(source, f"PRAGMA index_list({table})")):
        # An indexed expression has None in place of a column's name.
        indexed_columns = [name for _, _, name in _scan(source, f"PRAGMA index_info({index})")]
        order = f"ORDER BY {indexed_columns[0]}" if indexed_columns and indexed_columns[0] else ""
        keys |= {row[0] for row in _scan(source, f"{select_keys} INDEXED BY {index} {order}")}
    # A scan reads one row ahead, and so loses the last row before the damage. Trying each key's neighbours finds it.
    # A damaged key may be so large that its neighbour would not fit into SQLite's 64 bits.
    numbers = [each for each in keys if isinstance(each, int) and abs(each) < 2**62]
    keys |= {number + step for number in numbers for step in (-1, 1)}
    for each in keys:
        yield from _scan(source, f"{select} WHERE {key} = ?", each)


def _scan(source: sqlite3.Connection, query: str, *values: object) -> Iterator[tuple[Any, ...]]:
    with contextlib.suppress(*UNREADABLE):
        yield from source.execute(query, values)

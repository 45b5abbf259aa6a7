"""Store the services' recorded outages and failing times in the alarm engine's database (shell)."""

import sqlite3
from collections.abc import Iterable

import msgspec

from cfa.uptime.record import FailingTime, RecordedOutage

# Only a migration fills ``traffic_outages``, and only :mod:`cfa.migrations.readers.traffic_outages` decodes it.
SCHEMA = """
CREATE TABLE IF NOT EXISTS outages (id TEXT PRIMARY KEY, ended_at REAL NOT NULL, body BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS traffic_outages (
    id TEXT PRIMARY KEY, service TEXT NOT NULL, ended_at REAL NOT NULL, body BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS failing_times (id TEXT PRIMARY KEY, ended_at REAL NOT NULL, body BLOB NOT NULL) WITHOUT ROWID;
"""
_DECODE = msgspec.json.Decoder(RecordedOutage).decode


def save_outages(database: sqlite3.Connection, outages: Iterable[RecordedOutage]) -> None:
    """Add or replace outages."""
    rows = [(outage.id, outage.ended_at, msgspec.json.encode(outage)) for outage in outages]
    database.executemany("INSERT OR REPLACE INTO outages VALUES (?, ?, ?)", rows)


def read_outages(database: sqlite3.Connection, since: float) -> list[RecordedOutage]:
    """Return the outages that ended after ``since``."""
    return [_DECODE(body) for (body,) in database.execute("SELECT body FROM outages WHERE ended_at > ?", (since,))]


def read_traffic_outages(database: sqlite3.Connection, since: float) -> list[tuple[str, bytes]]:
    """Return the service and the body of each outage of traffic that ended after ``since``."""
    query = "SELECT service, CAST(body AS BLOB) FROM traffic_outages WHERE ended_at > ?"
    return database.execute(query, (since,)).fetchall()


def save_failing_times(database: sqlite3.Connection, times: Iterable[FailingTime]) -> None:
    """Add or replace failing times."""
    rows = [(time.id, time.ended_at, msgspec.json.encode(time)) for time in times]
    database.executemany("INSERT OR REPLACE INTO failing_times VALUES (?, ?, ?)", rows)


def read_failing_times(database: sqlite3.Connection, since: float) -> list[FailingTime]:
    """Return the failing times that ended after ``since``."""
    rows = database.execute("SELECT body FROM failing_times WHERE ended_at > ?", (since,))
    return [msgspec.json.decode(body, type=FailingTime) for (body,) in rows]

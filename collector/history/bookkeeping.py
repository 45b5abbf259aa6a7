"""Track in the ledger's SQLite file which intervals have been exported to the Parquet history (shell).

The ``exports`` table lists the versions that have been exported, and the ``manifests`` table the history's manifests.
"""

import sqlite3
from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from collector.history.layout import hour_of
from collector.history.manifest import Manifest
from collector.history.writing import ChainPosition, SealedTable
from collector.ledger import columns
from collector.ledger.file import read_ledger_name
from collector.ledger.slot_tables import SlotReader
from fivenines_core.model.time_units import HOUR_SECONDS

_SELECT_UNEXPORTED = (
    "SELECT start, version, sealed_at FROM sealed"
    " WHERE NOT EXISTS (SELECT 1 FROM exports WHERE exports.start = sealed.start AND exports.version = sealed.version)"
)
_DELETE_EXPORTED = (
    "DELETE FROM sealed WHERE rowid IN (SELECT sealed.rowid FROM sealed JOIN exports USING (start, version)"
    " WHERE sealed.start < ?1 AND sealed.start NOT IN (SELECT start FROM reopened)"
    " AND NOT EXISTS (SELECT 1 FROM running WHERE running.start = sealed.start) ORDER BY sealed.start LIMIT ?2)"
)


def next_chain_position(database: sqlite3.Connection) -> ChainPosition:
    """Return the position of the ledger's next manifest in its chain."""
    last = database.execute("SELECT serial, digest FROM manifests ORDER BY serial DESC LIMIT 1").fetchone()
    serial, digest = last or (0, "")
    return ChainPosition(read_ledger_name(database), serial + 1, digest)


def find_hour_to_export(
    database: sqlite3.Connection, at: float, *, seal_after: float, gather: float, oldest: float
) -> int | None:
    """Return the first hour after ``oldest`` that is over and sealed, and has versions not yet in the history.

    Late versions wait until the newest is ``gather`` seconds old, so that late data does not produce many files.
    """
    open_hours = {hour_of(start) for start in _find_open_starts(database)}
    last_sealed_at: dict[int, float] = {}
    for start, _, sealed_at in database.execute(
        f"{_SELECT_UNEXPORTED} AND start >= ?", (hour_of(int(oldest)) + HOUR_SECONDS,)
    ):
        hour = hour_of(start)
        last_sealed_at[hour] = max(last_sealed_at.get(hour, 0.0), sealed_at)
    for hour, newest in sorted(last_sealed_at.items()):
        is_over = hour + HOUR_SECONDS + seal_after <= at
        exported = database.execute(
            "SELECT 1 FROM exports WHERE start BETWEEN ? AND ?", (hour, hour + HOUR_SECONDS - 1)
        )
        is_late = exported.fetchone() is not None
        is_ready = newest + gather <= at if is_late else hour not in open_hours
        if is_over and is_ready:
            return hour
    return None


def _find_open_starts(database: sqlite3.Connection) -> Iterator[int]:
    """Yield the starts of the intervals that have counts but have never been sealed."""
    after = -1
    while True:
        (start,) = database.execute("SELECT min(start) FROM running WHERE start > ?", (after,)).fetchone()
        if start is None:
            break
        if database.execute("SELECT 1 FROM sealed WHERE start = ?", (start,)).fetchone() is None:
            yield start
        after = start


def read_unexported(database: sqlite3.Connection, hour: int, kept_share: float) -> list[SealedTable]:
    """Return the versions of an hour's intervals that are not in the history; raises ValueError if one is damaged."""
    query = (
        "SELECT start, version, sealed_at, cause, body FROM sealed WHERE start BETWEEN ? AND ? AND NOT EXISTS"
        " (SELECT 1 FROM exports WHERE exports.start = sealed.start AND exports.version = sealed.version) ORDER BY start, version"
    )
    rows = database.execute(query, (hour, hour + HOUR_SECONDS - 1)).fetchall()
    newest = {start: version for start, version, *_ in rows}
    slots_of_hour = SlotReader(kept_share).totals(database, hour, hour + HOUR_SECONDS)
    sealed = []
    for start, version, sealed_at, stored_cause, body in rows:
        cause = stored_cause or ("first" if version == 1 else "late")
        # The ledger does not version slots, so they all go with the interval's newest version.
        slots = slots_of_hour.take((slots_of_hour.start == start) & (version == newest[start]))
        slots = replace(slots, version=np.full_like(slots.start, version))
        sealed.append(SealedTable(start, version, sealed_at, cause, columns.unpack_table(body), slots))
    return sealed


def record_manifest(database: sqlite3.Connection, path: str, manifest: Manifest) -> None:
    """Record a written manifest and the versions that it covers; call this within a transaction."""
    database.execute("INSERT OR IGNORE INTO manifests VALUES (?, ?, ?, NULL)", (manifest.serial, path, manifest.digest))
    if manifest.seconds == HOUR_SECONDS:
        rows = [(sealed.start, sealed.version, path) for sealed in manifest.versions]
        database.executemany("INSERT OR IGNORE INTO exports VALUES (?, ?, ?)", rows)


def read_manifest_digests(database: sqlite3.Connection) -> dict[str, str]:
    """Return the digest of each recorded manifest, by path."""
    return dict(database.execute("SELECT name, digest FROM manifests").fetchall())


def delete_exported(database: sqlite3.Connection, before: float, limit: int) -> int:
    """Delete up to ``limit`` sealed rows that are also in the history; return how many.

    Call it within a transaction.
    """
    return database.execute(_DELETE_EXPORTED, (before, limit)).rowcount


def read_kept_manifests(database: sqlite3.Connection) -> list[str]:
    """Return the paths of the manifests for which no removal is recorded."""
    return [path for (path,) in database.execute("SELECT name FROM manifests WHERE removed_at IS NULL")]


def record_removal(database: sqlite3.Connection, path: str, at: float) -> None:
    """Record that retention deleted a manifest's files; call this within a transaction."""
    database.execute("UPDATE manifests SET removed_at = ? WHERE name = ?", (at, path))
    database.execute("DELETE FROM exports WHERE manifest = ?", (path,))

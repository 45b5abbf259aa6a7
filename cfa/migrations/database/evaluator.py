"""Convert the evaluator's stored state: its snapshots, and the rows of its jobs (shell)."""

import contextlib
import sqlite3
import zlib
from dataclasses import replace

import msgspec

from cfa.config import CfaConfig
from cfa.incidents.incident import Incident
from cfa.migrations.snapshots.conversion import upgrade_snapshot
from cfa.migrations.snapshots.sections import upgrade_job


def upgrade_snapshots(database: sqlite3.Connection, config: CfaConfig) -> None:
    """Convert each snapshot. A damaged one stays as it is, and the engine then falls back on the one before."""
    for number, packed in database.execute("SELECT number, judgement FROM snapshots ORDER BY number DESC").fetchall():
        with contextlib.suppress(ValueError, zlib.error):
            snapshot, moved_incidents = upgrade_snapshot(zlib.decompress(packed), config)
            packed_again = zlib.compress(snapshot, level=1)
            database.execute("UPDATE snapshots SET judgement = ? WHERE number = ?", (packed_again, number))
            for moved in moved_incidents:
                _add_entries(database, moved)


def _add_entries(database: sqlite3.Connection, moved: Incident) -> None:
    """Give an open incident's row the entries of its services. The row keeps the rest, since it may be newer."""
    for (body,) in database.execute(
        "SELECT body FROM incidents WHERE id = ? AND closed_at IS NULL", (moved.id,)
    ).fetchall():
        stored = msgspec.json.decode(body, type=Incident)
        if not stored.affected:
            stored = replace(stored, source=moved.source, services=moved.services, affected=moved.affected, alerts=())
            database.execute("UPDATE incidents SET body = ? WHERE id = ?", (msgspec.json.encode(stored), moved.id))


def upgrade_jobs(database: sqlite3.Connection) -> None:
    """Convert each job's row. The engine ignores a damaged one, and uses the snapshot's copy."""
    for service, body in database.execute("SELECT service, body FROM jobs").fetchall():
        with contextlib.suppress(msgspec.DecodeError):
            job = upgrade_job(msgspec.json.decode(body))
            database.execute("UPDATE jobs SET body = ? WHERE service = ?", (msgspec.json.encode(job), service))

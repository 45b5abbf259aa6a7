"""Store each job's state as of its latest ping in the alarm engine's database (shell)."""

import contextlib
import sqlite3
from collections.abc import Collection, Mapping

import msgspec

from cfa.detectors.jobs.state import JobState, read_job_state

SCHEMA = "CREATE TABLE IF NOT EXISTS jobs (service TEXT PRIMARY KEY, body BLOB NOT NULL) WITHOUT ROWID;"


class JobRows:
    """Mixin of :class:`cfa.state.database.StateStore` for jobs. Call it on the store's thread."""

    _db: sqlite3.Connection

    def _save_jobs(self, jobs: Mapping[str, JobState]) -> None:
        rows = [(service, msgspec.json.encode(state)) for service, state in jobs.items()]
        self._db.executemany("INSERT OR REPLACE INTO jobs VALUES (?, ?)", rows)

    def job_states(self, services: Collection[str]) -> dict[str, JobState]:
        """Return the stored states of these jobs, and delete all others: a job that is added again starts as new."""
        states = {}
        for service, body in self._db.execute("SELECT service, body FROM jobs").fetchall():
            with contextlib.suppress(msgspec.DecodeError, sqlite3.OperationalError):  # damaged, or a full disk
                if service in services:
                    states[service] = read_job_state(msgspec.json.decode(body))
                else:
                    self._db.execute("DELETE FROM jobs WHERE service = ?", (service,))
        return states

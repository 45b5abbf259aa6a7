"""Store the state of jobs, fire drills, reports and the counter pipeline in the alarm engine's database (shell).

* ``jobs`` holds each job's state as of its latest ping.
* A fire drill is an ordinary incident with ordinary notifications; only its id prefix sets it apart.
* ``meta`` holds the last edition of each report that each receiver was sent.
* The counter pipeline (:mod:`cfa.dynamodb.bulk`) works in ticks, which are identified by their time. A replay can read the
  counters again, but not two other inputs: the tick at which each operator action was applied (``tables_placed``), and
  the other incidents that could explain a table's failures at each tick (``tables_causes``).
"""

import contextlib
import sqlite3
from collections.abc import Collection, Mapping

import msgspec

from cfa.detectors.jobs.state import JobState
from cfa.incidents.counter_inputs import PossibleCause, TableInputs
from cfa.incidents.incident import Incident
from cfa.incidents.notification import DrillDelivery
from fivenines_core.wire.incident_id import FIRE_DRILL_ID_RANGE

SCHEMA = """
CREATE TABLE IF NOT EXISTS tables_placed (number INTEGER PRIMARY KEY, at REAL NOT NULL);
CREATE TABLE IF NOT EXISTS tables_causes (at REAL PRIMARY KEY, body BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS jobs (service TEXT PRIMARY KEY, body BLOB NOT NULL) WITHOUT ROWID;
"""
REPORT_PREFIX = "report:"


class FeatureRows:
    """Mixin of :class:`cfa.state.database.EngineDatabase`. Call it on the database's thread."""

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
                    states[service] = msgspec.json.decode(body, type=JobState)
                else:
                    self._db.execute("DELETE FROM jobs WHERE service = ?", (service,))
        return states

    def fire_drills(self, limit: int = 1) -> list[tuple[Incident, list[DrillDelivery]]]:
        """Return the latest drills, newest first, each with the delivery status of its page at every destination."""
        bodies = self._db.execute(
            "SELECT body FROM incidents WHERE id >= ? AND id < ? ORDER BY id DESC LIMIT ?",
            (*FIRE_DRILL_ID_RANGE, limit),
        )
        drills = [msgspec.json.decode(body, type=Incident) for (body,) in bodies]
        return [(drill, self._drill_deliveries(drill)) for drill in drills]

    def _drill_deliveries(self, drill: Incident) -> list[DrillDelivery]:
        rows = self._db.execute(
            "SELECT destination, delivered_at, last_error FROM outbox WHERE incident = ? AND notify = 'trigger' ORDER BY number",
            (drill.id,),
        )
        return [DrillDelivery(destination=name, delivered_at=at, error=error) for name, at, error in rows]

    def abandon_test_pages(self, now: float) -> None:
        """Abandon the undelivered pages of finished drills, so that they wake nobody later."""
        self._db.execute(
            "UPDATE outbox SET abandoned_at = ? WHERE delivered_at IS NULL AND abandoned_at IS NULL AND notify = 'trigger' "
            "AND incident IN (SELECT id FROM incidents WHERE id >= ? AND id < ? AND closed_at IS NOT NULL)",
            (now, *FIRE_DRILL_ID_RANGE),
        )

    def reports_sent(self) -> dict[str, int]:
        """Return the number of the last reported period, by :func:`cfa.reports.publishing.mark_keys.mark_key`."""
        return report_marks(dict(self._db.execute("SELECT key, value FROM meta")))

    def set_report_marks(self, marks: dict[str, int]) -> None:
        """Replace the result of :meth:`reports_sent`. Old keys are deleted last, as new ones are derived from them."""
        known = self.reports_sent()
        for key, period in marks.items() - known.items():
            self.mark_reported([key], period)
        self._db.executemany(
            "DELETE FROM meta WHERE key = ?", [(REPORT_PREFIX + key,) for key in known if key not in marks]
        )

    def mark_reported(self, keys: list[str], period: int) -> None:
        """Record that these receivers need no more editions up to and including ``period``."""
        self._db.executemany(
            "INSERT OR REPLACE INTO meta VALUES (?, ?)", [(REPORT_PREFIX + key, period) for key in keys]
        )

    def _save_table_inputs(self, inputs: TableInputs) -> None:
        if inputs.reached:  # unlike the cursor, this may fall, because the clock may have been set back
            self._db.execute("INSERT OR REPLACE INTO meta VALUES ('tables_at', ?)", (inputs.reached,))
        self._db.executemany("INSERT OR IGNORE INTO tables_placed VALUES (?, ?)", inputs.placed)
        rows = [(at, msgspec.json.encode(causes)) for at, causes in inputs.causes]
        self._db.executemany("INSERT OR IGNORE INTO tables_causes VALUES (?, ?)", rows)

    def table_inputs(self, number: int, at: float) -> TableInputs:
        """Return the inputs needed to replay from a checkpoint taken at tick ``at``, after action ``number``."""
        action_ticks = self._db.execute(
            "SELECT number, at FROM tables_placed WHERE number > ? ORDER BY number", (number,)
        )
        # The causes begin with the last row at or before ``at``, which was still in force at the checkpoint.
        causes = self._db.execute(
            "SELECT at, body FROM tables_causes WHERE at >= (SELECT COALESCE(MAX(at), 0) FROM tables_causes WHERE at <= ?) "
            "ORDER BY at",
            (at,),
        )
        last_tick_row = self._db.execute("SELECT value FROM meta WHERE key = 'tables_at'").fetchone()
        return TableInputs(
            placed=tuple((action_number, tick) for action_number, tick in action_ticks),
            causes=tuple((tick, msgspec.json.decode(body, type=tuple[PossibleCause, ...])) for tick, body in causes),
            reached=0.0 if last_tick_row is None else float(last_tick_row[0]),
        )


def report_marks(meta: Mapping[str, float]) -> dict[str, int]:
    """Return the marks of the scheduled reports among the rows of ``meta``."""
    return {key.removeprefix(REPORT_PREFIX): int(mark) for key, mark in meta.items() if key.startswith(REPORT_PREFIX)}

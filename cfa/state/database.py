"""The alarm engine's durable state in one SQLite file: feed cursor, incidents, outbox and snapshots (shell).

The cursor is the engine's position in the feed. The outbox holds the notifications to send.

All effects of one batch of feed entries are written in one transaction. The file uses WAL with ``synchronous=NORMAL``:
kill -9 loses nothing. A power cut may lose the newest transactions, and the feed is then read again from the older
cursor. A job's ping cannot be read again, so its transaction is synced to the disk. While the disk is full or the file
is damaged, :mod:`cfa.state.file` provides a copy in memory.
"""

import asyncio
import contextlib
import sqlite3
import zlib
from collections.abc import Callable, Collection, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from threading import RLock
from typing import Any, NamedTuple, Self

import msgspec

from cfa.detectors.jobs.state import JobState
from cfa.feeds.port import FeedRun
from cfa.incidents.actions import RecordedAction
from cfa.incidents.counter_inputs import TableInputs
from cfa.incidents.incident import Incident
from cfa.incidents.notification import Notification, PendingNotification
from cfa.state.action_rows import SCHEMA as _ACTIONS
from cfa.state.action_rows import ActionRows
from cfa.state.customer_rows import SCHEMA as _CUSTOMERS
from cfa.state.customer_rows import CustomerRows
from cfa.state.deployment_rows import SCHEMA as _DEPLOYMENTS
from cfa.state.deployment_rows import read_deployments, save_deployments
from cfa.state.feature_rows import SCHEMA as _FEATURES
from cfa.state.feature_rows import FeatureRows
from cfa.state.file import NotStoredError, StateFile
from cfa.state.outage_rows import SCHEMA as _OUTAGES
from cfa.state.outage_rows import (
    read_failing_times,
    read_outages,
    read_traffic_outages,
    save_failing_times,
    save_outages,
)
from cfa.state.outbox_rows import OutboxRows, decode_notification
from cfa.state.people_rows import SCHEMA as _PEOPLE
from cfa.state.people_rows import PeopleRows
from cfa.state.replica_rows import ReplicaRows
from cfa.state.salvage import UNREADABLE
from cfa.state.subscription_rows import SCHEMA as _SUBSCRIPTIONS
from cfa.state.subscription_rows import SubscriptionRows
from cfa.state.transaction import transaction
from cfa.uptime.record import RETENTION_SECONDS, FailingTime, RecordedOutage
from fivenines_core.wire.deployment import Deployment
from fivenines_core.wire.incident_id import FIRE_DRILL_ID_RANGE

__all__ = ["Commit", "EngineDatabase", "PendingNotification", "Snapshot"]

ALL = -1
"""The ``LIMIT`` value that selects every row (https://www.sqlite.org/lang_select.html#the_limit_clause)."""
SNAPSHOTS_KEPT = 3

# outbox.notify        the kind of notification: trigger, update, resolve or ticket
# outbox.n             its number among the destination's notifications of that kind about the incident, from 1
# outbox.origin        NULL if a routing rule chose the destination. Otherwise it is a *second route*, which was brought
#                      in by an escalation or as a fallback (``Notification.origin``).
# snapshots.judgement  the serialised evaluator, compressed
# snapshots.answered   the cells that have responded to a probe
# merged               the order in which the feeds of several collectors were merged, so that a replay can repeat it
_SCHEMA = """
CREATE TABLE IF NOT EXISTS meta (key TEXT PRIMARY KEY, value REAL NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS incidents (
    id TEXT PRIMARY KEY, opened_at REAL NOT NULL, closed_at REAL, severity TEXT NOT NULL, changed_at REAL NOT NULL,
    body BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS outbox (
    number INTEGER PRIMARY KEY AUTOINCREMENT, incident TEXT NOT NULL, notify TEXT NOT NULL, n INTEGER NOT NULL,
    destination TEXT NOT NULL, at REAL NOT NULL, created_at REAL NOT NULL, body BLOB NOT NULL,
    attempts INTEGER NOT NULL DEFAULT 0, next_at REAL NOT NULL DEFAULT 0, delivered_at REAL, abandoned_at REAL,
    last_error TEXT, origin TEXT, UNIQUE (incident, notify, n, destination));
CREATE INDEX IF NOT EXISTS outbox_pending ON outbox (destination, number)
    WHERE delivered_at IS NULL AND abandoned_at IS NULL;
CREATE TABLE IF NOT EXISTS snapshots (
    number INTEGER PRIMARY KEY AUTOINCREMENT, cursor INTEGER NOT NULL, received_at REAL NOT NULL,
    judgement BLOB NOT NULL, notices BLOB NOT NULL, answered BLOB NOT NULL);
CREATE INDEX IF NOT EXISTS incidents_open ON incidents (id) WHERE closed_at IS NULL;
CREATE TABLE IF NOT EXISTS merged (number INTEGER PRIMARY KEY, feed TEXT NOT NULL, cursor INTEGER NOT NULL);
CREATE INDEX IF NOT EXISTS incidents_over ON incidents (COALESCE(closed_at, 9e18));
"""


class _PolledResult(NamedTuple):
    """The result of a query, which holds for the same ``arguments`` while the database has the same ``revision``."""

    arguments: tuple[float, ...]
    revision: tuple[sqlite3.Connection, int]
    result: Any


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The engine's complete state after the entry at ``cursor``, which was received at ``received_at``.

    ``judgement`` is the serialised evaluator. ``answered`` lists the combinations of zone, check, operation and
    connection type that have responded to a probe.
    """

    cursor: int
    received_at: float
    judgement: bytes
    answered: bytes


@dataclass(frozen=True, slots=True, kw_only=True)
class Commit:
    """The changes from one batch of feed entries or one timer tick, applied atomically.

    ``incidents`` pairs each changed incident with the time of the change. With several collectors, ``runs`` records the
    order in which their entries were merged, and the stored order after position ``forget_runs_after`` is discarded
    first. ``tables`` holds the inputs that the pipeline for per-table request counters needs for a replay.
    ``jobs`` holds the state of each job that has pinged. ``has_seen_restore`` is true once the snapshot includes a
    restore (:meth:`EngineDatabase.mark_restored`).
    """

    cursor: int = 0
    received_at: float = 0.0
    incidents: tuple[tuple[float, Incident], ...] = ()
    notifications: tuple[Notification, ...] = ()
    snapshot: Snapshot | None = None
    runs: tuple[FeedRun, ...] = ()
    forget_runs_after: int | None = None
    actions: tuple[RecordedAction, ...] = ()
    tables: TableInputs = field(default_factory=TableInputs)
    jobs: Mapping[str, JobState] = field(default_factory=dict)
    outages: tuple[RecordedOutage, ...] = ()
    failing_times: tuple[FailingTime, ...] = ()
    deployments: tuple[Deployment, ...] = ()
    has_seen_restore: bool = False


class EngineDatabase(OutboxRows, ActionRows, FeatureRows, PeopleRows, SubscriptionRows, CustomerRows, ReplicaRows):
    """The database, accessed on its own thread so that a slow disk delays neither the API nor a delivery.

    Its methods block; call them as ``await database.run(database.apply, …)``. The connection is in autocommit
    mode: outside an explicit ``BEGIN``, each statement is committed by itself.
    """

    def __init__(self, path: Path) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        self._thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="cfa-state")
        self._submitting = RLock()  # reentrant, because a simulation runs each call on the loop's own thread
        self._file = StateFile(path, create_schema)
        self._db = self._file.db
        self._polled: dict[Callable[..., Any], _PolledResult] = {}

    @property
    def is_in_memory(self) -> bool:
        """True while the file cannot be written, and a copy in memory stands in for it."""
        return self._file.is_in_memory

    @property
    def problem(self) -> str:
        """The reason why the database is only in memory, or "" if it is on disk."""
        return self._file.problem if self.is_in_memory else ""

    @property
    def repairs(self) -> int:
        """The number of times that the database was damaged, and may have lost rows."""
        return self._file.repairs

    async def run[**P, T](self, work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Run one of this database's methods on its thread. If the file fails, it runs again on the copy in memory.

        Callers go on in the order of their calls, so nobody acts on a query that is older than a finished write.
        """

        def when_submitted() -> T:
            # If a call finished while it was still being submitted, asyncio would return its result at once, ahead of
            # the earlier results that wait in the loop's queue.
            with self._submitting:
                pass
            return self._call(partial(work, *args, **kwargs))

        with self._submitting:
            result = asyncio.get_running_loop().run_in_executor(self._thread, when_submitted)
        return await result

    async def run_on_disk[**P, T](self, work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Like :meth:`run`, for one transaction that must outlast a restart.

        It never runs on the copy in memory, but raises :class:`NotStoredError` and has then changed nothing.
        """

        def on_disk() -> T:
            # If this very write finds the disk full, it is rolled back, and its second attempt ends here.
            if self.is_in_memory:
                raise NotStoredError(self.problem)
            return work(*args, **kwargs)

        return await self.run(on_disk)

    async def poll[T](self, query: Callable[..., T], *args: float) -> T:
        """Like :meth:`run`, for a query that is repeated all the time. The caller must not modify the result.

        While nothing has been written, the previous result is returned without waking the thread.
        """
        result: T
        last = self._polled.get(query)
        with contextlib.suppress(sqlite3.ProgrammingError):  # the thread has just replaced the connection
            # The copy in memory is always queried, because only a call on the thread tries to write it to the disk.
            if last and last.arguments == args and last.revision == self._revision() and not self.is_in_memory:
                result = last.result
                return result
        result, revision = await self.run(lambda: (query(*args), self._revision()))
        self._polled[query] = _PolledResult(args, revision, result)
        return result

    def _revision(self) -> tuple[sqlite3.Connection, int]:
        """Return a value that changes with every write, and whenever the connection is replaced."""
        return self._db, self._db.total_changes

    def _call[T](self, work: Callable[[], T], retries: int = 2) -> T:
        """Do some work, and repeat it on a working database if the storage fails."""
        self._file.write_back()
        self._db = self._file.db  # writing back, like recovering, may replace the connection
        repairs_before = self.repairs
        try:
            return work()
        except UNREADABLE as error:
            if not retries or not self._file.recover(error):
                raise
        self._db = self._file.db
        if self.repairs > repairs_before:
            self._resume_tracking()  # of changes, for the standby
        return self._call(work, retries - 1)

    def close(self) -> None:
        """Wait for pending calls, then close the file."""
        self._thread.shutdown(wait=True)
        self._file.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def migrate(self, steps: Callable[[sqlite3.Connection], None]) -> None:
        """Give the connection to the ``steps`` that bring the rows to today's version."""
        steps(self._db)

    def apply(self, commit: Commit, now: float) -> int:
        """Write a commit and return the number of new notifications."""
        if not commit.jobs:
            return self._apply(commit, now)
        self._db.execute("PRAGMA synchronous = FULL")
        try:
            return self._apply(commit, now)
        finally:
            self._db.execute("PRAGMA synchronous = NORMAL")

    def _apply(self, commit: Commit, now: float) -> int:
        with transaction(self._db):
            self._db.executemany(
                "INSERT INTO meta VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET value = MAX(value, excluded.value)",
                [("cursor", commit.cursor), ("received_at", commit.received_at)],
            )
            for changed_at, incident in commit.incidents:
                self._save_incident(changed_at, incident)
            new = sum(self._save_notification(notification, now) for notification in commit.notifications)
            self._save_merge_order(commit)
            self._save_actions(commit.actions)
            self._save_table_inputs(commit.tables)
            self._save_jobs(commit.jobs)
            save_outages(self._db, commit.outages)
            save_failing_times(self._db, commit.failing_times)
            save_deployments(self._db, commit.deployments)
            if commit.has_seen_restore:
                self._db.execute("DELETE FROM meta WHERE key = 'restore_unseen'")
            if commit.snapshot is not None:
                self._save_snapshot(commit.snapshot)
        return new

    def _save_merge_order(self, commit: Commit) -> None:
        """Save the merge order of several feeds (:mod:`cfa.feeds.merging`), and drop rows that no snapshot needs."""
        if commit.forget_runs_after is not None:
            self._db.execute("DELETE FROM merged WHERE number > ?", (commit.forget_runs_after,))
        rows = [(run.index, run.feed, run.cursor) for run in commit.runs]
        self._db.executemany("INSERT OR REPLACE INTO merged VALUES (?, ?, ?)", rows)
        if commit.snapshot is not None:
            # Of the rows before the oldest snapshot, only each feed's last is kept. It gives that feed's position.
            self._db.execute(
                "DELETE FROM merged WHERE number < (SELECT MIN(cursor) FROM snapshots) AND number NOT IN (SELECT MAX(number) "
                "FROM merged WHERE number <= (SELECT MIN(cursor) FROM snapshots) GROUP BY feed)"
            )

    def merge_order(self) -> list[FeedRun]:
        """Return the merge order of the feeds since the oldest snapshot, and each feed's position at that time."""
        return [FeedRun(*row) for row in self._db.execute("SELECT number, feed, cursor FROM merged ORDER BY number")]

    def _save_incident(self, changed_at: float, incident: Incident) -> None:
        row = (incident.id, incident.opened_at, incident.closed_at, incident.severity, changed_at)
        self._db.execute(
            "INSERT INTO incidents VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (id) DO UPDATE SET opened_at = excluded.opened_at, "
            "closed_at = excluded.closed_at, severity = excluded.severity, changed_at = excluded.changed_at, body = excluded.body",
            (*row, msgspec.json.encode(incident)),
        )

    def _save_snapshot(self, snapshot: Snapshot) -> None:
        # The column ``notices`` is not used, but must not be NULL. It gets an empty blob.
        self._db.execute(
            "INSERT INTO snapshots (cursor, received_at, judgement, notices, answered) VALUES (?, ?, ?, x'', ?)",
            (
                snapshot.cursor,
                snapshot.received_at,
                zlib.compress(snapshot.judgement, level=1),  # the windows are repetitive and shrink to a tenth
                snapshot.answered,
            ),
        )
        self._db.execute(
            "DELETE FROM snapshots WHERE number <= (SELECT MAX(number) FROM snapshots) - ?", (SNAPSHOTS_KEPT,)
        )

    def committed_cursor(self) -> int:
        """Return the cursor of the newest entry whose effects are stored, or 0 before the first."""
        return int(self.meta("cursor"))

    def meta(self, key: str) -> float:
        """Return a value of the ``meta`` table, or 0 if it has none."""
        row = self._db.execute("SELECT value FROM meta WHERE key = ?", (key,)).fetchone()
        return 0.0 if row is None else float(row[0])

    def set_meta(self, key: str, value: float) -> None:
        """Store a value in the ``meta`` table."""
        self._db.execute("INSERT OR REPLACE INTO meta VALUES (?, ?)", (key, value))

    def mark_restored(self, now: float) -> None:
        """Record that this database came from a backup. End all sessions and links: users may have left since.

        The key ``restore_unseen`` stays set until a commit says that it ``has_seen_restore``.
        """
        self._end_all_access()
        self._db.executemany("INSERT OR REPLACE INTO meta VALUES (?, ?)", [("restored_at", now), ("restore_unseen", 1)])

    def forget_cursor(self) -> None:
        """Drop the cursor and the snapshots, because the collector has a new database whose cursors start over."""
        self._db.execute("DELETE FROM meta WHERE key = 'cursor'")
        self._db.execute("DELETE FROM snapshots")
        self._reset_action_positions()

    def snapshots(self) -> list[Snapshot]:
        """Return the stored snapshots, newest first, so that the caller can fall back on an older one."""
        rows = self._db.execute("SELECT cursor, received_at, judgement, answered FROM snapshots ORDER BY number DESC")
        return [Snapshot(cursor, at, _decompress(judgement), answered) for cursor, at, judgement, answered in rows]

    def incidents(self, since: float = 0.0, until: float = 1e18, limit: int = 1000) -> list[Incident]:
        """Return the incidents that were open at any time in ``[since, until)``, newest first, without fire drills."""
        return self._select_incidents(
            "opened_at < ? AND (closed_at IS NULL OR closed_at >= ?)", until, since, limit=limit
        )

    def open_incidents(self) -> list[Incident]:
        """Return all open incidents, newest first, without fire drills."""
        return self._select_incidents("closed_at IS NULL", limit=ALL)

    def incidents_after(self, after_id: str, since: float) -> list[Incident]:
        """Return the next batch, in id order, of the incidents open at any time since ``since``. Omits fire drills."""
        return self._select_incidents(
            "id > ? AND (closed_at IS NULL OR closed_at >= ?)", after_id, since, limit=200, order="id"
        )

    def _select_incidents(
        self, where: str, *values: float | str, limit: int, order: str = "opened_at DESC, id DESC"
    ) -> list[Incident]:
        query = f"SELECT body FROM incidents WHERE {where} AND id NOT BETWEEN ? AND ? ORDER BY {order} LIMIT ?"  # noqa: S608 -- constants
        bodies = self._db.execute(query, (*values, *FIRE_DRILL_ID_RANGE, limit))
        return [msgspec.json.decode(body, type=Incident) for (body,) in bodies]

    def incident(self, incident_id: str) -> Incident | None:
        """Return the incident with this id, or None."""
        row = self._db.execute("SELECT body FROM incidents WHERE id = ?", (incident_id,)).fetchone()
        return None if row is None else msgspec.json.decode(row[0], type=Incident)

    def notification(self, incident: str, notify: str, n: int, destination: str) -> Notification | None:
        """Return one stored notification, or None."""
        query = "SELECT body FROM outbox WHERE incident = ? AND notify = ? AND n = ? AND destination = ?"
        row = self._db.execute(query, (incident, notify, n, destination)).fetchone()
        return None if row is None else decode_notification(row[0])

    def outages(self, since: float) -> list[RecordedOutage]:
        """Return the services' outages that ended after ``since``."""
        return read_outages(self._db, since)

    def traffic_outages(self, since: float) -> list[tuple[str, bytes]]:
        """Return the rows of the outages of traffic that ended after ``since``."""
        return read_traffic_outages(self._db, since)

    def failing_times(self, since: float) -> list[FailingTime]:
        """Return the times of failing requests that ended after ``since``."""
        return read_failing_times(self._db, since)

    def deployments(self, services: Collection[str], since: float, until: float) -> list[Deployment]:
        """Return the deployments of these services in ``[since, until)``, newest first."""
        return read_deployments(self._db, services, since, until)

    def delete_expired(self, now: float) -> None:
        """Delete the rows that are older than the retention period, and shrink the file."""
        cutoff = (now - RETENTION_SECONDS,)
        with transaction(self._db):
            self._db.execute("DELETE FROM incidents WHERE closed_at < ?", cutoff)
            self._db.execute("DELETE FROM outbox WHERE created_at < ?", cutoff)
            self._db.execute("DELETE FROM outages WHERE ended_at < ?", cutoff)
            self._db.execute("DELETE FROM failing_times WHERE ended_at < ?", cutoff)
            self._db.execute("DELETE FROM traffic_outages WHERE ended_at < ?", cutoff)
            self._db.execute("DELETE FROM deployments WHERE at < ?", cutoff)
            self._delete_actions_before(*cutoff)
            self._db.execute("DELETE FROM tables_placed WHERE at < ?", cutoff)
            self._db.execute("DELETE FROM tables_causes WHERE at < ?", cutoff)
        self._file.shrink()

    def has_missed_entries(self) -> bool:
        """Return whether the statistics still lack results that had left the feed before the engine read them."""
        return self._db.execute("SELECT 1 FROM meta WHERE key = 'missed'").fetchone() is not None

    def set_missed_entries(self, *, has_missed: bool) -> None:
        """Record the value of :meth:`has_missed_entries`."""
        if has_missed:
            self._db.execute("INSERT OR IGNORE INTO meta VALUES ('missed', 1)")
        else:
            self._db.execute("DELETE FROM meta WHERE key = 'missed'")


def create_schema(database: sqlite3.Connection) -> None:
    """Add the tables that a database lacks."""
    database.executescript(
        _SCHEMA + _OUTAGES + _ACTIONS + _FEATURES + _PEOPLE + _SUBSCRIPTIONS + _CUSTOMERS + _DEPLOYMENTS
    )


def _decompress(data: bytes) -> bytes:
    """Decompress a snapshot. Damaged data gives empty bytes, which the evaluator rejects."""
    try:
        return zlib.decompress(data)
    except zlib.error:
        return b""

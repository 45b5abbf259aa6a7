"""The write side of the ledger, the SQLite file that stores request counts by series and interval (shell).

A batch's identity, its counts and its entry in the feed (the ordered log that the alarm engine reads) are committed in
one transaction.

The folder holds ``ledger.db`` (with SQLite's ``-wal`` and ``-shm``) and ``lock``, which is held while a collector runs.
Methods block and must be called on the thread of :mod:`collector.ledger.writer`; readers have their own connections
(:mod:`collector.queries.ledger`). After any ``sqlite3.Error`` call :meth:`Ledger.recover`.
"""

import contextlib
import json
import sqlite3
import zlib
from collections.abc import Iterator, Sequence
from pathlib import Path

import numpy as np

from collector.ingest.batch import Accepted, Duplicate, RejectedError, decide
from collector.ingest.cut_off import CutOffDetector, Retraction
from collector.ingest.downtime import LastActivity
from collector.ingest.sequence import Ranges
from collector.ingest.server_outcome import ServerOutcome
from collector.ingest.submission import (
    COLLECTOR,
    CustomerSubmission,
    LastPoint,
    LedgerInput,
    ScrapeSubmission,
    Stored,
    Submission,
    WriteResult,
    build_feed_entry,
)
from collector.ledger import columns, schema
from collector.ledger.columns import Table
from collector.ledger.exclusion import Exclusion
from collector.ledger.file import database_path, lock, open_for_writing
from collector.ledger.health_spans import GAP_SECONDS, HealthSpanRow, merge_report
from collector.ledger.retraction import retract
from collector.ledger.sealing import RESTORED, Sealer
from collector.ledger.series_numbers import SeriesRegistry
from collector.ledger.uplink_restore import restore_uplink_filter
from fivenines_core.wire import codec
from fivenines_core.wire.codec import MAX_READINGS_PER_BATCH, Batch
from fivenines_core.wire.counts import collect
from fivenines_core.wire.feed_time import feed_time
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.observation import Outcome
from fivenines_core.wire.series import Reading, Series, Unobserved


class Ledger:
    """The ledger's only writer.

    ``newest`` is the highest durable feed cursor, ``received_at`` the time of that entry.
    """

    def __init__(self, folder: Path) -> None:
        self._lock = lock(folder)
        self._path = database_path(folder)
        try:
            self._database = open_for_writing(self._path)
            self._load()
            self._uplink_filter = restore_uplink_filter(self._database, self.received_at)
        except BaseException:
            self._lock.close()
            raise

    def close(self) -> None:
        """Checkpoint the WAL into the file as far as possible, and unlock the folder."""
        with contextlib.suppress(sqlite3.Error):
            self._database.close()
        self._lock.close()

    def recover(self) -> None:
        """Discard uncommitted state after an error and reopen the file; raises ``sqlite3.Error`` if that fails too."""
        with contextlib.suppress(sqlite3.Error):
            self._database.rollback()
        with contextlib.suppress(sqlite3.Error):
            self._database.close()
        self._uplink_filter.centre = CutOffDetector()  # it must not retract failures that were never stored
        self._database = open_for_writing(self._path)
        self._load()

    def _load(self) -> None:
        """Rebuild the in-memory state from the file."""
        query = self._database.execute
        newest = query("SELECT cursor, received_at FROM feed ORDER BY cursor DESC LIMIT 1").fetchone()
        used = query("SELECT seq FROM sqlite_sequence WHERE name = 'feed'").fetchone()
        self.newest: int = max(newest[0] if newest else 0, used[0] if used else 0)
        self.received_at: float = newest[1] if newest else 0.0
        (self.name,) = query("SELECT name FROM identity").fetchone()
        self.series_registry = SeriesRegistry(self._database)
        self.sealer = Sealer(self._database, self.series_registry)
        self._sequences_by_sender: dict[tuple[str, str], Ranges] = {}
        rows = query("SELECT host, id, since, max(until), recused, reasons FROM health_spans GROUP BY host")
        self._newest_health_span: dict[str, HealthSpanRow] = {row[0]: _parse_span(row[1:]) for row in rows}

    def check_writable(self) -> None:
        """Commit a 64 KiB row and delete it again; raises ``sqlite3.Error`` if there is no space for it."""
        for statement in ("INSERT OR REPLACE INTO probe VALUES (1, zeroblob(65536))", "DELETE FROM probe"):
            with self.transaction() as database:
                database.execute(statement)

    # --- accepting --------------------------------------------------------------------------------------------------------

    def apply(self, group: Sequence[LedgerInput], *, at: float) -> list[WriteResult]:
        """Ingest all of ``group`` in one transaction, durable on return. ``at`` is the collector's UTC time."""
        with self.transaction():
            return [self._ingest(submission, at) for submission in group]

    @contextlib.contextmanager
    def transaction(self) -> Iterator[sqlite3.Connection]:
        """Open a write transaction. After an error call :meth:`recover`, because memory is then ahead of the file."""
        self._database.execute("BEGIN IMMEDIATE")
        try:
            yield self._database
            self._database.execute("COMMIT")
        except BaseException:
            with contextlib.suppress(sqlite3.Error):
                self._database.execute("ROLLBACK")
            raise

    def _ingest(self, submission: LedgerInput, at: float) -> WriteResult:
        if isinstance(submission, CustomerSubmission):
            result = self._ingest(submission.batch, at)
            if isinstance(result, Stored):
                self._upsert_points(submission.streams)
            return result
        if isinstance(submission, ScrapeSubmission):
            self._store_unobserved(COLLECTOR, submission.zone, submission.unobserved)
            return Stored(self._append(submission, at, recused=False))
        sender = (submission.host, submission.boot)
        try:
            decision = decide(submission, self._get_seen_sequences(sender))
        except RejectedError as rejection:
            return rejection
        if isinstance(decision, Duplicate):
            return decision
        return self._accept(submission, decision, at)

    def _accept(self, batch: Batch, decision: Accepted, at: float) -> Stored:
        sender = (batch.host, batch.boot)
        self._sequences_by_sender[sender] = decision.seen
        row = (*sender, json.dumps(decision.seen), at)
        self._database.execute("INSERT OR REPLACE INTO senders VALUES (?, ?, ?, ?)", row)
        recused = self._record_health(batch, at)
        batch = self._uplink_filter.apply(batch, at, trusted=not recused)
        cursor = self._append(batch, at, recused=recused)
        self._store_unobserved(batch.host, batch.zone, batch.unobserved)
        self._store_failures(batch, at, recused=recused)
        if retraction := self._uplink_filter.centre.find_retraction():
            self._retract(retraction, at)
        return Stored(cursor, batch)

    def _retract(self, retraction: Retraction, at: float) -> None:
        """Take the failures of a centre that was cut off out of the counts, and notify the alarm engine."""
        planned = retract(self._database, self.series_registry, retraction)
        self._publish_exclusion_changes([each for each in planned if not self.sealer.select_excluded([each])], at)
        self._append_feed_entry(ScrapeSubmission(zone="", cut_off=retraction.cut_off), at, ())

    def _get_seen_sequences(self, sender: tuple[str, str]) -> Ranges:
        if sender not in self._sequences_by_sender:
            row = self._database.execute("SELECT seen FROM senders WHERE host = ? AND boot = ?", sender).fetchone()
            self._sequences_by_sender[sender] = (
                tuple((first, last) for first, last in json.loads(row[0])) if row else ()
            )
        return self._sequences_by_sender[sender]

    def _append(self, submission: Submission, at: float, *, recused: bool) -> int:
        """Append the feed entry and add the submission's counts; return the entry's cursor."""
        excluded = () if recused else self.sealer.select_excluded(submission.readings)
        self._append_feed_entry(submission, at, excluded)
        rows = [
            (key.start, self.series_registry.intern(key.series), int(recused), *counts)
            for key, counts in collect(submission.readings, recused=recused).items()
        ]
        self._database.executemany(schema.ADD_RUNNING, rows)
        return self.newest

    def _append_feed_entry(self, submission: Submission, at: float, excluded: Sequence[Reading]) -> None:
        self.newest += 1
        self.received_at = feed_time(self.received_at, at)
        entry = build_feed_entry(submission, cursor=self.newest, received_at=self.received_at, excluded=tuple(excluded))
        body = zlib.compress(codec.encode(entry), 1)
        self._database.execute("INSERT INTO feed VALUES (?, ?, ?)", (entry.cursor, entry.received_at, body))

    def _publish_exclusion_changes(self, changes: Sequence[Reading], at: float) -> None:
        """Append feed entries with the count changes caused by an exclusion or its undoing."""
        for first in range(0, len(changes), MAX_READINGS_PER_BATCH):
            self._append_feed_entry(ScrapeSubmission(zone=""), at, changes[first : first + MAX_READINGS_PER_BATCH])

    def _record_health(self, batch: Batch, at: float) -> bool:
        """Store the host's health report, if there is one, and return whether its readings are untrusted.

        Without a report, the host's previous one holds for a minute.
        """
        newest = self._newest_health_span.get(batch.host)
        health = batch.health
        if health is None:
            return newest is not None and newest.recused and at <= newest.until + GAP_SECONDS
        span = merge_report(newest, health)
        if span is not None:
            span = self._write_span(span, batch)
            if newest is None or span.until >= newest.until:
                self._newest_health_span[batch.host] = span
        return health.recused

    def _write_span(self, span: HealthSpanRow, batch: Batch) -> HealthSpanRow:
        if span.id is not None:
            self._database.execute("UPDATE health_spans SET until = ? WHERE id = ?", (span.until, span.id))
            return span
        row = (batch.host, batch.zone, span.since, span.until, span.recused, json.dumps(span.reasons))
        cursor = self._database.execute("INSERT INTO health_spans VALUES (NULL, ?, ?, ?, ?, ?, ?)", row)
        return HealthSpanRow(cursor.lastrowid, span.since, span.until, span.recused, span.reasons)

    def _store_unobserved(self, host: str, zone: str, unobserved: Sequence[Unobserved]) -> None:
        rows = [
            (interval_of(u.at), host, zone, u.endpoint, u.connection, u.operation, u.reason, u.count)
            for u in unobserved
        ]
        self._database.executemany(schema.ADD_UNOBSERVED, rows)

    def _store_failures(self, batch: Batch, at: float, *, recused: bool) -> None:
        rows = [
            (f.at, r.series.host, r.series.zone, r.series.vantage, at, recused, codec.encode(f))
            for r in batch.readings
            for f in r.failures
            if f.outcome is not Outcome.SUCCESS  # a success is listed only if it carries a warning
        ]
        self._database.executemany("INSERT INTO failures VALUES (NULL, ?, ?, ?, ?, ?, ?, ?)", rows)

    def store_server_outcomes(self, rows: Sequence[tuple[float, str, ServerOutcome, str]]) -> None:
        """Durably store routers' reports on failures, as rows of (intended start, canary host, outcome, detail)."""
        with self.transaction() as database:
            database.executemany("INSERT INTO fates VALUES (NULL, ?, ?, ?, ?)", rows)

    def store_points(self, points: Sequence[LastPoint]) -> None:
        """Durably store the last points of metric streams from which nothing has been counted yet."""
        with self.transaction():
            self._upsert_points(points)

    def _upsert_points(self, points: Sequence[LastPoint]) -> None:
        rows = [(point.stream, point.at_ns, point.start_ns, json.dumps(point.values)) for point in points]
        self._database.executemany(schema.UPSERT_POINT, rows)

    def read_last_points(self, limit: int) -> list[LastPoint]:
        """Return the last points of the ``limit`` most recent metric streams, oldest first."""
        query = "SELECT stream, at_ns, start_ns, counts FROM streams ORDER BY at_ns DESC LIMIT ?"
        rows = self._database.execute(query, (limit,)).fetchall()
        return [LastPoint(stream, at, start, tuple(json.loads(counts))) for stream, at, start, counts in reversed(rows)]

    def read_last_activity(self, outlet: str) -> LastActivity:
        """Return the time of the ledger's last write, and of each customer's last batch through one receiver.

        ``outlet`` is the name of that receiver's :class:`collector.customers.batch_submitter.BatchSubmitter`.
        """
        query = "SELECT host, max(last_at) FROM senders WHERE boot GLOB ? GROUP BY host"
        return LastActivity(self.received_at, dict(self._database.execute(query, (f"{outlet}-*",)).fetchall()))

    # --- sealing ----------------------------------------------------------------------------------------------------------

    def seal(
        self, *, at: float, after_seconds: float, reopened: bool, limit: int = 1, since: int = 0
    ) -> list[tuple[int, int]]:
        """Seal the intervals that ended at least ``after_seconds`` ago, and return ``(start, version)`` of each.

        If ``reopened`` is true, sealed intervals that have received late data get a new version too. At most ``limit``
        intervals are sealed, each in its own transaction, so that incoming batches do not wait long. Intervals that
        start before ``since`` are left alone.
        """
        due = self.sealer.find_due(at - after_seconds - INTERVAL_SECONDS, reopened=reopened)
        due = [interval for interval in due if interval[0] >= since][:limit]
        for start, version, cause in due:
            with self.transaction():
                self._publish_exclusion_changes(self.sealer.seal(start, version, at, cause), at)
        return [(start, version) for start, version, _ in due]

    def fill_gaps(self, *, since: int, at: float, limit: int = 500) -> int:
        """Seal as empty the intervals from ``since`` on that lie between others and got no data; return how many."""
        with self.transaction():
            return self.sealer.fill_gaps(since, at, limit)

    def exclude(self, statement: Exclusion) -> int:
        """Store an exclusion or its undoing, reopen the intervals that it touches, and return its id.

        Raises ValueError if it undoes an exclusion that is not in force.
        """
        with self.transaction():
            exclusion_id, changes = self.sealer.exclude(statement)
            self._publish_exclusion_changes(changes, statement.made_at)
            return exclusion_id

    def find_versions_to_restore(self) -> list[tuple[int, int]]:
        """Return each ``(start, version)`` that exists only in the history and is needed to build a new version."""
        return self.sealer.find_versions_to_restore()

    def restore(self, start: int, version: int, names: Sequence[Series], table: Table, *, at: float) -> None:
        """Copy a version back from the Parquet history. ``table``'s first column is an index into ``names``."""
        with self.transaction():
            series_ids = np.array(self.series_registry.intern_all(names), dtype=np.int64)
            self.sealer.insert_version(start, version, at, RESTORED, columns.sum_tables([renumber(table, series_ids)]))


def renumber(table: Table, numbers: "np.ndarray[tuple[int], np.dtype[np.int64]]") -> Table:
    """Return ``table`` with each index in its first column replaced by that element of ``numbers``."""
    return np.concatenate([[numbers[table[0]]], table[1:]])


def _parse_span(row: tuple[int, float, float, int, str]) -> HealthSpanRow:
    number, since, until, recused, reasons = row
    return HealthSpanRow(number, since, until, bool(recused), tuple(json.loads(reasons)))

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

from collector.ingest.batch import Accepted, Duplicate, RefusedError, decide
from collector.ingest.request_fate import Fate
from collector.ingest.sequence import Ranges
from collector.ingest.submission import (
    COLLECTOR,
    Answer,
    Counted,
    HandedIn,
    LastPoint,
    Scraped,
    Stored,
    Submission,
    entry_of,
)
from collector.ingest.unheard import Heard
from collector.ledger import columns, schema
from collector.ledger.columns import Table
from collector.ledger.exclusion import Exclusion
from collector.ledger.file import database_of, lock, open_for_writing
from collector.ledger.health_spans import GAP_SECONDS, Span, fold
from collector.ledger.sealing import RESTORED, Sealing
from collector.ledger.series_numbers import Names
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
        self._path = database_of(folder)
        try:
            self._database = open_for_writing(self._path)
            self._load()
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
        self.names = Names(self._database)
        self.sealing = Sealing(self._database, self.names)
        self._senders: dict[tuple[str, str], Ranges] = {}
        rows = query("SELECT host, id, since, max(until), recused, reasons FROM health_spans GROUP BY host")
        self._health: dict[str, Span] = {row[0]: _span(row[1:]) for row in rows}

    def probe(self) -> None:
        """Commit a 64 KiB row and delete it again; raises ``sqlite3.Error`` if there is no space for it."""
        for statement in ("INSERT OR REPLACE INTO probe VALUES (1, zeroblob(65536))", "DELETE FROM probe"):
            with self.transaction() as database:
                database.execute(statement)

    # --- accepting --------------------------------------------------------------------------------------------------------

    def apply(self, group: Sequence[HandedIn], *, at: float) -> list[Answer]:
        """Ingest all of ``group`` in one transaction, durable on return. ``at`` is the collector's UTC time."""
        with self.transaction():
            return [self._take(submission, at) for submission in group]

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

    def _take(self, one: HandedIn, at: float) -> Answer:
        if isinstance(one, Counted):
            result = self._take(one.batch, at)
            if isinstance(result, Stored):
                self._keep_points(one.streams)
            return result
        if isinstance(one, Scraped):
            self._keep_unobserved(COLLECTOR, one.zone, one.unobserved)
            return Stored(self._append(one, at, recused=False))
        sender = (one.host, one.boot)
        try:
            decision = decide(one, self._seen(sender))
        except RefusedError as rejection:
            return rejection
        if isinstance(decision, Duplicate):
            return decision
        return self._accept(one, decision, at)

    def _accept(self, batch: Batch, decision: Accepted, at: float) -> Stored:
        sender = (batch.host, batch.boot)
        self._senders[sender] = decision.seen
        row = (*sender, json.dumps(decision.seen), at)
        self._database.execute("INSERT OR REPLACE INTO senders VALUES (?, ?, ?, ?)", row)
        recused = self._hear(batch, at)
        cursor = self._append(batch, at, recused=recused)
        self._keep_unobserved(batch.host, batch.zone, batch.unobserved)
        self._keep_failures(batch, at, recused=recused)
        return Stored(cursor)

    def _seen(self, sender: tuple[str, str]) -> Ranges:
        if sender not in self._senders:
            row = self._database.execute("SELECT seen FROM senders WHERE host = ? AND boot = ?", sender).fetchone()
            self._senders[sender] = tuple((first, last) for first, last in json.loads(row[0])) if row else ()
        return self._senders[sender]

    def _append(self, one: Submission, at: float, *, recused: bool) -> int:
        """Append the feed entry and add the submission's counts; return the entry's cursor."""
        excluded = () if recused else self.sealing.excluded(one.readings)
        self._tell(one, at, excluded)
        rows = [
            (key.start, self.names.number(key.series), int(recused), *counts)
            for key, counts in collect(one.readings, recused=recused).items()
        ]
        self._database.executemany(schema.ADD_RUNNING, rows)
        return self.newest

    def _tell(self, one: Submission, at: float, excluded: Sequence[Reading]) -> None:
        self.newest += 1
        self.received_at = feed_time(self.received_at, at)
        entry = entry_of(one, cursor=self.newest, received_at=self.received_at, excluded=tuple(excluded))
        body = zlib.compress(codec.encode(entry), 1)
        self._database.execute("INSERT INTO feed VALUES (?, ?, ?)", (entry.cursor, entry.received_at, body))

    def _tell_excluded(self, changes: Sequence[Reading], at: float) -> None:
        """Append feed entries with the count changes caused by an exclusion or its undoing."""
        for first in range(0, len(changes), MAX_READINGS_PER_BATCH):
            self._tell(Scraped(zone=""), at, changes[first : first + MAX_READINGS_PER_BATCH])

    def _hear(self, batch: Batch, at: float) -> bool:
        """Store the host's health report, if there is one, and return whether its readings are untrusted.

        Without a report, the host's previous one holds for a minute.
        """
        newest = self._health.get(batch.host)
        health = batch.health
        if health is None:
            return newest is not None and newest.recused and at <= newest.until + GAP_SECONDS
        span = fold(newest, health)
        if span is not None:
            span = self._write_span(span, batch)
            if newest is None or span.until >= newest.until:
                self._health[batch.host] = span
        return health.recused

    def _write_span(self, span: Span, batch: Batch) -> Span:
        if span.id is not None:
            self._database.execute("UPDATE health_spans SET until = ? WHERE id = ?", (span.until, span.id))
            return span
        row = (batch.host, batch.zone, span.since, span.until, span.recused, json.dumps(span.reasons))
        cursor = self._database.execute("INSERT INTO health_spans VALUES (NULL, ?, ?, ?, ?, ?, ?)", row)
        return Span(cursor.lastrowid, span.since, span.until, span.recused, span.reasons)

    def _keep_unobserved(self, host: str, zone: str, unobserved: Sequence[Unobserved]) -> None:
        rows = [
            (interval_of(u.at), host, zone, u.endpoint, u.connection, u.operation, u.reason, u.count)
            for u in unobserved
        ]
        self._database.executemany(schema.ADD_UNOBSERVED, rows)

    def _keep_failures(self, batch: Batch, at: float, *, recused: bool) -> None:
        rows = [
            (f.at, r.series.host, r.series.zone, r.series.vantage, at, recused, codec.encode(f))
            for r in batch.readings
            for f in r.failures
            if f.outcome is not Outcome.SUCCESS  # a warning
        ]
        self._database.executemany("INSERT INTO failures VALUES (NULL, ?, ?, ?, ?, ?, ?, ?)", rows)

    def keep_fates(self, rows: Sequence[tuple[float, str, Fate, str]]) -> None:
        """Durably store routers' reports on failures, as rows of (intended start, canary host, outcome, detail)."""
        with self.transaction() as database:
            database.executemany("INSERT INTO fates VALUES (NULL, ?, ?, ?, ?)", rows)

    def keep_points(self, points: Sequence[LastPoint]) -> None:
        """Durably store the last points of metric streams from which nothing has been counted yet."""
        with self.transaction():
            self._keep_points(points)

    def _keep_points(self, points: Sequence[LastPoint]) -> None:
        rows = [(point.stream, point.at_ns, point.start_ns, json.dumps(point.values)) for point in points]
        self._database.executemany(schema.KEEP_POINT, rows)

    def last_points(self, most: int) -> list[LastPoint]:
        """Return the last points of the ``limit`` most recent metric streams, oldest first."""
        query = "SELECT stream, at_ns, start_ns, counts FROM streams ORDER BY at_ns DESC LIMIT ?"
        rows = self._database.execute(query, (most,)).fetchall()
        return [LastPoint(stream, at, start, tuple(json.loads(counts))) for stream, at, start, counts in reversed(rows)]

    def heard(self, outlet: str) -> Heard:
        """Return the time of the ledger's last write, and of each customer's last batch through ``outlet``.

        ``outlet`` is the name of a :class:`collector.customers.outlet.Outlet`.
        """
        query = "SELECT host, max(last_at) FROM senders WHERE boot GLOB ? GROUP BY host"
        return Heard(self.received_at, dict(self._database.execute(query, (f"{outlet}-*",)).fetchall()))

    # --- sealing ----------------------------------------------------------------------------------------------------------

    def seal(self, *, at: float, after_seconds: float, reopened: bool, most: int = 1) -> list[tuple[int, int]]:
        """Seal intervals that ended ``after_seconds`` ago or earlier: version 1 or, with ``reopened``, a further one.

        Returns ``(start, version)`` of each. Seals at most ``limit`` intervals, each in its own transaction, so that
        batches do not wait long.
        """
        due = self.sealing.due(at - after_seconds - INTERVAL_SECONDS, reopened=reopened)[:most]
        for start, version, cause in due:
            with self.transaction():
                self._tell_excluded(self.sealing.seal(start, version, at, cause), at)
        return [(start, version) for start, version, _ in due]

    def fill_gaps(self, *, since: int, at: float, most: int = 500) -> int:
        """Seal as empty the intervals from ``since`` on that lie between others and got no data; return how many."""
        with self.transaction():
            return self.sealing.fill_gaps(since, at, most)

    def exclude(self, statement: Exclusion) -> int:
        """Store an exclusion or its undoing, reopen the intervals that it touches, and return its id.

        Raises ValueError if it undoes an exclusion that is not in force.
        """
        with self.transaction():
            exclusion_id, changes = self.sealing.exclude(statement)
            self._tell_excluded(changes, statement.made_at)
            return exclusion_id

    def absent(self) -> list[tuple[int, int]]:
        """Return each ``(start, version)`` that exists only in the history and is needed to build a new version."""
        return self.sealing.absent()

    def restore(self, start: int, version: int, names: Sequence[Series], table: Table, *, at: float) -> None:
        """Copy a version back from the Parquet history. ``table``'s first column is an index into ``names``."""
        with self.transaction():
            numbers = np.array(self.names.numbers(names), dtype=np.int64)
            self.sealing.put(start, version, at, RESTORED, columns.total([renumbered(table, numbers)]))


def renumbered(table: Table, numbers: "np.ndarray[tuple[int], np.dtype[np.int64]]") -> Table:
    """Return ``table`` with each index in its first column replaced by that element of ``numbers``."""
    return np.concatenate([[numbers[table[0]]], table[1:]])


def _span(row: tuple[int, float, float, int, str]) -> Span:
    number, since, until, recused, reasons = row
    return Span(number, since, until, bool(recused), tuple(json.loads(reasons)))

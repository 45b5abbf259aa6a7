"""The write side of the ledger, the SQLite file that stores request counts by series and interval (shell).

A batch's identity, its counts and its entry in the feed are committed in one transaction. Until then they are
*pending*: in memory, from where the feed serves them, and in the journal. Successes and services' scraped counts are
pending for up to a minute, and everything is while the file cannot be written.

The *journal* is a second file, from which a restart recovers what was pending. The *intake* drops duplicates, and gives
each entry of the feed its *cursor*: a rising number by which readers keep their place, and which is never used twice.

Methods block and must be called on the thread of :mod:`collector.ledger.writer`; readers have their own connections
(:mod:`collector.queries.ledger`).
"""

import contextlib
import json
import sqlite3
import time
import zlib
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import msgspec
import numpy as np

from collector.ingest.downtime import LastActivity
from collector.ingest.server_outcome import ServerOutcome
from collector.ingest.submission import Bookmark, LastPoint, LedgerInput, ScrapeSubmission, WriteResult
from collector.ledger import columns, rebuild, tables
from collector.ledger.columns import Table, renumber
from collector.ledger.exclusion import Exclusion
from collector.ledger.file import (
    LedgerError,
    database_path,
    is_damage,
    is_disk_failure,
    is_storage_error,
    lock,
    open_for_writing,
    open_stand_in,
    read_ledger_name,
)
from collector.ledger.journal import UNSYNCED_SECONDS, Journal
from collector.ledger.past_counts import PastCounts
from collector.ledger.pending import Admitted, FeedTail, Pending, has_failing_part, has_failure
from collector.ledger.rebuild import Rebuilt
from collector.ledger.sealing import RESTORED, Sealer
from collector.ledger.series_numbers import SeriesRegistry
from collector.ledger.uplink_restore import restore_uplink_filter
from fivenines_core.model.renames import NO_RENAMES, Renames
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.series import FeedEntry, Reading, Series

COMMIT_BYTES = 2 * 1024 * 1024
"""Pending results are committed early when their feed entries reach this size."""
COMMIT_SECONDS = UNSYNCED_SECONDS - 2
"""Otherwise they are committed at this age, which leaves time for one round of the upkeep."""


class Ledger:
    """The ledger's only writer.

    ``problem`` says why the file is not written, and is empty if it is. ``is_damaged`` means that only a repair helps,
    and ``is_paused`` that the file is being copied for that. ``repair`` describes the last repair of this process run.
    """

    def __init__(self, folder: Path, renames: Renames = NO_RENAMES, clock: Callable[[], float] = time.time) -> None:
        self.path = database_path(folder)
        self.problem = ""
        self.is_damaged = False
        self.is_paused = False
        self.repair: Rebuilt | None = None
        self.commits = 0
        self._renames, self._clock = renames, clock
        self._database = sqlite3.connect(":memory:", check_same_thread=False)  # a placeholder, which _open replaces
        with contextlib.ExitStack() as on_error:
            on_error.callback(lambda: self._database.close())  # noqa: PLW0108 (the connection is replaced)
            self._lock = on_error.enter_context(lock(folder))
            self._journal = Journal(folder)
            on_error.callback(self._journal.close)
            self._open()
            self._resume()
            on_error.pop_all()

    def _open(self) -> None:
        """Open the file, and repair it if it is damaged.

        If the disk has no room for that, use a *stand-in*: a read-only copy in memory of the rows that a start needs.
        """
        rebuild.finish_replacement(self.path)
        try:
            self._load(open_for_writing(self.path))
        except (LedgerError, sqlite3.Error) as error:
            self._database.close()
            if not (is_damage(error) or is_disk_failure(error)):
                raise
            if is_damage(error) and self._try_repair():
                self._load(open_for_writing(self.path))
            else:
                self.record_failure(error.__cause__ or error)
                self._load(open_stand_in(self.path, self._journal.read_name()))

    def _try_repair(self) -> bool:
        """Repair the file before it is opened; return False if that has to wait, as for lack of space."""
        name = self._journal.read_name()
        try:
            self.repair = rebuild.write_copy(self.path, name)
        except LedgerError:
            # The journal names the ledger that it was written for. Without a name, nothing shows that this is one.
            if not name:  # it may be another program's file
                raise
            return False
        rebuild.replace_file(self.path, self.repair)
        return True

    def _load(self, database: sqlite3.Connection) -> None:
        self._use(database)
        self.name = read_ledger_name(database)
        self._intake = tables.load_intake(database, self.sealer.exclusions)
        self._intake.uplink_filter = restore_uplink_filter(database, self.received_at)
        self.read_last_points(-1)  # damage must show now: the receivers cannot start without these
        self._read_stored_bookmarks()

    def _use(self, database: sqlite3.Connection) -> None:
        # The old connection is closed last, or SQLite would recover the WAL and might revive a commit that had failed.
        previous, self._database = self._database, database
        previous.close()
        self._load_series()

    def _load_series(self) -> None:
        self.series_registry = SeriesRegistry(self._database)
        self.sealer = Sealer(self._database, self.series_registry, self._renames)

    def _resume(self) -> None:
        """Take over what the previous process run left in the journal, and account for what it may have lost."""
        intake, now = self._intake, self._clock()
        self._pending = Pending(intake.newest)
        for record in self._journal.replay(self.name, intake.issued):
            entry = msgspec.json.decode(zlib.decompress(record.body), type=FeedEntry)
            intake.replay(record, entry)
            self._pending.add(record, entry)
            self._pending.enforce_limits()
        is_replayed = bool(self._pending)
        # ``lost_seconds`` is how long the previous run may have gone on after the journal's last record, as before a
        # power failure. What it acknowledged in that time is gone, so those probes are recorded as unobserved below.
        intake.has_lost_batches = bool(self._journal.lost_seconds or self.repair or self.is_damaged)
        has_repair_lost_entries = self.repair and "feed" in self.repair.incomplete
        if self._journal.lost_seconds or has_repair_lost_entries or self._lacks_feed():
            intake.skip_lost_cursors(now)
        with self._noting_failure():
            if self._journal.lost_seconds and self.received_at:
                until = min(now, self.received_at + self._journal.lost_seconds)
                tables.record_lost_time(self._database, self.series_registry, self._pending, self.received_at, until)
        with self._noting_failure():
            if is_replayed or intake.has_lost_batches:
                self._commit()
                intake.uplink_filter = restore_uplink_filter(self._database, self.received_at)
        self._journal.reserve()

    def _lacks_feed(self) -> bool:
        """Return whether a stand-in is in use that could not tell which cursors were issued."""
        return bool(self.problem) and not self._database.execute("SELECT 1 FROM feed").fetchone()

    def close(self) -> None:
        """Commit what is pending if that is possible, and unlock the folder."""
        with self._noting_failure():
            if self._pending and self.problem and not (self.is_damaged or self.is_paused):
                self.recover()
            self.commit_pending()
        with contextlib.suppress(sqlite3.Error):
            self._database.close()
        self._journal.close()
        self._lock.close()

    @property
    def newest(self) -> int:
        """The cursor of the feed's newest entry."""
        return self._intake.newest

    @property
    def issued(self) -> int:
        """The highest cursor that a reader may have seen; above ``newest`` if entries were lost."""
        return self._intake.issued

    @property
    def received_at(self) -> float:
        """The time of the feed's newest entry."""
        return self._intake.received_at

    def feed_tail(self) -> FeedTail:
        """Return the feed's entries that are not in the file yet. Any thread may call this."""
        return self._pending.feed

    # --- failure and recovery ---------------------------------------------------------------------------------------------

    def record_failure(self, error: BaseException) -> None:
        """Stop writing to the file until :meth:`recover` or :meth:`replace_file` succeeds."""
        self.problem = self.problem or str(error)
        self.is_damaged = self.is_damaged or is_damage(error)

    @contextlib.contextmanager
    def _noting_failure(self) -> Iterator[None]:
        """Record a storage error in ``problem`` and swallow it, so that the code after the block goes on."""
        try:
            yield
        except Exception as error:
            if not is_storage_error(error):
                raise
            self.record_failure(error)

    def _require_file(self) -> None:
        if self.problem:
            raise LedgerError(self.problem)

    def recover(self) -> None:
        """Reopen the file, test that it has room, and commit what is pending; raises if any of it fails."""
        self.problem, self.is_paused = "", False
        try:
            rebuild.finish_replacement(self.path)
            self._use(open_for_writing(self.path))
            self.name = read_ledger_name(self._database)
            self._intake.exclusions = self.sealer.exclusions
            # ``probe`` is a scratch table. Writing to it fails if the disk is still full.
            for statement in ("INSERT OR REPLACE INTO probe VALUES (1, zeroblob(65536))", "DELETE FROM probe"):
                with self.transaction() as database:
                    database.execute(statement)
            self._commit()
        except Exception as error:
            self.record_failure(error)
            raise
        self._journal.reserve()

    def pause(self) -> None:
        """Leave the file alone, so that it can be copied. :meth:`recover` or :meth:`replace_file` ends the pause."""
        self.is_paused = True
        self.problem = self.problem or "the file is being rebuilt"

    def record_damage(self, damage: str) -> None:
        """Stop writing to the file until :meth:`replace_file` succeeds."""
        self.problem, self.is_damaged = damage, True

    def checkpoint(self) -> None:
        """Move the write-ahead log into the file, which only then gets smaller."""
        self._require_file()
        self._database.execute("PRAGMA wal_checkpoint(PASSIVE)").fetchall()

    def replace_file(self, rebuilt: Rebuilt) -> None:
        """Go on with the copy that :func:`collector.ledger.rebuild.write_copy` has made during a pause."""
        self._database.close()
        self.is_paused = False
        rebuild.replace_file(self.path, rebuilt)
        self.is_damaged = False
        self.repair = rebuilt
        # The received batch numbers are still in memory. They are stored again, so that duplicates are still known.
        if "senders" in rebuilt.incomplete:
            self._pending.senders |= {sender: (seen, self._clock()) for sender, seen in self._intake.seen.items()}
        self.recover()

    # --- accepting --------------------------------------------------------------------------------------------------------

    def apply(self, group: Sequence[LedgerInput], *, at: float, relaxed: bool = False) -> list[WriteResult]:
        """Accept all of ``group`` or, with an exception, nothing. ``at`` is the collector's UTC time.

        The group is on the disk on return, unless it is ``relaxed``: then successes may wait for a minute, and
        everything is kept in memory if nothing can be written.
        """
        admitted: list[Admitted] = []
        with self._intake.undo_on_error():
            results = [self._intake.admit(submission, at, admitted, in_order=relaxed) for submission in group]
            self._keep(admitted, at, relaxed=relaxed)
        return results

    def _keep(self, admitted: list[Admitted], at: float, *, relaxed: bool) -> None:
        """Commit a group or, if it can wait, append it to the journal and leave it pending.

        If either way fails, the other is tried. If both fail, a relaxed group stays in memory only, and any other is
        refused.
        """
        records = [record for record, _ in admitted]
        can_wait = relaxed and not any(has_failure(entry) for _, entry in admitted)
        # A failure in the counts of a part can wait, because a busy service has one in most scrapes, and each commit
        # writes a row for every part. The journal is synced to the disk instead.
        sync = not can_wait or any(has_failing_part(entry) for _, entry in admitted)
        needs_commit = self.problem or not can_wait or self.is_commit_due(at)
        is_in_journal = not needs_commit and self._journal.append(records, sync=sync)
        if not is_in_journal:
            with self._noting_failure():
                self._commit(admitted)
                return
            # The commit has failed.
            if not self._journal.append(records, sync=sync):
                if not relaxed:
                    raise LedgerError(self.problem)
                self._journal.record_gap()
        for record, entry in admitted:
            self._pending.add(record, entry)
        if self.problem:
            self._pending.enforce_limits()

    def is_commit_due(self, at: float) -> bool:
        """Return whether the pending results have waited long enough, or are many."""
        first_at = self._pending.first_at
        if first_at is None:
            return False
        return abs(at - first_at) >= COMMIT_SECONDS or self._pending.feed_bytes >= COMMIT_BYTES

    def commit_pending(self) -> None:
        """Commit the pending results, if there are any."""
        if self._pending:
            self._commit()

    def _commit(self, admitted: Sequence[Admitted] = ()) -> None:
        """Store the pending results and the newly ``admitted`` ones in one transaction, and empty the journal."""
        with self.transaction() as database:
            for pending in (self._pending, _as_rows(admitted)):
                if pending or pending.senders:  # after a repair, there may be senders without any results
                    tables.store_pending(database, self.series_registry, pending)
            # SQLite remembers only the highest cursor that was inserted. Skipped cursors must be recorded explicitly.
            # So must the current one if nothing was inserted, because a repair may have lost the newest entries.
            has_skipped_cursors = self.issued > self.newest
            has_new_entries = admitted or self._pending.feed.rows
            if has_skipped_cursors or not has_new_entries:
                tables.store_issued_cursor(database, self.issued)
        self._pending = Pending(self.newest)
        self._journal.reset(self.name)

    @contextlib.contextmanager
    def transaction(self) -> Iterator[sqlite3.Connection]:
        """Open a write transaction, which does not see pending results. Raises if the file cannot be written."""
        self._require_file()
        try:
            self._database.execute("BEGIN IMMEDIATE")
            yield self._database
            self._database.execute("COMMIT")
            self.commits += 1
        except BaseException as error:
            with contextlib.suppress(sqlite3.Error):
                self._database.execute("ROLLBACK")
            if is_storage_error(error):
                self.record_failure(error)
            else:
                with self._noting_failure():
                    self._load_series()  # memory is ahead of the file
            raise

    def store_server_outcomes(self, rows: Sequence[tuple[float, str, ServerOutcome, str]]) -> None:
        """Durably store routers' reports on failures, as rows of (intended start, canary host, outcome, detail)."""
        with self.transaction() as database:
            database.executemany("INSERT INTO fates VALUES (NULL, ?, ?, ?, ?)", rows)

    def store_points(self, points: Sequence[LastPoint]) -> None:
        """Durably store the last points of metric streams from which nothing has been counted yet."""
        with self.transaction() as database:
            tables.store_points(database, list(points))

    def read_last_points(self, limit: int) -> list[LastPoint]:
        """Return the last points of the ``limit`` most recent metric streams, oldest first.

        A ``limit`` of -1 means all of them.
        """
        query = "SELECT stream, at_ns, start_ns, counts FROM streams ORDER BY at_ns DESC LIMIT ?"
        rows = self._database.execute(query, (limit,)).fetchall()
        return [LastPoint(stream, at, start, tuple(json.loads(counts))) for stream, at, start, counts in reversed(rows)]

    def read_bookmarks(self) -> list[Bookmark]:
        """Return the stored notes on how far each log or Prometheus was counted, followed by the pending changes."""
        return [*self._read_stored_bookmarks(), *self._pending.bookmarks.values()]

    def _read_stored_bookmarks(self) -> list[Bookmark]:
        return [Bookmark(*row) for row in self._database.execute("SELECT * FROM bookmarks")]

    def read_last_activity(self, outlet: str) -> LastActivity:
        """Return the time of the ledger's last write, and of each customer's last batch through one receiver.

        ``outlet`` is the name of that receiver's :class:`collector.clients.batch_submitter.BatchSubmitter`.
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
        self._require_file()
        due = self.sealer.find_due(at - after_seconds - INTERVAL_SECONDS, reopened=reopened)
        due = [(start, version, cause) for start, version, cause in due if start >= since][:limit]
        for start, version, cause in due:
            with self._publishing():
                self._publish_exclusion_changes(self.sealer.seal(start, version, at, cause), at)
        return [(start, version) for start, version, _ in due]

    def add_past(self, counts: PastCounts, submission: ScrapeSubmission, *, at: float, after_seconds: float) -> None:
        """Add counts that were read afterwards to their intervals, in one transaction with their ``submission``.

        Intervals that ended at least ``after_seconds`` ago are sealed at once if that is possible.
        """
        with self._publishing():
            series_ids = np.array(self.series_registry.intern_all(counts.series), dtype=np.int64)
            for start, table in counts.tables():
                changes = self.sealer.add_past(start, renumber(table, series_ids), at, sealed_until=at - after_seconds)
                self._publish_exclusion_changes(changes, at)
            admitted: list[Admitted] = []
            self._intake.admit(submission, at, admitted, in_order=True)
            pending = _as_rows(admitted)
            if counts.slots is not None:
                pending.slots.add_totals(counts.slots)
            tables.store_pending(self._database, self.series_registry, pending)

    def fill_gaps(self, *, since: int, at: float, limit: int = 500) -> int:
        """Seal as empty the intervals from ``since`` on that lie between others and got no data; return how many."""
        self.commit_pending()
        with self.transaction():
            return self.sealer.fill_gaps(since, at, limit)

    def exclude(self, statement: Exclusion) -> int:
        """Store an exclusion or its undoing, reopen the intervals that it touches, and return its id.

        Raises ValueError if it undoes an exclusion that is not in force.
        """
        with self._publishing():
            exclusion_id, changes = self.sealer.exclude(statement)
            self._publish_exclusion_changes(changes, statement.made_at)
        self._intake.exclusions = self.sealer.exclusions
        return exclusion_id

    @contextlib.contextmanager
    def _publishing(self) -> Iterator[None]:
        """Open a transaction that sees all accepted results and may append to the feed."""
        self.commit_pending()
        with self._intake.undo_on_error(), self.transaction():
            yield
        self._pending = Pending(self.newest)

    def _publish_exclusion_changes(self, changes: Sequence[Reading], at: float) -> None:
        """Append feed entries with the count changes caused by an exclusion or its undoing."""
        admitted = self._intake.announce_exclusion_changes(changes, at)
        tables.store_pending(self._database, self.series_registry, _as_rows(admitted))

    def find_versions_to_restore(self) -> list[tuple[int, int]]:
        """Return each ``(start, version)`` that exists only in the history and is needed to build a new version."""
        self._require_file()
        return self.sealer.find_versions_to_restore()

    def restore(self, start: int, version: int, names: Sequence[Series], table: Table, *, at: float) -> None:
        """Copy a version back from the Parquet history. ``table``'s first column is an index into ``names``."""
        with self.transaction():
            series_ids = np.array(self.series_registry.intern_all(names), dtype=np.int64)
            self.sealer.insert_version(start, version, at, RESTORED, columns.sum_tables([renumber(table, series_ids)]))


def _as_rows(admitted: Sequence[Admitted]) -> Pending:
    """Return the rows of submissions that are stored at once. No reader is served from them, so ``after`` is unused."""
    return Pending(after=0, admitted=admitted)

"""Read-only queries of the ledger, on their own connections and threads so that they never delay the writer (shell).

Recent intervals come from its SQLite file and are called *local* here. Older ones come from the Parquet history.

A query reads the newest version, or the newest up to a requested one. Each sealed version also has a *summary*: the
same counts by fewer dimensions, which is faster to read.
"""

import asyncio
import hashlib
import logging
import math
import secrets
import sqlite3
from collections.abc import AsyncIterator, Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

import msgspec

from collector.ledger.availability import Availability, choose_rollup, combine_partial_counts, sum_partial_counts
from collector.ledger.exclusion import Exclusion, select_in_force
from collector.ledger.file import (
    database_path,
)
from collector.ledger.pending import FeedTail
from collector.ledger.renamed import stored_filters, under_current_names
from collector.ledger.sealing import read_exclusions
from collector.queries.canary_records import CanaryRecords
from collector.queries.feed import FeedReader
from collector.queries.intervals import IntervalReader
from collector.queries.local_totals import LocalTotals
from collector.queries.reading_thread import ReadingThread
from fivenines_core.io.handover import Timer
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.model.renames import NO_RENAMES, Renames
from fivenines_core.model.resources import service_of
from fivenines_core.wire import codec
from fivenines_core.wire.categories import Source
from fivenines_core.wire.codec import IntervalRow, UnobservedRow
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.interval import BAD_MINUTE_SHARE, interval_of
from fivenines_core.wire.progress import ServiceSource
from fivenines_core.wire.series import Series
from fivenines_core.wire.totals import Totals, merge_totals
from fivenines_core.wire.traffic import NAME_OF_SOURCE
lazy from collector.history.reading import History

logger = logging.getLogger("collector.ledger")

ROLL_UP_SECONDS = 600.0
REVISION_STEP_SECONDS = 3_600
HISTORY_THREADS = 3
"""The number of concurrent history queries."""


class LedgerReader:
    """Runs the queries of the ledger's counts. ``feed`` and ``canaries`` read the rest of the file."""

    def __init__(
        self,
        folder: Path,
        history: History | None = None,
        renames: Renames = NO_RENAMES,
        feed_tail: Callable[[], FeedTail] | None = None,
        kept_share: float = BAD_MINUTE_SHARE,
    ) -> None:
        """``feed_tail`` returns the entries that the writer in this process has not committed yet."""
        self._path = database_path(folder)
        self._renames = renames
        self._history = history
        self._kept_share = kept_share
        self._query_thread = ReadingThread(self._path, "ledger-query", on_new_file=self._forget_series)
        self.feed = FeedReader(self._path, feed_tail)
        self.canaries = CanaryRecords(self._query_thread, renames)
        # A report reads files for half a minute; a query about one resource must not wait for it.
        self._history_threads = ThreadPoolExecutor(HISTORY_THREADS, thread_name_prefix="ledger-history")
        self._forget_series()

    def _forget_series(self) -> None:
        """Replace all that depends on ids in the file.

        This can happen just before any query, so work for the query thread looks these attributes up only when it runs.
        """
        self._intervals = IntervalReader(self._history, self._renames)
        self._local = LocalTotals(self._path.parent, self._intervals, self._renames, self._kept_share)
        self._opening_id = secrets.token_hex(8)
        """Differs each time that the file is opened. A restored or repaired one may use a version for other counts."""

    @property
    def has_many_parts(self) -> bool:
        """True if earlier queries have found a service with more parts than the default limit."""
        return self._local.part_rollups.parts.has_many_parts

    def close(self) -> None:
        """Wait for running queries and close the connections."""
        self.feed.close()
        self._query_thread.close()
        self._history_threads.shutdown(wait=True, cancel_futures=True)
        if self._history is not None:
            self._history.close()

    async def intervals(
        self, start: float, end: float, *, source: Source | None, by: tuple[str, ...] | None, version: int | None
    ) -> AsyncIterator[list[IntervalRow]]:
        """Yield the rows of each interval in ``[start, end)`` that has any, one interval at a time."""
        first = interval_of(start)

        def read_rows(database: sqlite3.Connection, at: int) -> list[IntervalRow]:
            return self._intervals.read_rows(database, at, source, by, version)

        for at in await self._query_thread.run(lambda db: self._intervals.list_starts(db, first, end)):
            yield await self._query_thread.run(partial(read_rows, at=at))

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """Return the probes without a usable result, for intervals in ``[start, end)`` (``start`` rounded down)."""
        names = ("start", "host", "zone", "endpoint", "connection", "operation", "reason", "count")
        query = f"SELECT {', '.join(names)} FROM unobserved WHERE start >= ? AND start < ? ORDER BY 1, 2, 3, 4, 5, 6, 7"  # noqa: S608
        rows = await self._query_thread.fetch(query, (interval_of(start), end))
        return [msgspec.convert(dict(zip(names, row, strict=True)), UnobservedRow) for row in rows]

    async def totals(
        self,
        kind: str,
        start: float,
        end: float,
        parts: PartDetail = "all",
        *,
        version: int | None = None,
        where: Mapping[str, str] | None = None,
    ) -> Totals:
        """Return sums by resource, or by zone and check, of the intervals that begin in ``[start, end)``.

        ``kind`` chooses the dimensions and the counts (``KINDS`` in :mod:`fivenines_core.wire.totals`), and ``where``
        filters by those dimensions. ``parts`` says how much detail of services' parts is needed. It is ignored if
        ``where`` or ``version`` is given, and every part is then returned.
        """
        where = where or {}
        first = interval_of(start)
        if where or version is not None:
            parts = "all"
        ledger, local_starts, local = await self._query_thread.run(
            lambda db: self._local.read(db, kind, first, end, max_version=version, where=where, parts=parts)
        )
        if self._history is None:
            return local
        # The history leaves out the intervals that the file has answered for, so that none counts twice.
        read = partial(self._history.totals, kind, first, end, ledgers=[ledger], version=version, leave=local_starts)
        by_name = await self._read_under_all_names(read, where)
        from_history = await asyncio.to_thread(under_current_names, by_name, self._renames)
        return await asyncio.to_thread(merge_totals, [local, from_history]) if local.key.size else from_history

    async def availability(
        self, start: float, end: float, *, version: int | None = None, where: Mapping[str, str]
    ) -> list[Availability]:
        """Return the availability of a resource, a zone, a check or, with an empty ``where``, everything."""
        kind, first = choose_rollup(where), interval_of(start)
        ledger, local_starts, local = await self._query_thread.run(
            lambda db: self._local.read(db, kind, first, end, max_version=version, where=where)
        )
        partial_counts = sum_partial_counts(local)
        if self._history is not None:
            read = partial(self._history.read_partial_counts, ledger, first, end, version=version, leave=local_starts)
            partial_counts += [
                counts for of_name in await self._read_under_all_names(read, where) for counts in of_name
            ]
        return combine_partial_counts(partial_counts, start, end)

    async def _read_under_all_names[T](self, read: Callable[..., T], where: Mapping[str, str]) -> list[T]:
        """Query the history once for each name under which the resource in ``where`` may be stored."""
        loop = asyncio.get_running_loop()
        filters = stored_filters(where, self._renames)
        return [await loop.run_in_executor(self._history_threads, partial(read, where=stored)) for stored in filters]

    async def keep_parts_rolled_up(self) -> None:
        """Call :meth:`roll_up_parts` regularly, until cancelled. Only the collector does this."""
        timer = Timer("roll-up", ROLL_UP_SECONDS)
        while True:
            await timer.wait()
            try:
                await self.roll_up_parts()
            except (sqlite3.Error, OSError, ValueError) as error:
                logger.warning("cannot roll up the counts of parts, so their queries are slower: %s", error)
            timer.restart()

    async def roll_up_parts(self) -> None:
        """Store the roll-ups that are due (:mod:`collector.queries.part_rollups`). Queries can run after each one."""
        for hour in await self._query_thread.run(lambda db: self._local.part_rollups.due_hours(db)):  # noqa: PLW0108 -- see _forget_series
            await self._query_thread.run(partial(self._roll_up, hour=hour))

    def _roll_up(self, database: sqlite3.Connection, hour: int) -> None:
        self._local.part_rollups.roll_up(database, hour)

    async def revisions(self, starts: range) -> dict[int, int | None]:
        """Return a revision number for each time step in ``starts`` that has data, for use in cache invalidation.

        The number grows with each new version of one of the step's intervals. It is None while any of them is open.
        """
        rows = await self._query_thread.fetch(_REVISIONS, (starts.start, starts.stop, starts.step))
        return {starts[step]: None if is_open else versions for step, is_open, versions in rows}

    async def revision(self, start: float, end: float) -> str | None:
        """Return a text that changes whenever the counts of ``[start, end)`` do, or None while some are not sealed."""
        first = interval_of(start)
        by_step = await self.revisions(range(first, math.ceil(end), REVISION_STEP_SECONDS))
        if None in by_step.values():
            return None
        unobserved = await self._query_thread.fetch(
            "SELECT total(count) FROM unobserved WHERE start >= ? AND start < ?", (first, end)
        )
        return hashlib.sha256(codec.encode((self._opening_id, by_step, unobserved))).hexdigest()

    async def sources_with_late_counts(self, start: float, end: float) -> frozenset[ServiceSource]:
        """Return the services and sources whose counts of ``[start, end)`` wait for a new version of their interval."""

        def read_series(database: sqlite3.Connection) -> list[Series]:
            numbers = database.execute(_LATE_SERIES, (interval_of(start), end)).fetchall()
            self._intervals.read_new_series(database)
            return [self._intervals.series[number] for (number,) in numbers]

        late = {
            (service_of(each.resource, each.operation), each.source)
            for each in await self._query_thread.run(read_series)
        }
        return frozenset(
            (service, NAME_OF_SOURCE[source]) for service, source in late if service and source in NAME_OF_SOURCE
        )

    async def exclusions(self) -> list[Exclusion]:
        """Return all exclusions, oldest first. Undoing an exclusion adds a record, and does not remove the original."""
        return await self._query_thread.run(read_exclusions)

    async def excluded_times(self) -> list[LedgerExclusion]:
        """Return the exclusions in the form that reports read."""
        records = await self.exclusions()
        in_force = select_in_force(records)
        return [
            LedgerExclusion(
                id=each.id or 0,
                start=each.start,
                end=each.end,
                where=dict(each.where),
                in_force=each in in_force,
                who=each.who,
                reason=each.reason,
            )
            for each in records
        ]


_REVISIONS = (
    "SELECT (start - ?1) / ?3, min(version) = 0, sum(version) FROM ("
    "SELECT start, version FROM sealed WHERE start >= ?1 AND start < ?2"
    " UNION SELECT start, version FROM exports WHERE start >= ?1 AND start < ?2"
    " UNION SELECT DISTINCT start, 0 FROM running WHERE start >= ?1 AND start < ?2) GROUP BY 1"
)
"""Query for each step's index, whether one of its intervals is open, and the sum of their versions."""
_LATE_SERIES = (
    "SELECT DISTINCT series FROM running WHERE start IN ("
    "SELECT start FROM sealed WHERE start >= ?1 AND start < ?2"
    " UNION SELECT start FROM exports WHERE start >= ?1 AND start < ?2)"
)


def encode_rows(rows: list[Any]) -> bytes:
    """Encode rows as a JSON list without its brackets, so that a long list can be sent in chunks."""
    return codec.encode(rows)[1:-1]

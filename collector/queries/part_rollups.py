"""Answer the queries that need little detail of services' parts, without reading every part's counts (shell).

One interval of 10,000 tenants has 40,000 rows, so a month would take minutes to read. The collector therefore reduces each
finished hour once, and stores the result as a *roll-up*. Everything here runs on the reader's query thread.

A *detail* says what a query can do without. ``large`` adds up the small parts, ``failing`` keeps a part only where it
has a failure, and ``summed`` keeps each part's sum over the whole time (:mod:`fivenines_core.model.part_detail`).

A *dated* table holds several intervals, and has each row's start and version after its counts.
"""

import math
import sqlite3
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

import numpy as np

from collector.ledger.columns import Table
from collector.ledger.file import read_ledger_name
from collector.queries.part_series import START, PartSeries, dated, has_failures, summed_over_time
from collector.queries.rollup_file import Revision, RollupFile
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.series import Series
from fivenines_core.wire.totals import Totals
from fivenines_core.wire.traffic import UNSPLIT

HOUR = 3600
CACHED_INTERVALS_MAX = 48
OPEN_SECONDS_PER_ROW = 0.001
"""An interval that still receives counts is cached for this long per row, so one of 40,000 rows for 40 s."""
_SEALED = (
    "SELECT start, max(version), max(sealed_at) FROM ("
    "SELECT start, version, sealed_at FROM sealed WHERE start >= ?1 AND start < ?2"
    " UNION ALL SELECT start, version, NULL FROM exports WHERE start >= ?1 AND start < ?2) GROUP BY start ORDER BY start"
)
"""Query for each sealed interval's newest version, and its time of sealing, or NULL if only the history has it."""

ReadInterval = Callable[[sqlite3.Connection, int], tuple[int, Table]]
"""A function that returns the version and the counts of the interval with this start."""
Batch = list[tuple[int, int, Table]]
"""The start, the version and the outcomes of several intervals."""
ReadSmall = Callable[[sqlite3.Connection, Mapping[int, int]], Iterator[Batch]]
"""A function that takes intervals' versions by their starts, and yields batches of the small sealed ones."""


class _Hour(NamedTuple):
    """An hour whose intervals are all sealed. It ``is_local`` if none of them is only in the Parquet history."""

    revision: Revision
    is_local: bool


class _Cached(NamedTuple):
    table: Table
    expires_at: float


def has_parts(database: sqlite3.Connection) -> bool:
    """Return whether any service in the ledger is divided into parts."""
    query = "SELECT 1 FROM series WHERE [table] LIKE '%/%' AND [table] NOT LIKE ? AND vantage != 'canary' LIMIT 1"
    return database.execute(query, (f"%/{UNSPLIT}",)).fetchone() is not None


class PartRollups:
    """The reduced counts of one ledger. ``series`` maps ids to series, and the ledger's reader keeps it up to date."""

    def __init__(
        self, folder: Path, series: Mapping[int, Series], read_interval: ReadInterval, read_small: ReadSmall
    ) -> None:
        self._file = RollupFile(folder)
        self.parts = PartSeries(series)
        self._read_interval = read_interval
        self._read_small = read_small
        self._cache: dict[tuple[int, int], _Cached] = {}
        """The latest intervals in the detail ``large``, by start and version. One page asks for each several times."""

    def details(self) -> tuple[PartDetail, ...]:
        """Return the details that are worth a roll-up. ``large`` saves nothing unless a service has many parts."""
        self.parts.update()
        return ("failing", "summed", "large") if self.parts.has_many_parts else ("failing", "summed")

    # --- Reading ---

    def totals(
        self, database: sqlite3.Connection, kind: str, detail: PartDetail, starts: range, local: Mapping[int, int]
    ) -> tuple[frozenset[int], Totals]:
        """Return the intervals among ``starts`` that need not be read from the Parquet history, and their totals.

        These are the rolled-up ones and those in ``local``, which maps the start of each interval in SQLite to its
        version.
        """
        rolled_up: set[int] = set()

        def read_tables() -> Iterator[Table]:
            for covered_starts, table in self._read_rollups(database, detail, starts):
                rolled_up.update(covered_starts)
                yield table
            remaining = {start: local[start] for start in local.keys() - rolled_up}
            # Small intervals take far longer one by one. ``large`` also needs latencies, which the batches lack.
            if remaining and detail != "large":
                for batch in self._read_small(database, dict(remaining)):
                    yield from self._reduce_batch(batch, detail)
                    for start, _, _ in batch:
                        del remaining[start]
            for start, version in sorted(remaining.items()):
                yield self._reduce_interval(database, detail, start, version)

        tables = [summed_over_time(read_tables(), starts.start)] if detail == "summed" else list(read_tables())
        return frozenset(rolled_up.union(local)), self.parts.totals(kind, tables)

    def _read_rollups(
        self, database: sqlite3.Connection, detail: PartDetail, starts: range
    ) -> Iterator[tuple[Collection[int], Table]]:
        """Yield each up-to-date roll-up, cut to the intervals among ``starts``, with the starts that it covers."""
        hours = self._finished_hours(database, starts.start // HOUR * HOUR, math.ceil(starts.stop / HOUR) * HOUR)
        for hour, (revision, _) in hours.items():
            wanted = [start for start in _intervals_of(hour) if start in starts]
            is_whole = len(wanted) == len(_intervals_of(hour))
            # An hour's sum cannot be split, so the caller reads the wanted intervals one by one.
            if detail == "summed" and not is_whole:
                continue
            table = self._file.read(detail, hour, revision)
            if table is not None:
                yield wanted, table if is_whole else table[:, np.isin(table[START], wanted)]

    def _reduce_batch(self, batch: Batch, detail: PartDetail) -> Iterator[Table]:
        if detail == "summed":
            together = np.concatenate([table for _, _, table in batch], axis=1)
            yield dated(self.parts.reduce(together, detail), start=0, version=0)  # the caller dates the whole sum
            return
        for start, version, table in batch:
            if has_failures(table).any():
                yield dated(self.parts.reduce(table, detail), start, version)

    def _reduce_interval(self, database: sqlite3.Connection, detail: PartDetail, start: int, version: int) -> Table:
        cached = self._cache.get((start, version))
        if detail == "large" and cached and time.monotonic() < cached.expires_at:
            return cached.table
        version, table = self._read_interval(database, start)
        self.parts.update()
        reduced = dated(self.parts.reduce(table, detail), start, version)
        if detail == "large":
            seconds = math.inf if version else OPEN_SECONDS_PER_ROW * table.shape[1]
            self._cache[start, version] = _Cached(reduced, time.monotonic() + seconds)
            if len(self._cache) > CACHED_INTERVALS_MAX:
                del self._cache[next(iter(self._cache))]
        return reduced

    def _finished_hours(self, database: sqlite3.Connection, start: int, end: float) -> dict[int, _Hour]:
        """Return the hours whose twelve intervals are all sealed."""
        versions_by_hour = defaultdict(list)
        local_sealing_times = defaultdict(list)
        for interval, version, sealed_at in database.execute(_SEALED, (start, end)):
            hour = interval // HOUR * HOUR
            versions_by_hour[hour].append(version)
            if sealed_at is not None:
                local_sealing_times[hour].append(sealed_at)
        ledger = read_ledger_name(database)
        hours = {}
        for hour, versions in versions_by_hour.items():
            if len(versions) == len(_intervals_of(hour)):
                # A stored roll-up is outdated once the ledger's name, the details or an interval's version differ.
                revision = Revision(
                    f"{ledger} {self.details()} {versions}", max(local_sealing_times[hour], default=None)
                )
                hours[hour] = _Hour(revision, is_local=len(local_sealing_times[hour]) == len(versions))
        return hours

    # --- Writing ---

    def due_hours(self, database: sqlite3.Connection) -> list[int]:
        """Return the hours whose roll-up is missing or outdated, the newest first."""
        stored = self._file.revisions()
        hours = self._finished_hours(database, 0, math.inf)
        due = [
            hour for hour, (revision, is_local) in hours.items() if is_local and not revision.matches(stored.get(hour))
        ]
        return sorted(due, reverse=True)

    def roll_up(self, database: sqlite3.Connection, hour: int) -> None:
        """Reduce an hour and store it. Raises ``sqlite3.Error``, or ``ValueError`` if an interval is damaged."""
        before = self._finished_hours(database, hour, hour + HOUR).get(hour)
        reduced: dict[PartDetail, list[Table]] = {detail: [] for detail in self.details()}
        for start in _intervals_of(hour):
            version, table = self._read_interval(database, start)
            self.parts.update()
            for detail, of_detail in reduced.items():
                of_detail.append(dated(self.parts.reduce(table, detail), start, version))
            reduced["summed"] = [summed_over_time(reduced["summed"], hour)]
        # If an interval was corrected meanwhile, nothing is stored, and the hour is still due in the next round.
        has_changed = self._finished_hours(database, hour, hour + HOUR).get(hour) != before
        if before and before.is_local and not has_changed:
            tables = {detail: np.concatenate(of_detail, axis=1) for detail, of_detail in reduced.items()}
            self._file.write(hour, before.revision, tables, _oldest_interval(database))


def _intervals_of(hour: int) -> range:
    return range(hour, hour + HOUR, INTERVAL_SECONDS)


def _oldest_interval(database: sqlite3.Connection) -> int:
    query = "SELECT min(start) FROM (SELECT min(start) AS start FROM sealed UNION SELECT min(start) FROM exports)"
    (oldest,) = database.execute(query).fetchone()
    return int(oldest)

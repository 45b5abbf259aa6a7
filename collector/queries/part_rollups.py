"""Answer the queries that need little detail of services' parts, without reading every part's counts (shell).

One interval of 10,000 tenants has 40,000 rows, so a month would take minutes to read. The collector therefore reduces each
finished hour once, and stores the result as a *roll-up*. Everything here runs on the reader's query thread.

A *detail* says what a query can do without (:mod:`fivenines_core.model.part_detail`), and each has its own method here.
A query takes what it can from the roll-ups, and reduces the remaining intervals itself. Either gives *dated* counts,
which have each row's start and version (:mod:`collector.queries.part_series`).
"""

import math
import sqlite3
import time
from collections.abc import Callable, Iterator, Mapping
from itertools import chain, groupby
from operator import itemgetter
from pathlib import Path
from typing import NamedTuple

import numpy as np

from collector.ledger.columns import Table
from collector.ledger.file import read_ledger_name
from collector.queries.intervals import IntervalReader, take_small_summaries
from collector.queries.part_series import START, PartSeries, dated, has_failures, has_only_left_out, summed_over_time
from collector.queries.rollup_file import Revision, RollupFile
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.model.time_units import HOUR_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.totals import UNSEALED, Totals
from fivenines_core.wire.traffic import UNSPLIT

CACHED_INTERVALS_MAX = 48
OPEN_SECONDS_PER_ROW = 0.001
"""An interval that still receives counts is cached for this long per row, so one of 40,000 rows for 40 s."""
_SEALED = (
    "SELECT start / ?3 * ?3, max(version), max(sealed_at) FROM ("
    "SELECT start, version, sealed_at FROM sealed WHERE start >= ?1 AND start < ?2"
    " UNION ALL SELECT start, version, NULL FROM exports WHERE start >= ?1 AND start < ?2) GROUP BY start ORDER BY start"
)
"""Query for each sealed interval's hour, newest version and time of sealing (NULL if only the history has it)."""


class _Hour(NamedTuple):
    """An hour whose intervals are all sealed. It ``is_local`` if none of them is only in the Parquet history."""

    revision: Revision
    is_local: bool


class _Cached(NamedTuple):
    counts: Table
    expires_at: float


class _Query(NamedTuple):
    """A query for the intervals ``starts``, and how far it has got."""

    database: sqlite3.Connection
    starts: range
    remaining: dict[int, int]
    """The versions of the intervals in SQLite that are still to be read, by start."""
    rolled_up: set[int]
    """The starts of the intervals that roll-ups have given."""


class PartRollups:
    """The reduced counts of one ledger."""

    def __init__(self, folder: Path, intervals: IntervalReader) -> None:
        self._file = RollupFile(folder)
        self._intervals = intervals
        self.parts = PartSeries(intervals.series)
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
        query = _Query(database, starts, remaining=dict(local), rolled_up=set())
        if detail == "summed":
            pieces = [summed_over_time(self._read_all_parts(query), starts.start)]
        elif detail == "failing":
            pieces = list(self._read_failing_parts(query))
        else:
            pieces = list(self._read_large_parts(query))
        return frozenset(query.rolled_up.union(local)), self.parts.totals(kind, pieces)

    def _read_all_parts(self, query: _Query) -> Iterator[Table]:
        """Yield every part's outcomes, in pieces that are to be added up."""
        # An hour's sum cannot be split, so it serves only if the query has the whole hour.
        yield from self._take_rollups(query, "summed", query.starts.start, query.starts.stop)
        for batch in take_small_summaries(query.database, query.remaining, "tables"):
            yield self.parts.outcomes_by_part(np.concatenate([counts for _, _, counts in batch], axis=1))
        for start in sorted(query.remaining):
            yield self._reduce_interval(query.database, start, self.parts.outcomes_by_part)

    def _read_failing_parts(self, query: _Query) -> Iterator[Table]:
        """Yield the parts' dated outcomes, for the intervals in which they have a failure, or only left-out requests."""
        yield from self._take_rollups(query, "failing", *_widened_to_hours(query.starts))
        for start, version, counts in chain.from_iterable(
            take_small_summaries(query.database, query.remaining, "tables")
        ):
            if has_failures(counts).any() or has_only_left_out(counts).any():
                yield dated(self.parts.failing_parts(counts), start, version)
        for start in sorted(query.remaining):
            yield self._reduce_interval(query.database, start, self.parts.failing_parts)

    def _read_large_parts(self, query: _Query) -> Iterator[Table]:
        """Yield dated counts with the small parts added up. Batches cannot serve, as they lack the latencies."""
        yield from self._take_rollups(query, "large", *_widened_to_hours(query.starts))
        for start, version in sorted(query.remaining.items()):
            yield self._cached_large_parts(query.database, start, version)

    def _take_rollups(self, query: _Query, detail: PartDetail, since: int, until: int) -> Iterator[Table]:
        """Yield the up-to-date roll-up of each hour within this time, cut to the query's intervals."""
        for hour, (revision, _) in self._finished_hours(query.database, since, until).items():
            counts = self._file.read(detail, hour, revision)
            if counts is not None:
                wanted = [start for start in _intervals_of(hour) if start in query.starts]
                query.rolled_up.update(wanted)
                for start in wanted:
                    query.remaining.pop(start, None)
                is_whole = len(wanted) == len(_intervals_of(hour))
                yield counts if is_whole else counts[:, np.isin(counts[START], wanted)]

    def _reduce_interval(self, database: sqlite3.Connection, start: int, reduce: Callable[[Table], Table]) -> Table:
        version, counts = self._read_interval(database, start)
        return dated(reduce(counts), start, version)

    def _cached_large_parts(self, database: sqlite3.Connection, start: int, version: int) -> Table:
        cached = self._cache.get((start, version))
        if cached and time.monotonic() < cached.expires_at:
            return cached.counts
        version, counts = self._read_interval(database, start)
        reduced = dated(self.parts.large_parts(counts), start, version)
        seconds = OPEN_SECONDS_PER_ROW * counts.shape[1] if version == UNSEALED else math.inf
        self._cache[start, version] = _Cached(reduced, time.monotonic() + seconds)
        if len(self._cache) > CACHED_INTERVALS_MAX:
            del self._cache[next(iter(self._cache))]
        return reduced

    def _read_interval(self, database: sqlite3.Connection, start: int) -> tuple[int, Table]:
        """Return an interval's newest version and its counts, and take in any new series that they have."""
        version, counts = self._intervals.read_with_exclusions(database, start, max_version=None, summary=True)
        self.parts.update()
        return version, counts

    def _finished_hours(self, database: sqlite3.Connection, since: int, until: float) -> dict[int, _Hour]:
        """Return the hours whose twelve intervals are all sealed and all begin within this time, the oldest first."""
        ledger = read_ledger_name(database)
        hours = {}
        for hour, intervals in groupby(database.execute(_SEALED, (since, until, HOUR_SECONDS)), key=itemgetter(0)):
            _, versions, sealing_times = zip(*intervals, strict=True)
            if len(versions) == len(_intervals_of(hour)):
                last_sealed_at = max((at for at in sealing_times if at is not None), default=None)
                # A stored roll-up is outdated once the ledger's name, the details or an interval's version differ.
                revision = Revision(f"{ledger} {self.details()} {list(versions)}", last_sealed_at)
                hours[hour] = _Hour(revision, is_local=None not in sealing_times)
        return hours

    # --- Writing ---

    def due_hours(self, database: sqlite3.Connection) -> list[int]:
        """Return the hours whose roll-up is missing or outdated, the newest first."""
        if not _has_parts(database):
            return []
        self._intervals.read_new_series(database)
        stored = self._file.revisions()
        hours = self._finished_hours(database, 0, math.inf)
        return [
            hour
            for hour, (revision, is_local) in reversed(hours.items())
            if is_local and not revision.matches(stored.get(hour))
        ]

    def roll_up(self, database: sqlite3.Connection, hour: int) -> None:
        """Reduce an hour and store it. Raises ``sqlite3.Error``, or ``ValueError`` if an interval is damaged."""
        before = self._finished_hours(database, hour, hour + HOUR_SECONDS).get(hour)
        pieces: dict[PartDetail, list[Table]] = {detail: [] for detail in self.details()}
        for start in _intervals_of(hour):
            version, counts = self._read_interval(database, start)
            pieces["failing"].append(dated(self.parts.failing_parts(counts), start, version))
            pieces["summed"] = [summed_over_time([*pieces["summed"], self.parts.outcomes_by_part(counts)], hour)]
            if "large" in pieces:
                pieces["large"].append(dated(self.parts.large_parts(counts), start, version))
        # If an interval was corrected meanwhile, nothing is stored, and the hour is still due in the next round.
        has_changed = self._finished_hours(database, hour, hour + HOUR_SECONDS).get(hour) != before
        if before and before.is_local and not has_changed:
            rollups = {detail: np.concatenate(of_detail, axis=1) for detail, of_detail in pieces.items()}
            self._file.write(hour, before.revision, rollups, _oldest_interval(database))


def _has_parts(database: sqlite3.Connection) -> bool:
    """Return whether any service in the ledger is divided into parts."""
    query = "SELECT 1 FROM series WHERE [table] LIKE '%/%' AND [table] NOT LIKE ? AND vantage != 'canary' LIMIT 1"
    return database.execute(query, (f"%/{UNSPLIT}",)).fetchone() is not None


def _widened_to_hours(starts: range) -> tuple[int, int]:
    return starts.start // HOUR_SECONDS * HOUR_SECONDS, math.ceil(starts.stop / HOUR_SECONDS) * HOUR_SECONDS


def _intervals_of(hour: int) -> range:
    return range(hour, hour + HOUR_SECONDS, INTERVAL_SECONDS)


def _oldest_interval(database: sqlite3.Connection) -> int:
    query = "SELECT min(start) FROM (SELECT min(start) AS start FROM sealed UNION SELECT min(start) FROM exports)"
    (oldest,) = database.execute(query).fetchone()
    return int(oldest)

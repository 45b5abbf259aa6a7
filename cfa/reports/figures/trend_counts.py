"""Sum the ledger's five-minute counts by week, by day and by hour of the week, for trends (pure).

The input arrives in chunks. Memory grows with services × weeks, not with the number of intervals.
"""

from typing import Any, NamedTuple, Self

import numpy as np
from numpy.typing import NDArray

from cfa.reports.model.period import Period
from cfa.reports.model.report import source_name, source_rank
from cfa.statistics.counting import good_and_bad, is_counted
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.resources import is_check, service_of_key
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.totals import TotalKey, Totals

HOURS_PER_WEEK = 168
GOOD, BAD = range(2)
NO_ROW = -1


class _CandidateSource(NamedTuple):
    """A source of a service's counts. Candidates compare as tuples, and the greatest is preferred.

    ``last_week`` is the index of the last week in which it has requests. A higher ``quality`` is a better source.
    """

    last_week: int
    quality: int
    row: int
    source: str


class HourCounts(NamedTuple):
    """For each hour from Monday 00:00 on, its requests and the number of weeks in which any of them failed."""

    good: Ints
    bad: Ints
    failed_weeks: Ints


class TrendCounts:
    """The counts of the ``week_count`` weeks up to ``until``, and of the error budget's 30 days.

    Each service and source has a *row*. Database tables that belong to no service share the service None.
    The starts of the weeks and of the days cut time into *bins*, and the sums are indexed by row, good or bad, and bin.
    It needs the ledger from ``since`` onwards.
    """

    def __init__(self, until: int, week_count: int, zone: str) -> None:
        self.until = until
        self.weeks = Period.week_of(until - 1, zone).weeks(week_count)
        self._week_edges = [*(week.start for week in self.weeks), until]
        self._day_edges = range(until - int(BUDGET_SECONDS), until + 1, DAY_SECONDS)
        self._edges = np.array(sorted({*self._week_edges, *self._day_edges}))
        self.since = int(self._edges[0])
        self._bin_of_interval = (
            np.searchsorted(self._edges, np.arange(self.since, until, INTERVAL_SECONDS), side="right") - 1
        )
        self._rows: dict[tuple[str | None, str], int] = {}
        self._key_rows: dict[TotalKey, int] = {}
        self._sums = np.zeros((0, 2, len(self._edges) - 1), dtype=np.int64)
        self._good_by_hour = np.zeros((0, HOURS_PER_WEEK), dtype=np.int64)
        self._bad_by_hour = np.zeros((0, HOURS_PER_WEEK), dtype=np.int64)
        self._has_failed: NDArray[np.bool_] = np.zeros((0, week_count, HOURS_PER_WEEK), dtype=np.bool_)

    def add(self, totals: Totals) -> None:
        """Add sums by resource. Sums by zone and check can stand in for them, but only for the service None."""
        self._key_rows |= {key: self._row_of(key) for key in totals.keys if key not in self._key_rows}
        row_of_key = np.array([self._key_rows[key] for key in totals.keys], dtype=np.int64)
        # From here on, each array has an entry for each of the ledger's sums: its row here, its start and its counts.
        rows = row_of_key[totals.key]
        self._make_room()
        starts, (good, bad) = totals.start, good_and_bad(totals)
        is_wanted = (rows != NO_ROW) & (starts >= self.since) & (starts < self.until)
        if not is_wanted.any():
            return
        # Unwanted entries stay in the arrays. Clipping gives them some valid position, to which they then add zero.
        bins = self._bin_of_interval.take((starts - self.since) // INTERVAL_SECONDS, mode="clip")
        positions = np.ravel_multi_index((rows, GOOD, bins), self._sums.shape, mode="clip")
        np.add.at(self._sums.reshape(-1), positions, good * is_wanted)  # add.at is fast only in one dimension
        failing = np.flatnonzero(is_wanted & (bad > 0))
        np.add.at(self._sums[:, BAD], (rows[failing], bins[failing]), bad[failing])
        in_weeks = np.flatnonzero(is_wanted & (starts >= self.weeks[0].start))
        if len(in_weeks):
            self._add_by_hour(rows[in_weeks], starts[in_weeks], good[in_weeks], bad[in_weeks])

    def merge(self, other: Self) -> None:
        """Add the counts of another part of the same weeks."""
        rows = [self._rows.setdefault(series, len(self._rows)) for series in other._rows]
        self._make_room()
        self._sums[rows] += other._sums
        self._good_by_hour[rows] += other._good_by_hour
        self._bad_by_hour[rows] += other._bad_by_hour
        self._has_failed[rows] |= other._has_failed

    def _make_room(self) -> None:
        if (missing := len(self._rows) - len(self._sums)) > 0:
            self._sums = _with_empty_rows(self._sums, missing)
            self._good_by_hour = _with_empty_rows(self._good_by_hour, missing)
            self._bad_by_hour = _with_empty_rows(self._bad_by_hour, missing)
            self._has_failed = _with_empty_rows(self._has_failed, missing)

    def _row_of(self, key: TotalKey) -> int:
        if not is_counted(key) or (key.resource is None and is_check(key.operation)):
            return NO_ROW
        series = service_of_key(key), source_name(key.source.value, key.level.value)
        return self._rows.setdefault(series, len(self._rows))

    def _add_by_hour(self, rows: Ints, starts: Ints, good: Ints, bad: Ints) -> None:
        hours = self._hours_of_week(starts)
        positions = rows * HOURS_PER_WEEK + hours
        np.add.at(self._good_by_hour.reshape(-1), positions, good)
        failing = np.flatnonzero(bad)
        np.add.at(self._bad_by_hour.reshape(-1), positions[failing], bad[failing])
        weeks = np.searchsorted(self._week_edges, starts[failing], side="right") - 1
        self._has_failed[rows[failing], weeks, hours[failing]] = True

    def _hours_of_week(self, starts: Ints) -> Ints:
        """Return the local hour of each start, from Monday 00:00 on. Many share an interval, which is converted once."""
        intervals = range(int(starts.min()), int(starts.max()) + 1, INTERVAL_SECONDS)
        local_times = map(self.weeks[0].local, intervals)
        of_interval = np.array([at.weekday() * 24 + at.hour for at in local_times], dtype=np.int64)
        hours: Ints = of_interval[(starts - intervals.start) // INTERVAL_SECONDS]
        return hours

    def preferred_rows(self) -> dict[str | None, tuple[str, int]]:
        """Return the source and row of each service with requests: its best source in the last week that has any."""
        candidates: dict[str | None, list[_CandidateSource]] = {}
        for (service, source), row in self._rows.items():
            weeks_with_requests = np.flatnonzero(self.by_week(row).any(axis=0))
            if len(weeks_with_requests):
                candidate = _CandidateSource(
                    last_week=int(weeks_with_requests[-1]), quality=-source_rank(source), row=row, source=source
                )
                candidates.setdefault(service, []).append(candidate)
        preferred = {}
        # This order affects no service's choice of source.
        for service in sorted(candidates, key=lambda service: min(candidates[service])):
            best = max(candidates[service])
            preferred[service] = (best.source, best.row)
        return preferred

    def by_week(self, row: int) -> Ints:
        """Return two arrays, the good and the bad requests of each week, oldest first."""
        return self._sum_between(row, self._week_edges)

    def by_day(self, row: int) -> Ints:
        """Return the good and the bad requests of each 24 hours of the last 30 days, oldest first."""
        return self._sum_between(row, list(self._day_edges))

    def by_hour(self, row: int) -> HourCounts:
        """Return the counts by hour of the week."""
        return HourCounts(self._good_by_hour[row], self._bad_by_hour[row], self._has_failed[row].sum(axis=0))

    def _sum_between(self, row: int, edges: list[int]) -> Ints:
        sums: Ints = np.add.reduceat(self._sums[row], np.searchsorted(self._edges, edges[:-1]), axis=1)
        return sums


def _with_empty_rows(array: NDArray[Any], count: int) -> NDArray[Any]:
    return np.concatenate([array, np.zeros((count, *array.shape[1:]), array.dtype)])

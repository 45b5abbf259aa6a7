"""Read the rows that prove a customer's figure, and join them into outages and series (pure).

A report has a row for each interval with a failure, which is too many to read. So the rows of each outage become one
row, and so does each *series*: consecutive rows outside the outages that count in the same way.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from itertools import starmap, zip_longest
from math import ceil, floor
from typing import NamedTuple

import msgspec

from fivenines_core.wire.interval import BAD_MINUTE_PERCENT

MAX_LEFT_OUT_PAUSE_SECONDS = 3_600
"""The longest pause within a series of rows that the contract leaves out. Any other series has no pauses."""


class Row(NamedTuple):
    """An interval with a failure, or several of them joined.

    The rows of a whole service have no counts of requests. ``excuse`` is empty unless planned work or an exclusion
    applies, and ``is_counted`` is false outside the contract's hours or its period.
    """

    start: int
    seconds: int
    requests: float | None
    failed_requests: float | None
    checks_seconds: float
    excuse: str
    is_counted: bool
    downtime_seconds: float
    recorded: str | None = None
    """What the customer reads about downtime that an operator has recorded."""
    has_all_requests: bool = True
    """False if it spans intervals without a failure. Those have no row, so their requests are not known."""
    services: Sequence[str] = ()
    """For an outage of a line that combines several services or parts, those that it hit."""

    @property
    def end(self) -> int:
        """The end of the last interval."""
        return self.start + self.seconds


class ProofColumns(msgspec.Struct, frozen=True):
    """The rows of one service or part, as a report stores them."""

    service: str
    start: list[int]
    seconds: list[int]
    requests: list[float | None]
    failed_requests: list[float]
    checks_seconds: list[float]
    excuse: list[str]
    is_counted: list[bool]
    downtime_seconds: list[float]
    recorded: list[str] = []

    def rows(self) -> list[Row]:
        """Return the rows in order of time."""
        # The columns are in the order of the fields of a row. An empty column gives None in every row.
        columns = [getattr(self, name) for name in self.__struct_fields__ if name != "service"]
        return list(starmap(Row, zip_longest(*columns)))


class ListedDowntime(msgspec.Struct, frozen=True):
    """A row of the customer's report. The kind ``counted`` sums up the scattered failures, and any other is an outage."""

    service: str
    kind: str
    began_at: float
    ended_at: float
    downtime_seconds: float
    services: list[str] = []


class ReportProof(msgspec.Struct, frozen=True):
    """The fields of a customer's report that the console needs."""

    time_zone: str
    accounting: list[str]
    proof: list[ProofColumns] = []
    downtime: list[ListedDowntime] = []

    def outages_of(self, service: str) -> list[ListedDowntime]:
        """Return the outages that the customer reads."""
        return [row for row in self.downtime if row.service == service and row.kind != "counted"]


def with_outages_joined(rows: Sequence[Row], outages: Iterable[ListedDowntime]) -> list[Row]:
    """Return one row for each of the report's outages, and one for each series of other intervals, in order of time."""
    joined = []
    in_outages: set[Row] = set()
    for outage in outages:
        first = bisect_right(rows, outage.began_at, key=lambda row: row.end)
        stop = bisect_left(rows, outage.ended_at, key=lambda row: row.start)
        overlapping = rows[first:stop]
        # A row that is wholly excused is not joined, so that an exclusion within an outage stays visible.
        outage_rows = [row for row in overlapping if row.downtime_seconds or not row.excuse]
        if outage_rows:
            joined.append(_as_outage(outage_rows, outage))
            in_outages.update(outage_rows)
    joined += series_of(row for row in rows if row not in in_outages)
    return sorted(joined, key=lambda row: row.start)


def _as_outage(rows: Sequence[Row], outage: ListedDowntime) -> Row:
    start = floor(outage.began_at)
    return _joined(rows)._replace(
        start=start,
        seconds=ceil(outage.ended_at) - start,
        downtime_seconds=outage.downtime_seconds,
        is_counted=True,
        excuse="",
        services=outage.services,
        recorded="; ".join(dict.fromkeys(row.recorded for row in rows if row.recorded)) or None,
    )


def series_of(rows: Iterable[Row]) -> list[Row]:
    """Return one row for each series of intervals that count alike."""
    series: list[list[Row]] = []
    for row in rows:
        if series and _continues(series[-1][-1], row):
            series[-1].append(row)
        else:
            series.append([row])
    return [_joined(each) for each in series]


def _continues(previous: Row, row: Row) -> bool:
    """Return whether a row belongs to the same series as the one before it."""
    # The report does not list an outage that was excluded or lies outside the contract's hours, so its rows are joined
    # here. Allowing a pause keeps it from falling apart wherever an interval had no failure.
    is_left_out = not row.downtime_seconds and (row.excuse or not row.is_counted)
    pause_seconds = MAX_LEFT_OUT_PAUSE_SECONDS if is_left_out else 0
    return row.start - previous.end <= pause_seconds and _kind(previous) == _kind(row)


def _kind(row: Row) -> tuple[bool, str, str | None, bool, bool]:
    """Return what all rows of a series have in common."""
    # A busy customer has a failed request in every interval. Their outages must not vanish in one long series.
    is_outage = 100 * row.downtime_seconds >= BAD_MINUTE_PERCENT * row.seconds
    return row.is_counted, row.excuse, row.recorded, row.downtime_seconds > 0, is_outage


def _joined(rows: Sequence[Row]) -> Row:
    has_counts = rows[0].failed_requests is not None
    seconds = rows[-1].end - rows[0].start
    return rows[0]._replace(
        seconds=seconds,
        requests=sum(row.requests or 0 for row in rows) if has_counts else None,
        has_all_requests=sum(row.seconds for row in rows if row.requests) == seconds,
        failed_requests=sum(row.failed_requests or 0 for row in rows) if has_counts else None,
        checks_seconds=sum(row.checks_seconds for row in rows),
        downtime_seconds=sum(row.downtime_seconds for row in rows),
    )


def costliest_first(row: Row) -> tuple[float, bool, int]:
    """Return a key that puts the most downtime first, and then what has an excuse."""
    return -row.downtime_seconds, not row.excuse, row.start

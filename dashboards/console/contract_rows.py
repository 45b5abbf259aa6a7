"""Read the rows that prove a customer's figure, and join them into series (pure)."""

from collections.abc import Iterable, Sequence
from itertools import starmap, zip_longest
from typing import NamedTuple

import msgspec

from fivenines_core.wire.interval import BAD_MINUTE_PERCENT


class Row(NamedTuple):
    """An interval with a failure, or several of them. A whole service has no counts of requests."""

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
        columns = [getattr(self, name) for name in Row._fields]
        return list(starmap(Row, zip_longest(*columns)))


class ReportProof(msgspec.Struct, frozen=True):
    """The fields of a customer's report that the console needs. Those sent by releases up to 0.4.0 have no ``proof``."""

    time_zone: str
    accounting: list[str]
    proof: list[ProofColumns] = []


def series_of(rows: Iterable[Row]) -> list[Row]:
    """Return one row for each series of intervals that follow without a break, and that count alike."""
    series: list[list[Row]] = []
    for row in rows:
        if series and _continues(series[-1][-1], row):
            series[-1].append(row)
        else:
            series.append([row])
    return [_joined(each) for each in series]


def _continues(previous: Row, row: Row) -> bool:
    return previous.end == row.start and _kind(previous) == _kind(row)


def _kind(row: Row) -> tuple[bool, str, str | None, bool, bool]:
    # A busy customer has a failed request in every interval. Their outages must not vanish in one long series.
    is_outage = 100 * row.downtime_seconds >= BAD_MINUTE_PERCENT * row.seconds
    return row.is_counted, row.excuse, row.recorded, row.downtime_seconds > 0, is_outage


def _joined(rows: Sequence[Row]) -> Row:
    has_counts = rows[0].failed_requests is not None
    return rows[0]._replace(
        seconds=sum(row.seconds for row in rows),
        requests=sum(row.requests or 0 for row in rows) if has_counts else None,
        failed_requests=sum(row.failed_requests or 0 for row in rows) if has_counts else None,
        checks_seconds=sum(row.checks_seconds for row in rows),
        downtime_seconds=sum(row.downtime_seconds for row in rows),
    )


def costliest_first(row: Row) -> tuple[float, bool, int]:
    """Return a key that puts the most downtime first, and then what has an excuse."""
    return -row.downtime_seconds, not row.excuse, row.start

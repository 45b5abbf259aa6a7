"""Exclusions: time spans that an operator takes out of the availability statistics afterwards (pure).

An exclusion names a time span, and can be limited to a zone, resource or other dimension. Nothing is erased. Each
five-minute interval that the span overlaps is stored again as a new version, in which the matching counts have the flag
:data:`collector.ledger.columns.EXCLUDED`. Undoing the exclusion makes a further version without the flag.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from collector.ledger.columns import EXCLUDED, FLAG_BITS, ID, UNTRUSTED, Table, sum_tables
from fivenines_core.model.resources import service_of
from fivenines_core.wire.categories import Level, Source
from fivenines_core.wire.counts import counts_of
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.series import Reading, Series
from fivenines_core.wire.stored_names import stored_value

WHERE: tuple[str, ...] = ("vantage", "zone", "endpoint", "host", "table", "operation", "service")
"""The dimensions that an exclusion may be limited to."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Exclusion:
    """An exclusion of all intervals that overlap ``[start, end)``, for the series that match ``where``.

    ``where`` holds pairs of dimension and value. An undoing is a record of this class too: ``undoes`` is then the id of
    the exclusion that it cancels.
    """

    start: float
    end: float
    where: tuple[tuple[str, str], ...] = ()
    reason: str
    who: str
    made_at: float
    undoes: int | None = None
    id: int | None = None

    def __post_init__(self) -> None:
        if not 0 <= self.start < self.end:
            raise ValueError("an exclusion's end must be after its start")
        if not self.reason.strip() or not self.who.strip():
            raise ValueError("an exclusion needs an author and a reason")
        if unknown := [name for name, _ in self.where if name not in WHERE]:
            raise ValueError(f"{', '.join(unknown)}: an exclusion can be limited by {', '.join(WHERE)}")

    @property
    def first(self) -> int:
        """The start of the first interval that it touches."""
        return interval_of(self.start)

    @property
    def last(self) -> int:
        """The start of the last interval that it touches."""
        return interval_of(self.end - 1e-6)

    def touches(self, start: int) -> bool:
        """Return whether it overlaps the interval that begins at ``start``, which is then excluded entirely."""
        return self.start < start + INTERVAL_SECONDS and start < self.end

    def matches(self, series: Series) -> bool:
        """Return whether the series has all the dimension values in ``where``."""
        service = service_of(series.resource, series.operation)
        return all(
            (service if name == "service" else stored_value(series, name)) == value for name, value in self.where
        )


def select_in_force(exclusions: Iterable[Exclusion]) -> list[Exclusion]:
    """Return the exclusions that have not been undone."""
    records = list(exclusions)
    undone = {record.undoes for record in records if record.undoes is not None}
    return [record for record in records if record.undoes is None and record.id not in undone]


def find_excluded_ids(
    exclusions: Sequence[Exclusion], start: int, series_with_ids: Iterable[tuple[int, Series]]
) -> list[int]:
    """Return the ids of the series whose counts are excluded in the interval that begins at ``start``."""
    applicable = [exclusion for exclusion in exclusions if exclusion.touches(start)]
    if not applicable:
        return []
    return [number for number, series in series_with_ids if any(exclusion.matches(series) for exclusion in applicable)]


def flag_excluded(table: Table, ids: Sequence[int]) -> Table:
    """Return ``table`` with exactly the series ``ids`` flagged as excluded, replacing earlier exclusion flags."""
    flagged = table.copy()
    flagged[FLAG_BITS] &= UNTRUSTED
    if ids:
        flagged[FLAG_BITS][np.isin(flagged[ID], np.array(ids, dtype=np.int64))] |= EXCLUDED
    return sum_tables([flagged])  # joins the rows that now have the same series and flags


def select_excluded_readings(exclusions: Sequence[Exclusion], readings: Sequence[Reading]) -> tuple[Reading, ...]:
    """Return the new readings that fall under an exclusion (:attr:`fivenines_core.wire.series.FeedEntry.excluded`)."""
    starts = {interval_of(reading.at) for reading in readings} if exclusions else set()
    applicable = [exclusion for exclusion in exclusions if any(map(exclusion.touches, starts))]  # usually few or none
    if not applicable:
        return ()
    return tuple(
        Reading(series=reading.series, at=interval_of(reading.at), counts=reading.counts)
        for reading in readings
        if _is_canary_attempt(reading.series)
        and any(e.touches(interval_of(reading.at)) and e.matches(reading.series) for e in applicable)
    )


def diff_excluded(
    start: int, table: Table, ids: Sequence[int], get_series: Callable[[int], Series]
) -> Iterator[Reading]:
    """Yield the change in excluded counts if exactly the series ``ids`` of ``table`` are excluded.

    Counts are positive where newly excluded and negative where no longer excluded. ``start`` is the table's interval.
    """
    trusted = table[:, table[FLAG_BITS] & UNTRUSTED == 0]
    was_excluded = trusted[FLAG_BITS] & EXCLUDED > 0
    is_excluded = np.isin(trusted[ID], np.array(ids, dtype=np.int64))
    for sign, changed in ((1, is_excluded & ~was_excluded), (-1, was_excluded & ~is_excluded)):
        for number, _, *row_counts in trusted[:, changed].T.tolist():
            if _is_canary_attempt(get_series(number)):
                counts = {outcome: sign * count for outcome, count in counts_of(tuple(row_counts)).items()}
                yield Reading(series=get_series(number), at=start, counts=counts)


def _is_canary_attempt(series: Series) -> bool:
    """Return whether the series counts canary attempts, the only kind in the alarm engine's rolling statistics."""
    return series.source is Source.CANARY and series.level is Level.ATTEMPT

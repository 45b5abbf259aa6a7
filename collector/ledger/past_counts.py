"""Hold the five-minute counts that one source has read back from log files or from Prometheus (pure)."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np
from msgspec import structs
from numpy.typing import NDArray

from collector.ledger.columns import COLUMNS, COUNTS, ID, Table
from fivenines_core.model.resources import owner_of, without_owner
from fivenines_core.model.spans import Span, clip
from fivenines_core.model.time_units import HOUR_SECONDS
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.progress import LostTime
from fivenines_core.wire.series import PartReadings, Series
from fivenines_core.wire.totals import Totals

START, SERIES, GOOD, FAILED, REFUSED = range(5)
_OUTCOMES = {GOOD: Outcome.SUCCESS, FAILED: Outcome.SERVER_FAULT}


@dataclass(frozen=True, slots=True)
class PastCounts:
    """The counts of the time ``span``. ``watched`` are the times within it for which the source has results.

    Each of the ``rows`` has an interval's ``START``, an index into ``series``, and the ``GOOD`` and ``FAILED`` requests.
    Those that were ``REFUSED`` with 4xx serve only to find the gaps of single tenants.
    """

    span: Span
    watched: Sequence[Span]
    series: Sequence[Series]
    rows: NDArray[np.int64]
    slots: Totals | None = None
    """The slots of these counts. An interval that other counts may share needs all its rows, the healthy ones too."""
    samples: Sequence[PartReadings] = ()
    """The single samples behind those slots, if they come from Prometheus."""
    holes: Collection[Span] = ()
    """The times without samples, over which the next sample's requests are spread.

    No piece ends within one. If reading stopped after that piece, the rest of those requests would be lost.
    """
    unscraped: Sequence[Span] = ()
    """The times in which a server could not be scraped and its requests are lost. They may reach beyond ``span``."""
    lost: Sequence[LostTime] = ()
    """The times that a log's files lack. They may reach beyond ``span`` too."""

    def pieces(self, rows_max: int) -> Iterator[PastCounts]:
        """Divide the time into pieces of about so many rows, the newest first."""
        since, until = self.span
        newest_first = np.sort(self.rows[:, START])[::-1]
        # Cut at the interval of every ``rows_max``-th row. Each piece runs from its cut to the previous piece's.
        cuts = {float(start) for start in newest_first[rows_max::rows_max] if start > since}
        cuts = {cut for cut in cuts if not any(start < cut < end for start, end in self.holes)}
        for cut in sorted({since, *cuts}, reverse=True):
            is_inside = (interval_of(cut) <= self.rows[:, START]) & (self.rows[:, START] < until)
            slots = self.slots
            if slots is not None:
                starts = np.maximum(slots.start, interval_of(since))  # the first sample may reach further back
                slots = slots.take((interval_of(cut) <= starts) & (starts < until))
            samples = [sample for sample in self.samples if cut <= max(sample.at, since) < until]
            watched = clip(self.watched, cut, until)
            rows = self.rows[is_inside]
            yield replace(self, span=(cut, until), watched=watched, rows=rows, slots=slots, samples=samples)
            until = cut

    def lost_within(self) -> Iterator[LostTime]:
        """Yield what is ``lost`` of this time."""
        for time in self.lost:
            yield from (
                replace(time, start=start, end=end) for start, end in clip([(time.start, time.end)], *self.span)
            )

    def tables(self) -> Iterator[tuple[int, Table]]:
        """Yield each interval's start and counts. In place of a series' id, the table has its index."""
        for start in np.unique(self.rows[:, START]).tolist():
            rows = self.rows[self.rows[:, START] == start]
            table = np.zeros((COLUMNS, len(rows)), np.int64)
            table[ID] = rows[:, SERIES]
            count_columns = table[COUNTS]
            for column, outcome in _OUTCOMES.items():
                count_columns[OUTCOMES.index(outcome)] = rows[:, column]
            count_columns[OUTCOMES.index(Outcome.CUSTOMER_FAULT)] = rows[:, REFUSED]
            yield start, table

    def hourly_sums(self) -> Iterator[PartReadings]:
        """Yield the counts of each hour by part, dated at its first interval."""
        parts = [without_owner(series.resource) for series in self.series]
        hours = self.rows[:, START] // HOUR_SECONDS
        for hour in np.unique(hours):
            rows = self.rows[hours == hour]
            counts: defaultdict[Outcome, Counter[str]] = defaultdict(Counter)
            for column, outcome in _OUTCOMES.items():
                sums = np.bincount(rows[:, SERIES], rows[:, column])
                for index in np.flatnonzero(sums).tolist():
                    counts[outcome][parts[index]] += int(sums[index])
            series = structs.replace(self.series[0], resource=owner_of(self.series[0].resource))
            yield PartReadings(series=series, at=int(rows[:, START].min()), counts=dict(counts))

"""One scope's request counts in each five-minute interval of a report, as arrays (pure)."""

from collections.abc import Collection
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cfa.reports.model.sla import ERRORS
from cfa.statistics.counting import PROCESSED
from fivenines_core.wire.arrays import Ints, Mask
from fivenines_core.wire.categories import BAD, Outcome
from fivenines_core.wire.counts import OUTCOMES


class IntervalCounts(NamedTuple):
    """Request counts with one entry for each interval. ``has_data`` marks the intervals that the ledger has a row for.

    ``processed`` and ``errors`` follow the SLA's definitions, ``good`` and ``bad`` the customer view. ``unanswered`` is
    the subset of ``bad`` that got no response: timeouts and unreachable servers.
    """

    has_data: Mask
    processed: Ints
    errors: Ints
    good: Ints
    bad: Ints
    unanswered: Ints
    excluded: Ints


class ScopeCounts:
    """Accumulates a scope's counts by outcome and interval, in the narrowest integers that hold them."""

    def __init__(self, intervals: int) -> None:
        self.has_data: Mask = np.zeros(intervals, dtype=np.bool_)
        self._by_outcome: dict[Outcome, NDArray[np.integer]] = {}

    def add(self, intervals: Ints, counts: NDArray[np.integer]) -> None:
        """Add ledger rows: the index of each one's interval, and their counts with a line for each outcome."""
        self.has_data[intervals] = True
        for index in np.flatnonzero(counts.any(axis=1)).tolist():
            sums = self._sum_of([OUTCOMES[index]])
            np.add.at(sums, intervals, counts[index].astype(np.int64, copy=False))
            # The negative argument makes NumPy choose a signed type.
            self._by_outcome[OUTCOMES[index]] = sums.astype(np.min_scalar_type(-sums.max() - 1))

    def by_interval(self) -> IntervalCounts:
        """Return the counts that the report's formulas use."""
        return IntervalCounts(
            has_data=self.has_data,
            processed=self._sum_of(PROCESSED),
            errors=self._sum_of(ERRORS),
            good=self._sum_of([Outcome.SUCCESS]),
            bad=self._sum_of(BAD),
            unanswered=self._sum_of(BAD - PROCESSED),
            excluded=self._sum_of([outcome for outcome in OUTCOMES if outcome.is_excluded]),
        )

    def _sum_of(self, outcomes: Collection[Outcome]) -> Ints:
        sums = np.zeros(len(self.has_data), dtype=np.int64)
        for outcome, counts in self._by_outcome.items():
            if outcome in outcomes:
                sums += counts
        return sums

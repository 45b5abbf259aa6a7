"""Estimate how much downtime each failed request causes, without applying the rules (pure).

The estimate only chooses the kinds of request that are worth a closer look. No figure comes from it.
"""

import numpy as np
from numpy.typing import NDArray

from collector.ledger.grouping import firsts_of_runs
from collector.logs.interval_sums import Sums
from fivenines.log_report.kind_tally import WHOLE_SERVICE
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import INTERVAL_SECONDS

LONE_FAILURE_SECONDS = 30.0
"""About the most that a failure costs outside a run."""


class FailureCosts:
    """The costs of the failures in some ``sums``, which are in order of time."""

    def __init__(self, sums: Sums) -> None:
        self._sums = sums
        # numpy sorts short integers fastest. A log has at most ``HIGHEST_PARTS_MAX`` parts, which they can hold.
        self._by_part = sums.part.astype(np.uint16).argsort(kind="stable")
        self._sorted_parts = sums.part[self._by_part]

    def seconds(self, part: int, wanted_starts: Ints) -> NDArray[np.float64]:
        """Return the cost of one of a part's failures in each of these intervals, or 0 in those that the sums lack.

        A failure costs its share of its interval. In a run without any success, it also costs the silence that follows.
        """
        own = self._sums_of(part)
        if not len(own.start):
            return np.zeros(len(wanted_starts))
        firsts = firsts_of_runs(own.start)
        starts = own.start[firsts]
        good = np.add.reduceat(own.good, firsts)
        requests = good + np.add.reduceat(own.failed, firsts)
        seconds = np.minimum(INTERVAL_SECONDS / requests, LONE_FAILURE_SECONDS)
        # These intervals have no success, and neither has the next one with a request.
        in_run = np.flatnonzero((good[:-1] == 0) & (good[1:] == 0))
        seconds[in_run] = np.diff(starts)[in_run] / requests[in_run]
        nearest = starts.searchsorted(wanted_starts).clip(max=len(starts) - 1)
        return np.where(starts[nearest] == wanted_starts, seconds[nearest], 0.0)

    def _sums_of(self, part: int) -> Sums:
        if part == WHOLE_SERVICE:
            return self._sums
        first, stop = self._sorted_parts.searchsorted([part, part + 1])
        return Sums._make(column[self._by_part[first:stop]] for column in self._sums)

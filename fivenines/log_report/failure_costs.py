"""Estimate how much downtime each failed request causes, without applying the rules (pure).

The estimate only chooses the kinds of request that are worth a closer look. No figure comes from it.
"""

import numpy as np
from numpy.typing import NDArray

from collector.logs.interval_sums import Sums
from fivenines.log_report.kind_tally import WHOLE_SERVICE
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import INTERVAL_SECONDS

LONE_FAILURE_SECONDS = 30.0
"""About the most that a failure costs outside a run."""


def seconds_per_failure(sums: Sums, part: int, wanted_starts: Ints) -> NDArray[np.float64]:
    """Return the cost of one of a part's failures in each of these intervals, or 0 in those that ``sums`` lacks.

    A failure costs its share of its interval. In a run without any success, it also costs the silence that follows.
    """
    own = sums if part == WHOLE_SERVICE else Sums._make(column[sums.part == part] for column in sums)
    starts, indexes = np.unique(own.start, return_inverse=True)
    if not len(starts):
        return np.zeros(len(wanted_starts))
    good = np.bincount(indexes, own.good)
    requests = good + np.bincount(indexes, own.failed)
    seconds = np.minimum(INTERVAL_SECONDS / requests, LONE_FAILURE_SECONDS)
    # These intervals have no success, and neither has the next one with a request.
    in_run = np.flatnonzero((good[:-1] == 0) & (good[1:] == 0))
    seconds[in_run] = np.diff(starts)[in_run] / requests[in_run]
    nearest = starts.searchsorted(wanted_starts).clip(max=len(starts) - 1)
    return np.where(starts[nearest] == wanted_starts, seconds[nearest], 0.0)

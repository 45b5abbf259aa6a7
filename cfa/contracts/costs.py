"""Say what each interval costs under a contract (pure). The formulas of a customer's workbook do the same.

Each array has an entry for each row of a :class:`cfa.contracts.intervals.Grid`.
"""

import numpy as np

from cfa.contracts.intervals import Grid, RowCounts
from cfa.uptime.requests.counts import divided
from cfa.uptime.requests.downtime import Array
from fivenines_core.model.contracts import Counting

SHARE_DIGITS = 9
"""A share is rounded before it is compared, so that exactly 5 % is neither more nor less than that."""


def failed_seconds(grid: Grid, counts: RowCounts, counting: Counting) -> Array:
    """Return the share of each row's requests that failed, as seconds of the row. Too few requests cost nothing."""
    has_enough = counts.requests >= counting.min_requests * grid.seconds / counting.row_seconds
    return np.asarray(divided(counts.failed, counts.requests) * has_enough * grid.seconds)


def downtime_seconds(grid: Grid, failed: Array, counting: Counting) -> Array:
    """Return each row's downtime, given the seconds that have ``failed`` in it by its worst source."""
    threshold = counting.down_at
    if threshold is None:
        return failed
    shares = (failed / grid.seconds).round(SHARE_DIGITS)
    is_down = shares > threshold.share if threshold.must_exceed else shares >= threshold.share
    seconds = grid.seconds * is_down
    series = series_of(grid, is_down)
    has_lasted = np.bincount(series, seconds)[series] >= counting.min_outage_seconds
    return np.asarray(seconds * has_lasted)


def series_of(grid: Grid, is_down: Array) -> Array:
    """Return a number for each row. Those that are down without a break share theirs, and no others do."""
    continues = np.zeros(len(is_down), bool)
    continues[1:] = is_down[1:] & is_down[:-1] & (grid.start[1:] == grid.end[:-1])
    return np.cumsum(~continues)

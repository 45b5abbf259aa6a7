"""Work out what a line's unknown times could add to its downtime under a contract by intervals (pure)."""

from collections.abc import Sequence
from copy import replace
from math import floor, inf

from cfa.contracts.costs import downtime_seconds
from cfa.contracts.counted_time import CountedTime
from cfa.contracts.gap_costs import counted_as_down
from cfa.contracts.interval_costs import Costs
from cfa.contracts.intervals import Grid
from cfa.uptime.requests.downtime import overlap_seconds
from fivenines_core.model.contracts import Counting
from fivenines_core.model.spans import Span, intersect, length, union


def added_by(unknown: Sequence[Span], grid: Grid, costs: Costs, counting: Counting, time: CountedTime) -> float:
    """Return how much more downtime there would be if everything had failed in the ``unknown`` times."""
    if not unknown:
        return 0.0
    times = list(unknown)
    if counting.down_at and counting.min_outage_seconds:
        # An outage that is too short by itself may have gone on in the unknown time.
        is_failing = downtime_seconds(grid, costs.failed_seconds, replace(counting, min_outage_seconds=0)) > 0
        times += zip(grid.start[is_failing].tolist(), grid.end[is_failing].tolist(), strict=True)
    down = intersect(counted_as_down(tuple(union(times)), counting, time.start), time.spans)
    return max(0.0, length(down) - charged_in(down, grid, costs))


def charged_in(times: Sequence[Span], grid: Grid, costs: Costs) -> float:
    """Return the downtime that some times have already."""
    return float((costs.seconds / grid.seconds) @ overlap_seconds(times, *grid))


def worst_arrangement(counting: Counting, failed_seconds: float) -> float:
    """Return the most that failures can cost, which is when they reach ``down_at`` in as many intervals as possible."""
    if counting.down_at is None:
        return failed_seconds
    least_seconds = counting.down_at.share * counting.row_seconds
    return floor(failed_seconds / least_seconds) * counting.row_seconds if least_seconds else inf

"""Work out how much of some gaps a contract would count, if they were outages (pure)."""

from functools import lru_cache

from cfa.contracts.costs import downtime_seconds
from cfa.contracts.intervals import grid_of
from cfa.uptime.requests.downtime import Downtime, overlap_seconds
from fivenines_core.model.contracts import Counting
from fivenines_core.model.spans import Span, Stretch, union


@lru_cache(maxsize=256)  # a thousand customers may have the same gaps and terms
def counted_as_down(gaps: tuple[Span, ...], counting: Counting, midnight: int) -> tuple[Span, ...]:
    """Return the times that would be down. With ``down_at`` they are whole intervals, and last for ``min_outage``."""
    if counting.down_at is None:
        return gaps
    grid = grid_of([], [Downtime.of_stretches([Stretch(*gap) for gap in gaps])], counting.row_seconds, midnight)
    is_down = downtime_seconds(grid, overlap_seconds(gaps, *grid), counting) > 0
    return tuple(union(zip(grid.start[is_down].tolist(), grid.end[is_down].tolist(), strict=True)))

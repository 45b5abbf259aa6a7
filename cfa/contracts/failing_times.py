"""Find when a service or part had an outage, to the minute, whatever the length of its contract's intervals (pure)."""

from typing import NamedTuple

import numpy as np

from cfa.contracts.costs import SHARE_DIGITS
from cfa.contracts.counted_time import CountedTime
from cfa.contracts.intervals import Grid, counts_in, downtime_for_everybody, grid_of
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.pauses import Pauses
from cfa.uptime.pieces import pieces_of
from cfa.uptime.requests.counts import divided
from cfa.uptime.requests.downtime import Array, overlap_seconds
from fivenines_core.model.contracts import Counting
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.model.time_units import MINUTE_SECONDS
from fivenines_core.wire.interval import BAD_MINUTE_SHARE


class Failures(NamedTuple):
    """Some failures that belong together, from the first to the last."""

    start: float
    end: float
    failed_requests: float
    has_hit_everybody: bool


class _BadMinutes(NamedTuple):
    """The minutes with more than background errors, and their requests at the source with most failures."""

    grid: Grid
    requests: Array
    failed: Array

    def spans(self, is_wanted: Array | slice = slice(None)) -> list[Span]:
        return list(zip(self.grid.start[is_wanted].tolist(), self.grid.end[is_wanted].tolist(), strict=True))

    def failed_in(self, starts: Array, ends: Array) -> Array:
        """Return for each start and end the failed requests of the minutes that begin between them."""
        failed_before_row = np.append(0, self.failed.cumsum())
        first_rows = self.grid.start.searchsorted(starts)
        rows_after_last = self.grid.start.searchsorted(ends)
        return np.asarray(failed_before_row[rows_after_last] - failed_before_row[first_rows])


def failures_in(evidence: UptimeEvidence, counting: Counting, time: CountedTime) -> list[Failures]:
    """Return a period's failures that have no excuse, in order, whether the contract charges for them or not."""
    minutes = _bad_minutes(evidence, counting)
    everybody = downtime_for_everybody(evidence, pieces_of(evidence), evidence.excuses)
    of_everybody = union(span for downtime in everybody.sources for span in downtime.spans())
    of_requests = minutes.spans()
    failing = union([*of_requests, *of_everybody])
    # A minute with one failure beside successes may be a background error.
    lone = set(minutes.spans((minutes.failed.round() <= 1) & (minutes.failed < minutes.requests)))
    pauses = Pauses(evidence)
    # Failures with no recovery between them are joined into one outage. A lone error at either end is then cut off.
    outages = pauses.bridged(of_requests, of_everybody)
    trimmed = [pauses.without_strays(clip(failing, *outage), lambda minute: minute in lone) for outage in outages]
    times = clip(trimmed, time.start, time.end)
    if not times:
        return []
    starts, ends = np.array(times, float).T
    failed = minutes.failed_in(starts, ends).tolist()
    has_hit_everybody = (overlap_seconds(of_everybody, starts, ends) > 0).tolist()
    return list(map(Failures, starts.tolist(), ends.tolist(), failed, has_hit_everybody, strict=True))


def _bad_minutes(evidence: UptimeEvidence, counting: Counting) -> _BadMinutes:
    masks = evidence.masks_of(evidence.excuses)
    unexcused = [source.unexcused(masks) for source in evidence.requests]
    grid = grid_of(unexcused, [], MINUTE_SECONDS, midnight=0)
    least_share = min(BAD_MINUTE_SHARE, counting.down_at.share) if counting.down_at else BAD_MINUTE_SHARE
    requests, failed = np.zeros((2, len(grid.start)))
    for source, own in zip(evidence.requests, unexcused, strict=True):
        counts = counts_in(grid, own, source.readable)
        is_bad = divided(counts.failed, counts.requests).round(SHARE_DIGITS) >= least_share
        is_worst = is_bad & (counts.failed > failed)
        requests[is_worst] = counts.requests[is_worst]
        failed[is_worst] = counts.failed[is_worst]
    rows = failed > 0
    return _BadMinutes(Grid(grid.start[rows], grid.end[rows]), requests[rows], failed[rows])

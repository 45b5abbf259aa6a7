"""Find the outages in times that were read afterwards: the runs of intervals that would have paged (pure).

This decides only what is listed as an outage. The downtime is the same either way.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from cfa.statistics.paging_limits import (
    DEAD_SHARE,
    DOWN_SHARE,
    LOWER_LIMIT_FACTOR,
    NEVER_USUAL_SHARE,
    UNUSUAL_FACTOR,
    WINDOWS,
    serious_share,
)
from cfa.uptime.ledger.estimate import MIN_REQUESTS, SourceCounts
from cfa.uptime.ledger.interval_shares import Floats, are_inside
from fivenines_core.model.spans import Span, length, union
from fivenines_core.wire.interval import INTERVAL_SECONDS, whole_intervals

READ_BACK_SUMMARY = "estimated from requests that were read afterwards"
LEAST_USUAL_INTERVALS = 24
"""A share is usual if half of the intervals have it, and at least this many."""
EDGE_FRACTION = 0.1
"""An outage begins and ends within an interval, which therefore needs only this fraction of the share."""
_WINDOWS = [window for window in WINDOWS if window.seconds >= INTERVAL_SECONDS]


class Limit(NamedTuple):
    """One way to fail: so many ``failures`` in consecutive ``intervals``, each of which has this ``share``.

    A high usual share raises that, up to ``highest_share``.
    """

    intervals: int
    failures: int
    share: float
    highest_share: float


def limits_of_service(objective: float) -> Iterator[Limit]:
    """Yield the limits of the paging rule that five-minute counts can show."""
    for window in _WINDOWS:
        share = float(serious_share(1 - objective, window.seconds))
        yield Limit(window.seconds // INTERVAL_SECONDS, window.failures, share, NEVER_USUAL_SHARE)


def limits_of_part(objective: float) -> Iterator[Limit]:
    """Yield the same for a tenant or a route."""
    for window, limit in zip(_WINDOWS, limits_of_service(objective), strict=True):
        lower_share = max(limit.share, window.least_part_share)
        yield Limit(limit.intervals, limit.failures, DOWN_SHARE, DEAD_SHARE)
        yield Limit(limit.intervals, LOWER_LIMIT_FACTOR * limit.failures, lower_share, DEAD_SHARE)


def outage_intervals(counts: SourceCounts, read_back: Sequence[Span], limits: Sequence[Limit]) -> set[float]:
    """Return the starts of the intervals within ``read_back`` that belong to an outage."""
    if not read_back:
        return set()
    intervals = union(whole_intervals(*span) for span in read_back)
    all_starts, _ = counts.failures
    is_read_back = are_inside(all_starts, intervals)
    starts, charged_shares = counts.failures[:, is_read_back]
    _, requests = counts.requests[:, is_read_back]
    failed = np.round(charged_shares * np.maximum(requests, MIN_REQUESTS))
    shares = failed / requests
    unusual = UNUSUAL_FACTOR * _usual_share(shares, int(length(intervals)) // INTERVAL_SECONDS)

    found: set[float] = set()
    for limit in limits:
        least_unusual = min(unusual, limit.highest_share)
        has_share = shares >= max(limit.share, least_unusual)
        if in_runs := _runs(starts[has_share], failed[has_share], limit):
            neighbours = {start + step for start in in_runs for step in (-INTERVAL_SECONDS, INTERVAL_SECONDS)}
            may_be_edge = (shares >= max(EDGE_FRACTION * limit.share, least_unusual)) & (failed > 1)
            found |= in_runs | neighbours.intersection(starts[may_be_edge].tolist())
    return found


def _usual_share(shares: Floats, interval_count: int) -> float:
    rank = max(interval_count // 2, LEAST_USUAL_INTERVALS)
    return float(np.sort(shares)[-rank]) if len(shares) >= rank else 0.0


def _runs(starts: Floats, failed: Floats, limit: Limit) -> set[float]:
    """Return those of the intervals that lie in a run which is long enough, and has enough failures."""
    if len(starts) < limit.intervals:
        return set()
    runs = np.lib.stride_tricks.sliding_window_view(starts, limit.intervals)
    is_unbroken = runs[:, -1] - runs[:, 0] < limit.intervals * INTERVAL_SECONDS
    has_enough = np.convolve(failed, np.ones(limit.intervals), "valid") >= limit.failures
    return set(runs[is_unbroken & has_enough].ravel().tolist())

"""Find the outages in times that were read afterwards, from a log or Prometheus (pure).

Only the ledger's five-minute counts know these times. An outage in them is a run of intervals that would have paged.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np
from msgspec import structs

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
from cfa.uptime.ledger.interval_shares import SHARE, Floats, are_inside, columns_between, value_at
from cfa.uptime.ledger.part_counts import PartRequests
from cfa.uptime.record import FailedRequests, RecordedOutage
from fivenines_core.model.spans import Span, Stretch, clip, length, subtract, union
from fivenines_core.wire.interval import INTERVAL_SECONDS, whole_intervals

READ_BACK_SUMMARY = "estimated from requests that were read afterwards"
LEAST_USUAL_INTERVALS = 24
"""A share is usual if half of the intervals have it, and at least this many."""
EDGE_FRACTION = 0.1
"""An outage fills only some of its first and last interval, so these need only this fraction of the limit's share."""
_WINDOWS = [window for window in WINDOWS if window.seconds >= INTERVAL_SECONDS]


class Limit(NamedTuple):
    """One way to fail: so many ``failures`` in consecutive ``intervals``, each of which has this ``share``.

    The share must also be ``UNUSUAL_FACTOR`` times the usual one, but that never requires more than ``highest_share``.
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
    """Yield a tenant's or route's two limits for each window: a high share, and a lower one with more failures."""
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
    # The stored shares were computed with at least MIN_REQUESTS requests. Undo that to get the true shares.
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


def measured_outside(outage: RecordedOutage, read_back: Sequence[Span]) -> RecordedOutage:
    """Return a recorded outage without the time that its source has read back.

    If requests fail before and after a stop of fivenines, the record takes them to have failed throughout.
    """
    if not clip(read_back, outage.started_at, outage.ended_at):
        return outage

    def stretches(own: Sequence[Stretch]) -> tuple[Stretch, ...]:
        return tuple(Stretch(*span, each.share) for each in own for span in subtract([each.span], read_back))

    def failed(own: Sequence[FailedRequests]) -> tuple[FailedRequests, ...]:
        # An entry that ``is_everything`` claims all failures of its intervals, which would include those read back.
        return tuple(each for each in own if not (each.is_everything and clip(read_back, each.start, each.end)))

    return structs.replace(
        outage,
        stretches=stretches(outage.stretches),
        parts={part: left for part, own in outage.parts.items() if (left := stretches(own))},
        failed_by_part={part: failed(own) for part, own in outage.failed_by_part.items()},
    )


def outage_shares(counts: SourceCounts, read_back: Sequence[Span], limits: Sequence[Limit]) -> dict[float, float]:
    """Return the failed share of each of the :func:`outage_intervals`."""
    return {start: value_at(counts.failures, start) for start in outage_intervals(counts, read_back, limits)}


def shares_of_part(own: PartRequests, of_service: Mapping[float, float]) -> SourceCounts:
    """Return a part's failed shares. ``of_service`` has the service's share in each interval of its outages.

    Failures are usually divided by at least ``MIN_REQUESTS``. In these intervals the true share counts, up to the
    service's. If all requests fail for five minutes, a tenant with three of them is down for five minutes, not 30 s.
    """
    counts = own.shares()
    if not of_service:
        return counts
    for index in np.flatnonzero((own.requests < MIN_REQUESTS) & np.isin(own.starts, list(of_service))):
        start = float(own.starts[index])
        may_be_chance = own.failed[index] == 1 and of_service[start] < DOWN_SHARE
        if may_be_chance:
            continue
        share = min(own.failed[index] / own.requests[index], of_service[start])
        for column in columns_between(counts.failures, start, start + 1):
            factor = max(1.0, share / counts.failures[SHARE, column])
            counts.failures[SHARE, column] *= factor
            counts.flagged[SHARE, columns_between(counts.flagged, start, start + 1)] *= factor
    return counts

"""Find the failed requests that share a five-minute interval with an outage, but are no part of it (pure).

An outage of traffic has *counted* its failed requests, retries included, so the interval's others are known. For any
other outage, only the intervals before and after it show what would have failed anyway.

A *source* is a service's servers or its clients. A *stretch* is a time with the *share* of requests that failed in it.
``Failures`` is an array with a column for each failed interval, which holds the interval's start and its share. Steps 9
and 12 to 14 of :mod:`cfa.uptime.corrections` call these functions, and have examples in numbers.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from math import inf

import numpy as np

from cfa.uptime.counted_downtime import SAME_FAULT_FACTOR
from cfa.uptime.ledger.estimate import MIN_REQUESTS, SourceCounts
from cfa.uptime.ledger.interval_shares import (
    NO_FAILURES,
    SHARE,
    Failures,
    IntervalShares,
    columns_between,
    value_at,
)
from cfa.uptime.pieces import Piece
from cfa.uptime.record import RecordedOutage
from cfa.uptime.scattered import LATE_SECONDS
from fivenines_core.model.spans import (
    Span,
    Stretch,
    added_up,
    clip,
    length,
    seconds_between,
    stretches_between,
    subtract,
    union,
)
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of, intervals_between, whole_intervals

MIN_RETRIED_SHARE = 0.1
"""A milder outage causes too few retries to matter."""
NEARLY_ALL = 0.99
MIN_RECORDED_SHARE = 0.8
"""If nearly all of an interval's requests failed, and outages account for this share of them, the rest are ignored.

A record may miss a few failed requests. If the tenant then stopped sending, those few would be its only other requests,
and would make all the rest of the interval count as downtime.
"""


def uncounted(pieces: Iterable[Piece], counted: Sequence[RecordedOutage]) -> list[Stretch]:
    """Return the downtime in ``pieces`` during which one source's failed requests are in none of its own records.

    ``counted`` has that source's outages. They account for a piece's outage if they have nearly as much downtime.
    """
    own = added_up(stretch for outage in counted for stretch in outage.stretches)
    is_counted: dict[str, bool] = {}
    stretches = []
    for stretch, outage, _ in pieces:
        if outage.id not in is_counted:
            own_seconds = seconds_between(own, outage.started_at, outage.ended_at)
            is_counted[outage.id] = SAME_FAULT_FACTOR * own_seconds > outage.seconds
        if not is_counted[outage.id]:
            stretches.append(stretch)
        elif outage.is_ongoing:  # the ledger is ahead of its record
            stretches += stretches_between([stretch], outage.ended_at - LATE_SECONDS, inf)
    return [stretch for stretch in stretches if stretch.share >= MIN_RETRIED_SHARE]


def _counted_shares(outages: Iterable[RecordedOutage], counts: SourceCounts) -> dict[float, float]:
    """Return the share of each interval's requests that have failed in these outages."""
    shares: defaultdict[float, float] = defaultdict(float)
    for outage in outages:
        for failed in outage.failed:
            for start in intervals_between(failed.start, interval_of(failed.end)):
                requests = max(MIN_REQUESTS, value_at(counts.requests, start))
                shares[start] += 1.0 if failed.is_everything else failed.requests / requests
    return shares


def flagged_outside(planned: Iterable[RecordedOutage], counts: SourceCounts) -> Failures:
    """Return the failures that the ledger has flagged as excluded, without those of the ``planned`` outages."""
    flagged = counts.flagged.copy()
    for start, share in _counted_shares(planned, counts).items():
        for column in columns_between(flagged, start, start + 1):
            flagged[SHARE, column] = max(0.0, flagged[SHARE, column] - share)
    return flagged


def without_counted(scattered: IntervalShares, outages: Sequence[RecordedOutage], counts: SourceCounts) -> Failures:
    """Return each interval's failed share without these outages.

    It is the failed share of the requests outside the outages, times the fraction of the time outside them.
    """
    failures = scattered.failures.copy()
    downtime = added_up(stretch for outage in outages for stretch in outage.stretches)
    for start, of_outages in _counted_shares(outages, counts).items():
        seen = clip(scattered.watched, start, start + INTERVAL_SECONDS)
        for column in columns_between(failures, start, start + 1):
            requests = max(MIN_REQUESTS, value_at(counts.requests, start))
            failed_left = round((failures[SHARE, column] - of_outages) * requests, 2)
            seconds_left = length(seen) - sum(seconds_between(downtime, *span) for span in seen)
            has_given_up = failures[SHARE, column] >= NEARLY_ALL and of_outages >= MIN_RECORDED_SHARE
            if failed_left <= 0 or seconds_left <= 0 or has_given_up:
                failures[SHARE, column] = 0.0
                continue
            fraction_left = seconds_left / length(seen)
            requests_left = max((1 - of_outages) * requests, MIN_REQUESTS * fraction_left)
            failures[SHARE, column] = failed_left / requests_left * fraction_left
    return failures


def standing_errors(counted: IntervalShares, outages: Iterable[Stretch]) -> Failures:
    """Return the share that would have failed anyway in each interval near an outage.

    It is at most the lower of the shares just before and after, and applies only to the time outside the outage.
    """
    down = union(stretch.span for stretch in outages)
    near = union(whole_intervals(start - LATE_SECONDS, end + LATE_SECONDS) for start, end in down)
    standing = []
    for first, stop in near:
        neighbours = [start for start in (first - INTERVAL_SECONDS, stop) if _seen(counted, start)]
        usual_share = min((value_at(counted.failures, start) for start in neighbours), default=0.0)
        if not usual_share:
            continue
        for column in columns_between(counted.failures, first, stop):
            start, share = counted.failures[:, column]
            seen = _seen(counted, start)
            seconds_left = length(subtract(seen, down))
            if seconds_left:
                standing.append((start, min(share, usual_share) * seconds_left / length(seen)))
    return np.array(standing).T if standing else NO_FAILURES


def _seen(counted: IntervalShares, start: float) -> list[Span]:
    return clip(counted.watched, start, start + INTERVAL_SECONDS)

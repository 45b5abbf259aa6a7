"""Work out the downtime of *scattered failures*: failed requests that belong to no recorded outage (pure).

The ledger, the collector's database, has the share of requests that failed in each five-minute interval. An interval
costs that share of its watched seconds. But the ledger has counted every failure, so this module takes off those that
an outage has been charged for, those of a lone client, and those that an operator has excluded.

``watched`` is always the time in which the service's servers or clients could be read.

An array of ``Failures`` has a column for each interval with failures, and the rows ``START`` and ``SHARE``.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

import numpy as np

from cfa.uptime.ledger.interval_shares import SHARE, START, Failures, IntervalShares, columns_between
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.spans import Span, Stretch, clip, intersect, length
from fivenines_core.wire.interval import INTERVAL_SECONDS

LATE_SECONDS = 60.0
"""A failure may be counted this much later than it happened, and a check may notice it this much later too."""
MAX_UNREAD_SECONDS = 3600.0
"""The first count after a longer gap is taken to hold no failures from before it."""
MAX_RETRY_FACTOR = 20
"""Callers retry during an outage, so its failed requests may amount to this many times its downtime.

An outage of 15 seconds thus explains all failures of its interval, but one of a second does not hide a lost minute.
"""


def without_explained(counted: IntervalShares, outages: Iterable[Stretch]) -> IntervalShares:
    """Return the ``counted`` failures without the intervals that these outages and their retries explain entirely."""
    failures = counted.failures.copy()
    outage_seconds_nearby: defaultdict[int, float] = defaultdict(float)
    for outage in outages:
        for column in _columns_near(failures, outage.span, counted.watched):
            outage_seconds_nearby[column] += _seconds_near_one_interval(outage)
    for column, outage_seconds in outage_seconds_nearby.items():
        start, share = failures[:, column]
        counted_seconds = share * length(_within_interval(counted.watched, start))
        if counted_seconds <= MAX_RETRY_FACTOR * outage_seconds:
            failures[SHARE, column] = 0.0
    return IntervalShares(counted.watched, failures[:, failures[SHARE] > 0])


def as_first_dated(outages: Sequence[RecordedOutage], repeated: Iterable[Span]) -> Iterator[Stretch]:
    """Yield the downtime from before the clock was set back, at its original times.

    An open outage moves back with the clock, but the ledger's counts of it stay where they were. ``repeated`` has a
    span for each such step, from the new time to the old one.
    """
    for set_to, set_from in repeated:
        step_seconds = set_from - set_to
        open_then = [each for each in outages if each.started_at <= set_to <= each.ended_at + LATE_SECONDS]
        for outage in open_then:
            for start, end, share in outage.stretches:
                if start < set_to:
                    yield Stretch(start + step_seconds, min(end, set_to) + step_seconds, share)


def less_charged(counted: IntervalShares, charged: Iterable[Stretch]) -> IntervalShares:
    """Return the ``counted`` failures less the downtime that is ``charged`` already, second for second."""
    failures = counted.failures.copy()
    for stretch in sorted(charged):
        _take_off(failures, stretch, counted.watched)
    return IntervalShares(counted.watched, failures[:, failures[SHARE] > 0])


def _seconds_near_one_interval(outage: Stretch) -> float:
    """Return the most of an outage's downtime that one interval can have counted. An outage may last for days."""
    return min(outage.seconds, outage.share * INTERVAL_SECONDS)


def _take_off(failures: Failures, charged: Stretch, watched: Sequence[Span]) -> None:
    """Take a stretch's downtime off its intervals. What one of them has not counted may be counted late, in the next."""
    taken_seconds = 0.0
    for column in columns_between(failures, charged.start, _counted_by(charged.end, watched)):
        start, share = failures[:, column]
        watched_seconds = length(_within_interval(watched, start))
        if not watched_seconds:
            continue
        so_far = charged._replace(end=min(charged.end, start + INTERVAL_SECONDS))
        due_seconds = min(so_far.seconds - taken_seconds, _seconds_near_one_interval(charged))
        taken_share = min(share, due_seconds / watched_seconds)
        failures[SHARE, column] = round(share - taken_share, 12)  # rounding removes floating-point noise
        taken_seconds += taken_share * watched_seconds


def without_lone_client(
    of_clients: Failures, lone_times: Iterable[Span], watched: Sequence[Span], lone_share: float
) -> Failures:
    """Return the clients' failures less ``lone_share`` around the times in which only one client failed.

    The ledger's sums name no client, so that client's failures cannot be taken off exactly.
    """
    columns = list({column for span in lone_times for column in _columns_near(of_clients, span, watched)})
    failures = of_clients.copy()
    failures[SHARE, columns] = np.maximum(0.0, failures[SHARE, columns] - lone_share)
    return failures


def without_excluded(
    counted: Failures, flagged: Failures, watched: Sequence[Span], exclusions: Sequence[Span], planned: Sequence[Span]
) -> Failures:
    """Return the ``counted`` failures without those that are excluded for a piece of the service, such as a zone.

    The ledger has ``flagged`` that piece's failures in each interval that one of the ``exclusions`` touches. They are
    taken off in proportion to the excluded time. ``planned`` is the work on the whole service.
    """
    failures = counted.copy()
    for start, flagged_share in flagged.T.tolist():
        seen = _within_interval(watched, start)
        if not seen or _within_interval(planned, start):
            continue  # the timeline divides such an interval into planned and unexcused downtime
        # History files have the flags, but not the times of the exclusions. The whole interval is excluded then.
        excluded = _within_interval(exclusions, start) or seen
        excluded_fraction = length(intersect(seen, excluded)) / length(seen)
        failures[SHARE, failures[START].searchsorted(start)] -= flagged_share * excluded_fraction
    return failures


def _within_interval(spans: Sequence[Span], start: float) -> list[Span]:
    return clip(spans, start, start + INTERVAL_SECONDS)


def _counted_by(failed_at: float, watched: Sequence[Span]) -> float:
    """Return the time by which a failure has been counted. A server that cannot be read reports it afterwards."""
    later = clip(watched, failed_at, failed_at + MAX_UNREAD_SECONDS)
    readable_at = later[0][0] if later else failed_at
    return readable_at + LATE_SECONDS


def _columns_near(failures: Failures, recorded: Span, watched: Sequence[Span]) -> range:
    """Return the columns of the intervals that may have counted the failures of a recorded time."""
    start, end = recorded
    return columns_between(failures, start - LATE_SECONDS, _counted_by(end, watched))

"""Measure a failure's share in two ways (pure).

* Its *level* is the share of its latest requests. That shows whether it has become worse.
* Its *shown time* is the time whose share a message gives.
"""

from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import CountTable
from cfa.detectors.traffic.model.report import Level
from cfa.statistics.shares import evidence_against
from fivenines_core.model.spans import Span

EDGE_FRACTION = 1 / 6
"""So much of a level's time, at its start and at its end, is also measured by itself."""
MIN_SAMPLES = 1.5
"""With a shorter time, both of those edges could lie in the same count."""
GROWTH_MARGIN = 1.2
"""A time with too few failures is made a little longer than seems needed, so that one more try is mostly enough."""


def level_time(failure: OpenFailure, counts: CountTable, until: float, tick: Tick) -> Span:
    """Return a failure's latest time that is long enough to judge."""
    seconds = max(thresholds.LEVEL_SECONDS, MIN_SAMPLES * tick.sample_seconds)
    return _with_enough_failures(failure, counts, seconds, until)


def level_of(failure: OpenFailure, counts: CountTable, tick: Tick) -> Level:
    """Return the level of a failure's latest counts, without those of lost writers."""
    if lost := tick.writers.lost(tick.at):
        counts = counts.rows(counts.of_origins(lambda origin: origin.writer not in lost))
    counts = tick.aligned(counts, tick.end)
    since, until = level_time(failure, counts, tick.end, tick)
    sums = counts.between(since, until)
    edge_seconds = EDGE_FRACTION * (until - since)
    edges = (counts.between(since, since + edge_seconds), counts.between(until - edge_seconds, until))
    mean_share = float(sums.share) if sums.requests else failure.recent_share
    shares = [mean_share, *(float(each.share) for each in edges if each.requests)]
    return Level(since, until, sums.requests, mean_share, at_least=min(shares), at_most=max(shares))


def shown_time(failure: OpenFailure, counts: CountTable, tick: Tick) -> Span:
    """Return the time whose share describes a failure: all of it, unless the share has changed since its start.

    The ``counts`` are aligned at its latest failing count.
    """
    failed_after, failed_by = failure.last_count
    # Like the first count, the last may be partly healthy. It can show that the share has risen, but not that it fell.
    sure_until = failed_after if failed_after - failure.began_by >= tick.sample_seconds else failed_by
    # The start is as a rule ``began_after``. But if the failure at first only repeated another source's failing
    # tenants, ``traced_to`` has been moved on to when that ended.
    seconds = max(thresholds.SHOWN_SECONDS, sure_until - max(failure.began_after, failure.traced_to))
    full_time = _with_enough_failures(failure, counts, seconds, sure_until)
    full_sums = counts.between(*full_time)
    if not full_sums.failed:
        return failure.began_after, failed_by

    # Measure the recent share without the last count and with it, and take the higher.
    ends = (sure_until, failed_by)
    recent_times = [_with_enough_failures(failure, counts, thresholds.SHOWN_SECONDS, until) for until in ends]
    recent_time = max(recent_times, key=lambda span: counts.between(*span).share)
    recent_sums = counts.between(*recent_time)
    is_alike = 1 / thresholds.CHANGED_FACTOR < recent_sums.share / full_sums.share < thresholds.CHANGED_FACTOR
    is_chance = evidence_against(full_sums.share, recent_sums.share, recent_sums.requests) < thresholds.CHANGED_EVIDENCE
    return recent_time if recent_sums.failed and not is_alike and not is_chance else full_time


def _with_enough_failures(failure: OpenFailure, counts: CountTable, seconds: float, until: float) -> Span:
    """Return the last ``seconds`` of a failure, or as many more as give a reliable share."""
    if until <= failure.began_by:
        return failure.first_count
    while until - seconds > failure.began_by:
        sums = counts.between(until - seconds, until)
        # A pause in the failure must not lengthen the time, so the failures that were to be expected count too.
        failures = max(1.0, sums.failed, sums.requests * failure.recent_share)
        if failures >= thresholds.RECENT_FAILURES:
            return until - seconds, until
        seconds *= GROWTH_MARGIN * thresholds.RECENT_FAILURES / failures
    return failure.began_by, until

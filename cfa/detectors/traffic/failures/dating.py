"""Find out when a failure began, how long it has lasted, and since when its series has not been seen to work (pure).

Mostly, only the counts of the writers that fail are used, because those of a healthy replica in between would look like
pauses. :mod:`cfa.detectors.traffic.failures.failure` has a diagram of the times that are set here.
"""

import numpy as np
from msgspec.structs import replace

from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import Array, CountTable, RequestSums, writer_of
from cfa.statistics.change_point import change_point
from cfa.statistics.count_policy import IGNORED_BURST_SECONDS
from cfa.statistics.paging_limits import DOWN_SHARE
from cfa.statistics.shares import evidence_of_difference, is_clearly_worse
from fivenines_core.model.late_counts import GAP_SECONDS

MIN_FAILURES_FOR_SHARE = 5
_MAX_BACKGROUND = 0.99
"""A failure must be able to exceed the normal share, even if all requests of the other parts fail."""


def date(failure: OpenFailure, counts: CountTable, earliest: float, of_others: float = 0.0) -> bool:
    """Set a failure's first and latest count, from its series' counts after ``earliest``. Return whether it has any.

    ``of_others`` is the failed share of the service's other tenants or routes.
    """
    recent = counts.rows((counts.until > earliest) & (counts.requests > 0))
    if not recent.failed.any():
        return False
    own = recent.rows(_are_of_failing_writers(recent))
    background = min(max(failure.healthy_share, of_others), _MAX_BACKGROUND)
    first = _first_row(own, background, of_others)
    own = own.rows(slice(first, None))
    # The running sum grows while the counts fail more than ``boundary`` allows, so the failure ends at its peak. The
    # usual errors after a blip must not prolong it.
    boundary = max(failure.healthy_share, thresholds.STRAY_FRACTION * own.total().share)
    last = int(np.cumsum(own.failed - boundary * own.requests).argmax())
    failure.first_count = own.span_of(0)
    failure.last_count = own.span_of(last)
    failure.traced_to = failure.began_after
    failure.counted = counts.rows(failure.covers(counts)).total()
    failure.recent_share = float(failure.counted.share)
    return bool(failure.counted.failed)


def date_by_late_counts(failure: OpenFailure, counts: CountTable, late_since: float) -> None:
    """Move a failure's start back over the failing counts that have arrived too late to be judged."""
    boundary = max(failure.healthy_share, thresholds.STRAY_FRACTION * failure.counted.share)
    step = thresholds.QUIET_SECONDS
    since = failure.began_after
    while since > late_since and counts.between(since - step, since).share > boundary:
        since -= step
    if since < failure.began_after:
        date(failure, counts, since)


def _are_of_failing_writers(counts: CountTable) -> Array:
    """Return for each count whether its writer fails at least half as often as all writers together."""
    least_share = counts.total().share / 2
    failing = {name for name, sums in counts.sums_by(writer_of).items() if sums.share >= least_share}
    return counts.of_origins(lambda origin: origin.writer in failing)


def _first_row(counts: CountTable, background: float, of_others: float) -> int:
    """Return the index of the count in which the failure began. A share up to ``background`` counts as normal."""
    first = change_point(list(zip(counts.requests - counts.failed, counts.failed, strict=True)), background)
    # The count in which a failure begins is partly healthy, so its share may be nearer to those before it.
    # So move the start back while the previous count is clearly worse than all earlier ones.
    while first > 0:
        previous = counts.rows(slice(first - 1, first)).total()
        earlier = counts.rows(slice(first - 1)).total()
        usual = min(background, max(earlier.share, of_others)) if earlier.requests else background
        if previous.failed < MIN_FAILURES_FOR_SHARE or not is_clearly_worse(previous.share, usual):
            break
        evidence = evidence_of_difference(previous.share, previous.requests, earlier.share, earlier.requests)
        if previous.share <= background and evidence < thresholds.MILD_START_EVIDENCE:
            break
        first -= 1
    return first


def trace_back(failure: OpenFailure, counts: CountTable) -> None:
    """Set ``traced_to``, ``down_by`` and ``worked_at`` from all counts of the series.

    This goes back from the failure's start. ``traced_to`` moves back over the counts that look about as bad. ``better``
    sums those before them, and ``worked_at`` is set once they prove that the series did better.
    """
    during = counts.rows(failure.covers(counts))
    failing = set(during.of_origins(writer_of)[_are_of_failing_writers(during)])
    is_own = counts.of_origins(lambda origin: origin.writer in failing)
    counted = counts.rows(is_own & failure.covers(counts)).total()
    # Before the failing writers appeared, as in a deployment, the others speak for the series.
    is_telling = is_own | (counts.until <= counts.until[is_own].min())
    earlier = counts.rows(is_telling & (counts.until < failure.began_by) & (counts.requests > 0))
    better = RequestSums()
    for row in reversed(range(len(earlier.until))):
        since, until = earlier.span_of(row)
        better = RequestSums(better.requests + earlier.requests[row], better.failed + earlier.failed[row])
        is_near = failure.traced_to - until <= thresholds.MAX_PAUSE_SECONDS
        # Old counts are joined, so a quiet tenant's first failure may share one with its last success.
        if is_near and better.share >= DOWN_SHARE:
            failure.down_by = until
        if is_clearly_worse(counted.share, better.share):
            # Where every request fails, a single success shows that this was not so before.
            evidence = evidence_of_difference(counted.share, counted.requests, better.share, better.requests)
            if evidence >= thresholds.WORKED_EVIDENCE or counted.failed == counted.requests:
                failure.worked_at = since
                return
        elif is_near:
            failure.traced_to = min(failure.traced_to, since)
            better = RequestSums()


def lasted_seconds(failure: OpenFailure, counts: CountTable, tick: Tick) -> float:
    """Return the time from a failure's first failed request to its latest.

    A late writer's counts are moved to the present by its ``shift``. If one writer is punctual and another a minute
    late, a blip therefore shows twice, a minute apart. That must not pass for a failure of a minute.
    """
    shifts = {name: writer.shift for name, writer in tick.writers.by_name.items()}
    shift_of_rows = counts.of_origins(lambda origin: shifts.get(origin.writer, 0.0))
    failing_shifts = np.unique(shift_of_rows[failure.covers(counts) & (counts.failed > 0)]).tolist() or [0.0]
    # So the duration by all writers is reduced by the spread of their shifts. The writers that share a shift are also
    # dated by themselves, and the longest of these durations counts.
    spread = failing_shifts[-1] - failing_shifts[0]
    seconds = [_by_one_clock(failure, counts) - spread]
    if len(failing_shifts) > 1:
        for shift in failing_shifts:
            own_counts = counts.rows(shift_of_rows == shift)
            own = replace(failure)  # a copy, because ``date`` changes it
            if date(own, own_counts, failure.began_after - tick.sample_seconds):
                seconds.append(_by_one_clock(own, own_counts))
    return float(max(seconds))


def _by_one_clock(failure: OpenFailure, counts: CountTable) -> float:
    """Return how long a failure has lasted: as a rule, from the middle of its first count to that of its latest."""
    began_after, began_by = failure.first_count
    failed_after, failed_by = failure.last_count
    first_failure_at = (began_after + began_by) / 2
    # If the last count spans missed samples, the failure may have ended at its very start.
    if failed_by - failed_after > GAP_SECONDS:
        return max(0.0, failed_after - first_failure_at)
    # If its counts touch each other, all failures may be from one moment, such as a failover between two samples.
    downtime_seconds = float(failure.counted.share) * (failed_by - began_after)
    if failed_after - began_by < IGNORED_BURST_SECONDS and downtime_seconds < IGNORED_BURST_SECONDS:
        return max(downtime_seconds, failed_after - began_by)
    return max((failed_after + failed_by) / 2 - first_failure_at, lost_seconds(failure, counts))


def lost_seconds(failure: OpenFailure, counts: CountTable) -> float:
    """Return the downtime within the first failing count. If that is long enough, the page needs no second sample."""
    since, until = failure.first_count
    known_since = max(since - 2 * thresholds.MAX_SAMPLE_SECONDS, float(counts.since.min()))
    per_second = counts.between(known_since, since).requests / max(1.0, since - known_since)
    if not per_second:
        return 0.0
    # Each estimate alone may be too high. Retries multiply the failures, a replica that is sampled later has yet to
    # report its successes, and the rate of requests changes during the day.
    counted = failure.counted
    by_failures = counted.failed / per_second
    by_missing_successes = until - since - (counted.requests - counted.failed) / per_second
    return float(min(by_failures, by_missing_successes, counted.share * (until - since)))

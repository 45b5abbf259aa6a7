"""Decide whether a failure ends, and for which reason. Errors that cease are not enough for an all-clear (pure)."""

from cfa.detectors.traffic.failures import course
from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.source import RELABEL_SECONDS, SourceTraffic
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import CountTable
from cfa.detectors.traffic.model.report import WHOLE
from cfa.incidents.recovery_reasons import RECOVERED
from cfa.incidents.removal import NO_LONGER_WATCHED, NO_RECENT_RESULTS
from cfa.statistics.count_policy import PAUSES_VANISHED, VANISHED_SECONDS

GOES_ON = ""
"""The reason of a failure that does not end."""
PAUSES_UNCOUNTED = 10
"""Failed requests that come at random leave a gap of so many mean pauses once in 20,000 times."""


def keep_open_without_successes(failure: OpenFailure, everything: CountTable, tick: Tick) -> None:
    """Let a failure go on while the source's good requests are missing. Its 502s may have turned into 404s.

    This overrules ``course.follow``, which has looked only at the errors.
    """
    failure.missing_share = None
    if failure.is_due and not failure.is_failing:
        rate = min(failure.good_before, tick.usual_good)
        failure.missing_share = course.missing_share(rate, everything, failure.failed_by, tick)
        failure.is_failing = failure.missing_share is not None
    if failure.missing_share is None or not failure.have_errors_ceased:
        failure.waiting_since = None
    elif failure.waiting_since is None:
        failure.waiting_since = tick.at


def end_reason(part: str, failure: OpenFailure, source: SourceTraffic, tick: Tick, *, has_stop: bool) -> str:
    """Return why a failure ends in this tick. ``has_stop`` says that the service has a stop or a refusal."""
    if failure.is_out_of_sight or _is_no_longer_counted(part, failure, source, tick):
        return NO_LONGER_WATCHED
    if not failure.have_errors_ceased:
        # Without requests, a part will never show a recovery. The whole service is waited for, however long it takes.
        if part != WHOLE and _has_gone_quiet(part, failure, source, tick):
            return NO_RECENT_RESULTS
        return GOES_ON
    if failure.waiting_since is not None:
        # A stop is the same outage going on, so the failure stays open for as long as that does.
        if has_stop or tick.at - failure.waiting_since < thresholds.MISSING_SECONDS:
            return GOES_ON
        return NO_RECENT_RESULTS
    # A writer that was lost while it failed may be dead, or may still fail its requests.
    is_unconfirmed = any(tick.writers.is_given_up(name, tick.at) for name in failure.writers)
    return NO_RECENT_RESULTS if is_unconfirmed else RECOVERED


def _is_no_longer_counted(part: str, failure: OpenFailure, source: SourceTraffic, tick: Tick) -> bool:
    """Return whether a failure has ceased with a change of settings such as ``excluded``. That is no recovery."""
    changed_at = source.counting_changed_at
    has_failed_since = failure.failed_by > changed_at + RELABEL_SECONDS
    had_ceased_before = failure.waiting_since is not None and failure.waiting_since < changed_at
    if has_failed_since or had_ceased_before:
        return False
    if failure.have_errors_ceased:
        return True
    # A part that is left out has no good requests to show that its errors have ceased, so only time can tell.
    counts = source.tracked.counts_of(part, tick.table, source.tracked.in_whole(tick.table))
    known_until = min(tick.end, course.Quiet(failure, counts, tick).delivered_until)
    return known_until - max(changed_at, failure.failed_by) >= _longest_expected_pause(failure, counts, tick)


def _longest_expected_pause(failure: OpenFailure, counts: CountTable, tick: Tick) -> float:
    """Return for how long a failure that goes on may show no failed request, as a quiet or bursty tenant's does."""
    mean_pause = (failure.failed_by - failure.began_after) / max(1.0, failure.counted.failed)
    failing = counts.rows(failure.covers(counts) & (counts.failed > 0))
    gaps = failing.since[1:] - failing.until[:-1]
    longest_pause = float(gaps.max(initial=0.0)) + tick.sample_seconds
    return max(thresholds.UNREAD_SECONDS, PAUSES_UNCOUNTED * mean_pause, 2 * longest_pause)


def _has_gone_quiet(part: str, failure: OpenFailure, source: SourceTraffic, tick: Tick) -> bool:
    """Return whether a failing part has made no requests for long, unless the others' are missing too."""
    history = source.tracked.history
    counts = tick.table.select(history.columns[part])
    requested_at = counts.until[counts.requests > counts.refused].max(initial=failure.failed_at)
    usual_pause = (failure.failed_by - failure.began_after) / max(1.0, failure.counted.requests)
    if source.idle_seconds(float(requested_at), tick.at) < max(VANISHED_SECONDS, PAUSES_VANISHED * usual_pause):
        return False
    # If the others' requests are missing too, the outage has become total.
    others = tick.table.together(~history.mask([part]))
    rate = min(failure.good_of_others_before, tick.usual_good)
    good = others.good_between(tick.at - VANISHED_SECONDS, tick.at)
    expected = rate * VANISHED_SECONDS
    are_others_too_quiet_to_tell = expected < thresholds.LEAST_REQUESTS
    return are_others_too_quiet_to_tell or bool(good >= thresholds.STOPPED_FRACTION * expected)

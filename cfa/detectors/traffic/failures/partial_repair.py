"""Keep a failure open if what is left of it would page by itself (pure).

A failure's ``limit`` is that of the window which found it. A longer window has a lower one, so a share may count as a
recovery and yet page some minutes later. For example, at 99.99 % a fall from 100 % to 0.5 % is healthy by the 1.6 % of
the 30 seconds that found it, but meets the 0.4 % of 15 minutes.
"""

from math import sqrt

import numpy as np

from cfa.detectors.traffic.failures.course import Quiet
from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.paging_rule import PagingRule
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.failures.tracked_parts import TrackedParts
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import CountTable, RequestSums
from cfa.detectors.traffic.model.report import WHOLE
from cfa.statistics.paging_limits import HOUR, WINDOWS
from cfa.statistics.shares import evidence_against
from fivenines_core.model.spans import Span

_HOUR_SECONDS = WINDOWS[HOUR].seconds


def follow_remainder(part: str, failure: OpenFailure, counts: CountTable, tracked: TrackedParts, tick: Tick) -> None:
    """Judge the failed requests that a series still has after it seems to have recovered."""
    quiet = Quiet(failure, counts, tick)
    if not quiet.sums.failed:
        return

    def limit_met(span: Span, further_failures: float = 0.0) -> float | None:
        """Return the highest limit at which the series would page after an hour like ``span``, or None if none."""
        everything = _kept_up(tick.table.together(), span)
        rule = PagingRule(tick.policy, everything, tracked.usual_share(WHOLE), end=_HOUR_SECONDS)
        hour = _kept_up(counts, span, further_failures)
        if part == WHOLE:
            verdicts = rule.judge_whole(hour)
        else:
            verdicts = rule.judge_parts(hour.as_column(), np.array([tracked.usual_share(part)]))
        return float(verdicts.limit[verdicts.is_met].max()) if verdicts.is_met.any() else None

    # A repair has brought the share down to a tenth. Just after it, the failed requests may be too few only by chance.
    # So they are judged as if they were one standard deviation more, which is their square root.
    repaired_share = thresholds.STRAY_FRACTION * failure.counted.share
    repaired_at = _last_above(repaired_share, counts, failure) + tick.sample_seconds
    failed = counts.between(repaired_at, quiet.until).failed
    is_in_doubt = quiet.until - repaired_at <= thresholds.DOUBT_SECONDS and failed < thresholds.RECENT_FAILURES
    if is_in_doubt and failed > thresholds.MAX_STRAY_FAILURES and limit_met((repaired_at, quiet.until), sqrt(failed)):
        failure.have_errors_ceased = False

    # The remainder is what has failed since the latest failing count. The count after that one is skipped, because it
    # may have the failure's last moments.
    span = (failure.failed_by + tick.sample_seconds, quiet.until)
    remainder = counts.between(*span)
    limit = limit_met(span) if remainder.failed > thresholds.MAX_STRAY_FAILURES else None
    if limit is None:
        return
    # Until chance is ruled out, the remainder only holds back the all-clear.
    failure.have_errors_ceased = False
    if evidence_against(limit / 2, remainder.share, remainder.requests) >= thresholds.RECOVERY_EVIDENCE:
        # The failure goes on at the lower share. A series is healthy below half of its limit, hence the factor of two.
        healthy_share = min(limit, thresholds.REMAINDER_FRACTION * float(remainder.share))
        failure.limit = min(failure.limit, 2 * healthy_share)
        failure.last_count = counts.span_of(int(np.flatnonzero(counts.failed)[-1]))
        failure.failed_at = tick.at
        failure.is_failing = True


def _last_above(share: float, counts: CountTable, failure: OpenFailure) -> float:
    """Return the end of the failure's latest time in which more than a share of the requests failed."""
    for row in reversed(np.flatnonzero(failure.covers(counts) & (counts.failed > share * counts.requests)).tolist()):
        # A log's timeouts have counts of their own, so the other counts of the same time belong to them.
        if counts.between(*counts.span_of(row)).share > share:
            return float(counts.until[row])
    return failure.began_by


def _kept_up(counts: CountTable, span: Span, further_failures: float = 0.0) -> CountTable:
    """Return an hour in which requests come and fail as they have in a time."""
    since, until = span
    sums = counts.between(since, until)
    failed = min(sums.requests, sums.failed + further_failures)
    factor = _HOUR_SECONDS / (until - since)
    return CountTable.of_one_count((0, _HOUR_SECONDS), RequestSums(factor * sums.requests, factor * failed))

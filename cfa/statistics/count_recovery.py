"""Decide from request counts whether a table's failure has ended (pure).

A few successes do not prove a recovery. The counts since the failures stopped must rule out even a failure ratio well
below the incident's own ``failure_ratio``. That lower ratio is called p_clear. For example, if half of all requests
failed during the incident, p_clear is 5 %, and about 90 requests without a failure rule it out.

The constants come from simulating this test together with the conditions for paging.
"""

from collections.abc import Sequence
from math import exp, lgamma, log

from cfa.config.policy import MAX_QUIET_SECONDS
from cfa.statistics.count_policy import TICK_SECONDS

CLEAR_CONFIDENCE = 0.01
"""An incident is over once its recent counts would be this improbable if the table were still failing.

"Still failing" means failing at a ratio called p_clear, which the next two constants define.
"""
CLEAR_FRACTION = 0.1
"""The ratio p_clear as a fraction of the incident's failure ratio."""
CLEAR_FLOOR = 0.01
"""The lower limit of p_clear, unless the incident's failure ratio is itself lower."""
QUIET_SECONDS: tuple[float, ...] = (20.0, 30.0, 60.0, 120.0)
"""The quiet time needed to close, which grows each time the failure returns soon after closing."""


def clear_ratio(failure_ratio: float) -> float:
    """Return p_clear, the lowest failure ratio at which the incident would still count as ongoing."""
    return max(failure_ratio * CLEAR_FRACTION, min(CLEAR_FLOOR, failure_ratio), 1e-9)


def shows_recovery(failures: int, attempts: int, failure_ratio: float) -> bool:
    """Return whether there are too few failures for the table still to be failing at the ratio p_clear."""
    return rules_out(failures, attempts, clear_ratio(failure_ratio))


def rules_out(failures: int, attempts: int, ratio: float) -> bool:
    """Return whether the Poisson probability of so few failures, at this ratio, is at most ``CLEAR_CONFIDENCE``."""
    mean = attempts * ratio
    if failures >= mean:
        return False
    first = exp(max(-700.0, failures * log(mean) - mean - lgamma(failures + 1)))
    # Each lower term shrinks by at least failures / mean, so a geometric series bounds their sum.
    return first / (1 - failures / mean) <= CLEAR_CONFIDENCE


def close_reason(seconds: float, needed: float, failures: int, attempts: int, failure_ratio: float) -> str | None:
    """Return the reason to close after ``seconds`` of quiet, or None; ``needed`` is the minimum quiet time."""
    if seconds >= needed and shows_recovery(failures, attempts, failure_ratio):
        return "recovered"
    return "quiet" if attempts and not failures and seconds >= MAX_QUIET_SECONDS else None


def is_quiet_tick(failures: int, attempts: int, failure_ratio: float) -> bool:
    """Return whether one tick's counts look more like a recovery than like continued failure."""
    return failures <= attempts * clear_ratio(failure_ratio) / 2


def last_run_start(slots: Sequence[tuple[int, int, int]]) -> int:
    """Return the index of the slot in which the latest run of failures began.

    Each slot is (start time, good, bad). Runs are separated by a pause long enough to close an incident.
    """
    first = failed_at = 0
    good = bad = 0  # the counts of the run so far
    quiet_successes = 0
    for i, (at, succeeded, failed) in enumerate(slots):
        if not failed:
            quiet_successes += succeeded
            continue
        if bad and quiet_successes:
            quiet_seconds = at - failed_at - TICK_SECONDS
            if close_reason(quiet_seconds, QUIET_SECONDS[0], 0, quiet_successes, bad / (good + bad)):
                first = i
                good = bad = quiet_successes = 0
        failed_at = at
        good += quiet_successes + succeeded
        bad += failed
        quiet_successes = 0
    return first

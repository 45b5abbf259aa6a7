"""Decide whether a table has been quiet for long enough to close its incident (pure).

:mod:`cfa.statistics.count_recovery` has the test that its counts must pass.
"""

from collections.abc import Sequence

from cfa.config.policy import MAX_QUIET_SECONDS
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.count_recovery import clear_ratio, rules_out

QUIET_SECONDS: tuple[float, ...] = (20.0, 30.0, 60.0, 120.0)
"""The quiet time needed to close, which grows each time the failure returns soon after closing."""


def shows_recovery(failures: int, attempts: int, failure_ratio: float) -> bool:
    """Return whether there are too few failures for the table still to be failing at the ratio p_clear."""
    return rules_out(failures, attempts, clear_ratio(failure_ratio))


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

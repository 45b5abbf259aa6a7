"""Decide when a canary alert is over (pure).

Closing needs enough time without failures and enough successes. Both requirements grow each time the same failure
returns (``returns``).
"""

from math import log

from cfa.config.policy import (
    CLEAR_CONFIDENCE,
    CLEAR_CONFIDENCE_PER_RETURN,
    CLEAR_FLOOR,
    MAX_QUIET_SECONDS,
    QUIET_SECONDS,
    VANISHED_SECONDS,
)


def quiet_seconds_needed(returns: int) -> float:
    """Return the seconds without a failure needed to close; this grows with each return, to damp flapping."""
    return QUIET_SECONDS[min(returns, len(QUIET_SECONDS) - 1)]


def successes_needed(failure_ratio: float, returns: int = 0, rate_multiplier: float = 1.0) -> float:
    """Return the successes needed since the last failure to reject "still failing": ln(1/d) / p_clear.

    p_clear is a tenth of the failure ratio, but at least 1/30; a ratio below 1/30 is used as it is. ``rate_multiplier``
    is the actual probe rate divided by the planned one. With more probes, an ongoing fault shows proportionally more
    runs of successes per hour, so the error probability d is divided by it.
    """
    confidence = CLEAR_CONFIDENCE * CLEAR_CONFIDENCE_PER_RETURN**returns / rate_multiplier
    return log(1 / confidence) / max(failure_ratio / 10, min(CLEAR_FLOOR, failure_ratio), 1e-9)


def failure_ratio_upper_bound(successes: int) -> float:
    """Return the one-sided 95 % upper bound on the failure ratio after ``successes`` attempts without a failure."""
    return 1 - 0.05 ** (1 / successes) if successes else 1.0


def clear_reason(
    *,
    quiet: float,
    successes: int,
    failure_ratio: float,
    returns: int,
    recent_attempts: int,
    region_healthy: bool,
    rate_multiplier: float = 1.0,
) -> str | None:
    """Return the reason to close an alert, based on the attempts in its own scope, or None to keep it open."""
    if quiet < quiet_seconds_needed(returns):
        return None
    if successes >= successes_needed(failure_ratio, returns, rate_multiplier):
        return "recovered"
    if quiet >= MAX_QUIET_SECONDS and successes:
        return "quiet"
    if quiet >= VANISHED_SECONDS and not recent_attempts and region_healthy:
        return "attempts_vanished"
    return None

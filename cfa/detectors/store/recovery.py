"""Decide when a canary alert is over (pure).

Closing needs enough time without failures and enough successes. Both requirements grow each time the same failure
returns (``returns``).
"""

from math import log

from cfa.config.policy import (
    CLEAR_CONFIDENCE,
    CLEAR_CONFIDENCE_PER_RETURN,
    CLEAR_FLOOR,
    QUIET_MOST_SECONDS,
    QUIET_SECONDS,
    VANISHED_SECONDS,
)


def quiet_needed(returns: int) -> float:
    """Return the seconds without a failure needed to close; this grows with each return, to damp flapping."""
    return QUIET_SECONDS[min(returns, len(QUIET_SECONDS) - 1)]


def successes_needed(share: float, returns: int = 0, haste: float = 1.0) -> float:
    """Return the successes needed since the last failure to reject "still failing": ln(1/d) / p_clear.

    p_clear is a tenth of the failure ratio, but at least 1/30; a ratio below 1/30 is used as it is. ``rate_multiplier``
    is the actual probe rate divided by the planned one. With more probes, an ongoing fault shows proportionally more
    runs of successes per hour, so the error probability d is divided by it.
    """
    confidence = CLEAR_CONFIDENCE * CLEAR_CONFIDENCE_PER_RETURN**returns / haste
    return log(1 / confidence) / max(share / 10, min(CLEAR_FLOOR, share), 1e-9)


def share_at_most(successes: int) -> float:
    """Return the one-sided 95 % upper bound on the failure ratio after ``successes`` attempts without a failure."""
    return 1 - 0.05 ** (1 / successes) if successes else 1.0


def clear_reason(
    *,
    quiet: float,
    successes: int,
    share: float,
    returns: int,
    attempts_lately: int,
    region_well: bool,
    haste: float = 1.0,
) -> str | None:
    """Return the reason to close an alert, based on the attempts in its own scope, or None to keep it open."""
    if quiet < quiet_needed(returns):
        return None
    if successes >= successes_needed(share, returns, haste):
        return "recovered"
    if quiet >= QUIET_MOST_SECONDS and successes:
        return "quiet"
    if quiet >= VANISHED_SECONDS and not attempts_lately and region_well:
        return "attempts_vanished"
    return None

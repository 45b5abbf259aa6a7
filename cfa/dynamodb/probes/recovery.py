"""Decide when an alert about failing probes can be closed (pure).

Closing needs both enough time without a failure and enough successful probes. ``returns`` counts how often the same
failure has come back soon after closing; each return raises both requirements.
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
    """Return how many successes in a row are needed to conclude that the failure is over.

    If probes still failed with probability p, then ln(1/d) / p successes in a row would occur with a probability of at
    most d. For example, p = 10 % and d = 1 % need 46 successes. Here p is a tenth of the alert's failure ratio, but at
    least 1/30; a failure ratio below 1/30 is used as it is.

    ``rate_multiplier`` is the actual probe rate divided by the planned one. More probes give an ongoing fault more
    chances to show a lucky run of successes, so d is divided by the multiplier.
    """
    error_probability = CLEAR_CONFIDENCE * CLEAR_CONFIDENCE_PER_RETURN**returns / rate_multiplier
    return log(1 / error_probability) / max(failure_ratio / 10, min(CLEAR_FLOOR, failure_ratio), 1e-9)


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
    """Return the reason to close an alert, or None to keep it open.

    ``quiet`` is the seconds since the last failure. The counts cover only the alert's own scope, such as one zone.
    """
    if quiet < quiet_seconds_needed(returns):
        return None
    if successes >= successes_needed(failure_ratio, returns, rate_multiplier):
        return "recovered"
    if quiet >= MAX_QUIET_SECONDS and successes:
        return "quiet"
    if quiet >= VANISHED_SECONDS and not recent_attempts and region_healthy:
        return "attempts_vanished"
    return None

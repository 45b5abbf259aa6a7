"""Is it over? Enough quiet and enough successes, more of both after every return (pure)."""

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
    """Seconds without failure before a close: longer with each return, so that flapping does not page again and again."""
    return QUIET_SECONDS[min(returns, len(QUIET_SECONDS) - 1)]


def successes_needed(share: float, returns: int = 0, haste: float = 1.0) -> float:
    """Successes since the last failure that speak against "still failing": ln(1/d) / p_clear.

    p_clear is a tenth of the share that failed, at least a thirtieth; what failed less must be shown to be over itself.
    ``haste``: how many times as often as planned it is asked. A fault that goes on has as many more pauses in an hour, and each
    must be taken for its end as much less often.
    """
    confidence = CLEAR_CONFIDENCE * CLEAR_CONFIDENCE_PER_RETURN**returns / haste
    return log(1 / confidence) / max(share / 10, min(CLEAR_FLOOR, share), 1e-9)


def share_at_most(successes: int) -> float:
    """The upper end of the one-sided 95 % interval of a failure ratio of which only successes were seen."""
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
    """Why the alarm is over, or None: hysteresis judged on the scope's own attempts."""
    if quiet < quiet_needed(returns):
        return None
    if successes >= successes_needed(share, returns, haste):
        return "recovered"
    if quiet >= QUIET_MOST_SECONDS and successes:
        return "quiet"
    if quiet >= VANISHED_SECONDS and not attempts_lately and region_well:
        return "attempts_vanished"
    return None

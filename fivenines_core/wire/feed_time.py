"""The feed's time follows the collector's clock: small steps back are evened out, a clock that was set back is believed (pure)."""

SET_BACK_SECONDS = 5.0
"""A step back of more than this is a clock that was set. For less the feed's time stands still until the clock has caught up."""


def feed_time(newest: float, clock: float) -> float:
    """The time after ``newest`` when the clock shows ``clock``."""
    return clock if clock < newest - SET_BACK_SECONDS else max(newest, clock)

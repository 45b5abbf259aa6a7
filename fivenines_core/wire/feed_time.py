"""Timestamp feed entries from the collector's clock, ignoring small backward steps but following large ones (pure)."""

SET_BACK_SECONDS = 5.0
"""A larger backward step means that the clock was reset. After a smaller one, feed time waits for the clock."""


def feed_time(newest: float, clock: float) -> float:
    """Return the next entry's timestamp, given the ``newest`` entry's and the current ``clock`` time."""
    return clock if clock < newest - SET_BACK_SECONDS else max(newest, clock)

"""Choose the timestamp of the next entry in the feed, the collector's ordered log of results (pure).

If the clock steps back a little, the previous timestamp is repeated, so that time in the feed does not run backwards.
If the clock steps back a lot, it is assumed to have been corrected, and the timestamps follow it.
"""

SET_BACK_SECONDS = 5.0
"""The largest backward step of the clock that is ignored."""


def feed_time(newest: float, clock: float) -> float:
    """Return the next entry's timestamp, given the ``newest`` entry's and the current ``clock`` time."""
    return clock if clock < newest - SET_BACK_SECONDS else max(newest, clock)

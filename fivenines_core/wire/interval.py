"""Helpers for the UTC-aligned five-minute intervals in which counts are stored and the SLA is measured (pure)."""

from math import ceil

INTERVAL_SECONDS = 300
MINUTES_PER_INTERVAL = INTERVAL_SECONDS // 60
INTERVALS_PER_HOUR = 3_600 // INTERVAL_SECONDS
BAD_MINUTE_PERCENT = 5
"""A minute is *bad* if at least this percentage of its requests failed."""
BAD_MINUTE_SHARE = BAD_MINUTE_PERCENT / 100


def interval_of(at: float) -> int:
    """Return the start (UTC epoch seconds) of the interval that contains ``at``."""
    return int(at // INTERVAL_SECONDS) * INTERVAL_SECONDS


def intervals_between(start: float, end: float) -> range:
    """Return the starts of all intervals in ``[start, end)``, with ``start`` rounded down to its interval."""
    # -(-end // 1) rounds ``end`` up to a whole second.
    return range(interval_of(start), int(-(-end // 1)), INTERVAL_SECONDS)


def whole_intervals(since: float, until: float) -> tuple[int, int]:
    """Widen a time to the borders of the intervals that it touches."""
    return interval_of(since), ceil(until / INTERVAL_SECONDS) * INTERVAL_SECONDS

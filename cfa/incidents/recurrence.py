"""Compute the start times of maintenance windows that repeat at a local time of day (pure).

Daylight saving time is handled as in iCalendar (RFC 5545 §3.3.5): a skipped time uses the offset from before the
change, and a time that occurs twice means its first occurrence. Every window lasts the same number of seconds.
"""

from datetime import datetime, timedelta
from functools import lru_cache
from typing import Literal
from zoneinfo import ZoneInfo

Repeat = Literal["daily", "weekdays", "weekly"]
DAYS_APART: dict[Repeat, int] = {"daily": 1, "weekdays": 1, "weekly": 7}
_FRIDAY = 5


def start_after(first: float, repeat: Repeat, zone: str, at: float) -> float:
    """Return the start of the first window that begins after ``at``. The series begins with a window at ``first``."""
    # Begin a day early, because a day on which the clocks change does not have 24 hours.
    days = max(0, int((at - first) // 86_400) - 1)
    while True:
        start = _start_on_day(first, repeat, zone, days)
        if start is not None and start > at:
            return start
        days += 1


def is_weekend(local: datetime) -> bool:
    """Return whether a time is on a day that the repetition ``weekdays`` leaves out."""
    return local.isoweekday() > _FRIDAY


@lru_cache(maxsize=16_384)
def _start_on_day(first: float, repeat: Repeat, zone: str, days: int) -> float | None:
    """Return the start of the window that lies so many ``days`` after the first, or None if that day has none."""
    local = datetime.fromtimestamp(first, ZoneInfo(zone)) + timedelta(days=days)
    if days % DAYS_APART[repeat] != 0:
        return None
    if repeat == "weekdays" and is_weekend(local):
        return None
    # The first window keeps the time that it was given, even if that is the second occurrence of a local time.
    return first if days == 0 else local.timestamp()

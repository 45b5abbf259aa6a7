"""Compute the start times of maintenance windows that repeat at a local time of day (pure).

Daylight saving time is handled as in iCalendar (RFC 5545 §3.3.5): a skipped time uses the offset from before the
change, and a time that occurs twice means its first occurrence. Every window lasts the same number of seconds.
"""

from datetime import datetime, timedelta
from functools import lru_cache
from itertools import count
from typing import Literal
from zoneinfo import ZoneInfo

Repeat = Literal["daily", "weekdays", "weekly"]
DAYS_APART: dict[Repeat, int] = {"daily": 1, "weekdays": 1, "weekly": 7}


def start_after(first: float, repeat: Repeat, zone: str, at: float) -> float:
    """Return the start of the first window that begins after ``at``."""
    days = count(max(0, int((at - first) // 86_400) - 1))
    return next(start for day in days if (start := _start_on_day(first, repeat, zone, day)) is not None and start > at)


@lru_cache(maxsize=16_384)
def _start_on_day(first: float, repeat: Repeat, zone: str, days: int) -> float | None:
    local = datetime.fromtimestamp(first, ZoneInfo(zone)) + timedelta(days=days)
    if days % DAYS_APART[repeat] or (repeat == "weekdays" and local.isoweekday() > 5):
        return None
    return local.timestamp() if days else first

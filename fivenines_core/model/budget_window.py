"""Say which time an error budget covers, and how people name it (pure).

A *window* is written as ``28d``, which rolls, or as ``month`` or ``quarter``, which follow the calendar.
"""

import datetime as dt
from zoneinfo import ZoneInfo

from fivenines_core.model.spans import Span
from fivenines_core.model.time_units import DAY_SECONDS

CALENDAR_MONTHS = frozendict(month=1, quarter=3)
"""The windows that follow the calendar, each with its length in months."""


def is_rolling(window: str) -> bool:
    """Return False for a window that follows the calendar."""
    return window not in CALENDAR_MONTHS


def window_span(window: str, at: float, time_zone: str) -> Span:
    """Return the time that a window covers at a moment. That of the calendar ends in the future."""
    if is_rolling(window):
        return at - _days(window) * DAY_SECONDS, at
    months = CALENDAR_MONTHS[window]
    zone = ZoneInfo(time_zone)
    now = dt.datetime.fromtimestamp(at, zone)
    first_month = now.month - (now.month - 1) % months
    start = dt.datetime(now.year, first_month, 1, tzinfo=zone)
    end = (start + dt.timedelta(days=31 * months)).replace(day=1)
    return start.timestamp(), end.timestamp()


def is_whole_window(window: str, watched_seconds: float) -> bool:
    """Return whether a rolling window was watched for all but half a day, so that figures are said to cover it."""
    return is_rolling(window) and watched_seconds >= (_days(window) - 0.5) * DAY_SECONDS


def window_name(window: str) -> str:
    """Return ``28 days`` or ``this month``."""
    return f"{_days(window)} days" if is_rolling(window) else f"this {window}"


def in_window(window: str) -> str:
    """Return ``in 28 days`` or ``this month``."""
    return f"in {window_name(window)}" if is_rolling(window) else window_name(window)


def window_adjective(window: str) -> str:
    """Return ``28-day`` or ``monthly``."""
    return f"{_days(window)}-day" if is_rolling(window) else f"{window}ly"


def window_allows(window: str) -> str:
    """Return ``28 days allow`` or ``this month allows``."""
    return f"{window_name(window)} {'allow' if is_rolling(window) else 'allows'}"


def _days(window: str) -> int:
    return int(window.removesuffix("d"))

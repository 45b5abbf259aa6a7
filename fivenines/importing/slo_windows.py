"""Translate the time that an SLO's error budget is for into a service's ``window`` (pure)."""

import datetime as dt
import re

from promql_parser import parse_duration

from fivenines.importing.slo_files import Slo

DEFAULT_WINDOW = "30d"
_DAY = dt.timedelta(days=1)
_POSSIBLE_DAYS = range(7, 91)
_CALENDAR_WINDOWS = {"1M": "month", "3M": "quarter", "1Q": "quarter"}
_ROLLING_WINDOWS = {"1M": "30d", "2M": "60d", "3M": "90d", "1Q": "90d"}
"""The durations of OpenSLO that Prometheus does not know."""
_UNITS = {"Second": "s", "Minute": "m", "Hour": "h", "Day": "d", "Week": "w", "Month": "M", "Quarter": "Q"}
"""The units of OpenSLO v1alpha, which writes ``28 Day`` for ``28d``."""


def window_of(slo: Slo) -> str | None:
    """Return the setting ``window`` for an SLO, or None if a service cannot have that window."""
    if not slo.window:
        return DEFAULT_WINDOW
    duration = re.sub(r" (\w+)", lambda unit: _UNITS.get(unit[1], unit[0]), slo.window)
    if slo.follows_calendar:
        return _CALENDAR_WINDOWS.get(duration)
    try:
        days, rest = divmod(parse_duration(_ROLLING_WINDOWS.get(duration, duration)), _DAY)
    except ValueError:
        return None
    return f"{days}d" if days in _POSSIBLE_DAYS and not rest else None

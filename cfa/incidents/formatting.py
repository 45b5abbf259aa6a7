"""Format percentages, times and lists of names for pages and incident summaries (pure)."""

import datetime as dt
from collections.abc import Iterable
from decimal import ROUND_FLOOR, Decimal


def percent(ratio: float) -> str:
    """Format a ratio with three digits, or more near 100 %: ``34.8 %``, ``99.995 %``. It never rounds up to 100 %."""
    if ratio < 0.99:
        return f"{ratio * 100:.3g} %"
    return f"{float((Decimal(repr(float(ratio))) * 100).quantize(Decimal('0.0001'), ROUND_FLOOR)):.7g} %"


def time_of_day(at: float) -> str:
    """Format a timestamp as ``09:30:05``, in UTC."""
    return f"{dt.datetime.fromtimestamp(at, tz=dt.UTC):%H:%M:%S}"


def duration(seconds: float) -> str:
    """Format a duration in its two largest units: ``31 s``, ``1 min 13 s``, ``2 h 5 min``."""
    whole = max(0, round(seconds))
    for size, unit, small_size, small_unit in ((86_400, "d", 3_600, "h"), (3_600, "h", 60, "min"), (60, "min", 1, "s")):
        if whole >= size:
            rest = whole % size // small_size
            return f"{whole // size} {unit}" + (f" {rest} {small_unit}" if rest else "")
    return f"{whole} s"


def join_names(names: Iterable[str]) -> str:
    """Join names as in ``az1, az2 and az3``."""
    *others, last = list(names) or ["nowhere"]
    return f"{', '.join(others)} and {last}" if others else last

"""Format percentages and times of day for pages and incident summaries (pure)."""

import datetime as dt
from decimal import ROUND_FLOOR, Decimal


def percent(ratio: float) -> str:
    """Format a ratio with three digits, or more near 100 %: ``34.8 %``, ``99.995 %``. It never rounds up to 100 %."""
    if ratio < 0.99:
        return f"{ratio * 100:.3g} %"
    return f"{float((Decimal(repr(float(ratio))) * 100).quantize(Decimal('0.0001'), ROUND_FLOOR)):.7g} %"


def time_of_day(at: float) -> str:
    """Format a timestamp as ``09:30:05``, in UTC."""
    return f"{dt.datetime.fromtimestamp(at, tz=dt.UTC):%H:%M:%S}"

"""Shares and times as people read them in pages and summaries (pure)."""

import datetime as dt
from decimal import ROUND_FLOOR, Decimal


def percent(ratio: float) -> str:
    """Three digits, more near 100 %: ``0.5 %``, ``34.8 %``, ``99.995 %``; ``100 %`` only when there is no rest."""
    if ratio < 0.99:
        return f"{ratio * 100:.3g} %"
    return f"{float((Decimal(repr(float(ratio))) * 100).quantize(Decimal('0.0001'), ROUND_FLOOR)):.7g} %"


def time_of_day(at: float) -> str:
    """``09:30:05``, in UTC."""
    return f"{dt.datetime.fromtimestamp(at, tz=dt.UTC):%H:%M:%S}"

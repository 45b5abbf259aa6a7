"""Parse a day as people and spreadsheets write it: ``2026-11-01``, ``01.11.2026``, ``1 Nov 2026`` (pure)."""

import datetime as dt
import re
from collections.abc import Iterable
from contextlib import suppress
from enum import Enum


class DateOrder(Enum):
    """The ways to read a date such as 11/01/2026, each with its formats."""

    DAY_FIRST = ("%d %m %Y", "%d %m %y")
    MONTH_FIRST = ("%m %d %Y", "%m %d %y")


FIRST_YEAR = 1970
LAST_YEAR = 2200
_CLEAR_FORMATS = ("%Y %m %d", "%d %b %Y", "%d %B %Y", "%b %d %Y", "%B %d %Y", "%d %b %y", "%d %B %y")
_MIDNIGHT = re.compile(r"(?i)[T\s,]+(0?0:00(:00(\.0+)?)?Z?|12:00(:00)?\s*AM)$")
_ORDINAL_ENDING = re.compile(r"(?<=\d)(st|nd|rd|th)\b")
_SEPARATORS = re.compile(r"[\s,./-]+")


def parse_date(text: str, order: DateOrder | None = None) -> dt.date:
    """Return the day. Raises ``ValueError`` if it is none, or if it depends on an ``order`` that is not given."""
    readings = _readings(text)
    if order in readings:
        return readings[order]
    days = sorted(set(readings.values()))
    if not days:
        raise ValueError(f"'{text}' is not a date; write a day without a time, such as 2026-11-01")
    if len(days) > 1:
        raise ValueError(f"the date {text} is ambiguous; write {days[0]} or {days[1]}")
    return days[0]


def check_year(day: dt.date) -> dt.date:
    """Return the day. Raises ``ValueError`` if its year must be mistyped."""
    if not FIRST_YEAR <= day.year <= LAST_YEAR:
        raise ValueError(f"check the year of {day}, or leave the date out")
    return day


def order_of(column: Iterable[str]) -> DateOrder | None:
    """Return the order of a column's dates, if some of them show it, as 11/15/2026 does, and none contradicts it."""
    possible = set(DateOrder)
    for text in column:
        if readings := _readings(text):
            possible &= readings.keys()
    return possible.pop() if len(possible) == 1 else None


def _readings(text: str) -> dict[DateOrder, dt.date]:
    """Return the day that a text means in each order in which it is a date."""
    text = _MIDNIGHT.sub("", text.strip())
    with suppress(ValueError):  # the usual form, and much faster than trying formats
        return dict.fromkeys(DateOrder, dt.date.fromisoformat(text))
    words = _SEPARATORS.sub(" ", _ORDINAL_ENDING.sub("", text)).strip().replace("Sept ", "Sep ")
    readings = {}
    for order in DateOrder:
        # Where dates are written with points, the day comes first.
        formats = DateOrder.DAY_FIRST.value if "." in text else order.value
        if day := _first_fit(words, (*formats, *_CLEAR_FORMATS)):
            readings[order] = day
    return readings


def _first_fit(words: str, formats: Iterable[str]) -> dt.date | None:
    for form in formats:
        with suppress(ValueError):
            return dt.datetime.strptime(words, form).replace(tzinfo=dt.UTC).date()
    return None

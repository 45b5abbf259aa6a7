"""Read weekly hours such as ``mon-fri 09:00-18:00``, and test whether a moment lies within them (pure)."""

import re
from datetime import datetime
from functools import cache
from typing import Annotated, Any
from zoneinfo import ZoneInfo

from pydantic import BeforeValidator

WEEKDAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_DAY_MINUTES = 24 * 60
_DAY_GROUPS = {"daily": "mon-sun", "weekdays": "mon-fri", "weekends": "sat-sun"}
_TIME = re.compile(r"(\d\d?)(?:[:.]([0-5]\d))?([ap]m)?")


def is_within(hours: str, at: float, time_zone: str) -> bool:
    """Return whether the clocks of a time zone show one of these hours at the time ``at``."""
    local = datetime.fromtimestamp(at, ZoneInfo(time_zone))
    minute = local.weekday() * _DAY_MINUTES + local.hour * 60 + local.minute
    return any((minute - start) % (7 * _DAY_MINUTES) < length for start, length in _spans(hours))


@cache
def _spans(hours: str) -> list[tuple[int, int]]:
    """Return the minute of the week at which each span starts, and its length. Times apply to the days before them."""
    text = re.sub(r"\s*(?:[-\u2010-\u2015]|\bto\b)\s*", "-", re.sub(r"\s+(?=[ap]m\b)", "", hours.lower()))
    text = re.sub(r"(?:[\s,;&]|\band\b)+", " ", text).strip() + " "
    group = r"((?:[a-z]\S* )*+)((?:\d\S* )++)"
    if not re.fullmatch(f"(?:{group})+", text):
        raise ValueError("days must be followed by their times")
    return [
        (day * _DAY_MINUTES + start, length)
        for days, times in re.findall(group, text)
        for word in days.split() or ["daily"]
        for day in _days(word)
        for start, length in map(_span, times.split())
    ]


def _days(word: str) -> list[int]:
    ends = [end.rstrip(".:") for end in _DAY_GROUPS.get(word, word).split("-", 1)]
    days = [n for end in ends for n, name in enumerate(WEEKDAYS) if len(end) > 1 and f"{name}s".startswith(end)]
    if len(days) != len(ends):
        raise ValueError(f"'{word}' is neither a day nor a range of days")
    return [(days[0] + offset) % 7 for offset in range((days[-1] - days[0]) % 7 + 1)]


def _span(word: str) -> tuple[int, int]:
    first, _, last = word.partition("-")
    start, end = _minute(first, word), _minute(last, word)
    may_mean_afternoon = 0 < end < start < 13 * 60 and "m" not in word and not last.startswith("0")
    if start in (end, _DAY_MINUTES) or may_mean_afternoon or word.count("m") == 1:
        raise ValueError(f"'{word}' is ambiguous")
    return start, (end - start) % _DAY_MINUTES or _DAY_MINUTES


def _minute(time: str, word: str) -> int:
    if match := _TIME.fullmatch(time):
        hour = int(match[1]) % 12 + 12 * (match[3] == "pm") if match[3] else int(match[1])
        if (minute := hour * 60 + int(match[2] or 0)) <= _DAY_MINUTES and not (match[3] and int(match[1]) > 12):
            return minute
    raise ValueError(f"'{word}' is not a range of two times of day")


def _validate(value: Any) -> str:
    hours = ", ".join(map(str, value)) if isinstance(value, list) else str(value)
    try:
        _spans(hours)
    except ValueError as error:
        raise ValueError(f"{error}; write hours such as 'mon-fri 09:00-18:00, sat 00:00-24:00'") from None
    return hours


Hours = Annotated[str, BeforeValidator(_validate, json_schema_input_type=str | list[str])]

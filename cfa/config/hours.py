"""Read weekly hours such as ``mon-fri 09:00-18:00``, and test whether a moment lies within them (pure)."""

import re
from datetime import datetime
from functools import cache
from itertools import groupby
from typing import Annotated, Any, NamedTuple
from zoneinfo import ZoneInfo

from pydantic import BeforeValidator

from fivenines_core.model.clock_times import parse_time_of_day, parse_weekdays, plain_spelling, refuse_zone_and_cron
from fivenines_core.model.input_kinds import Calendar

_HOUR = 60
_HALF_DAY = 12 * _HOUR
_DAY = 24 * _HOUR
_WEEK = 7 * _DAY
# Hours that begin earlier, or are shorter, than these two limits suggest a forgotten "pm".
_EARLIEST_WORK = 6 * _HOUR
_SHORTEST_SHIFT = 4 * _HOUR
_FIRST_HOUR_WITH_TWO_DIGITS = 10 * _HOUR


class _Span(NamedTuple):
    """A stretch of a day or of a week, in minutes."""

    start: int
    length: int


class _DaysAndTimes(NamedTuple):
    """The words for some days, and those for their times. Without days, the times apply daily."""

    days: list[str]
    times: list[str]


def is_within(hours: str, at: float, time_zone: str) -> bool:
    """Return whether the clocks of a time zone show one of these hours at the time ``at``."""
    local = datetime.fromtimestamp(at, ZoneInfo(time_zone))
    minute = local.weekday() * _DAY + local.hour * _HOUR + local.minute
    return any((minute - span.start) % _WEEK < span.length for span in _spans_of_week(hours))


def edge_between_steps(hours: str, step_minutes: int) -> str | None:
    """Return a time of day at which the hours begin or end, and that is no multiple of a step, if there is one."""
    for span in _spans_of_week(hours):
        for minute in (span.start, span.start + span.length):
            if minute % step_minutes:
                return _clock(minute % _DAY)
    return None


def hours_doubt(hours: str) -> str | None:
    """Return a warning if valid hours probably do not mean what their writer thinks."""
    groups = _groups(hours)
    for group in groups:
        for word in group.times:
            if doubt := _range_doubt(word):
                return doubt
    if len(groups) > 1 and not groups[0].days:
        return f"{groups[0].times[0]} is read as every day; write the days before their times"
    return None


def _range_doubt(word: str) -> str | None:
    """Return a warning if a range of times without am or pm, such as ``1-5``, is probably read the wrong way."""
    start, length = _span_of_day(word)
    end = (start + length) % _DAY
    reading = f"{word} is read as {_clock(start)} to {_clock(end)}"
    if "m" in word:  # it has "am" or "pm"
        return None
    if _may_end_in_the_afternoon(start, end):
        return f"{reading} on the next day; add am and pm, or end it at {_clock(end + _HALF_DAY)}"
    is_unlike_a_shift = start < _EARLIEST_WORK or length < _SHORTEST_SHIFT  # 7-8 may end in the evening
    is_in_24_hour_form = word.startswith("0") or start >= _FIRST_HOUR_WITH_TWO_DIGITS
    if is_unlike_a_shift and start + length < _HALF_DAY and not is_in_24_hour_form:
        return f"{reading} in the morning; add am or pm, and write days by their names"
    return None


@cache
def _spans_of_week(hours: str) -> list[_Span]:
    spans = []
    for group in _groups(hours):
        days = [day for word in group.days or ["daily"] for day in parse_weekdays(word)]
        for start, length in map(_span_of_day, group.times):
            spans += [_Span(day * _DAY + start, length) for day in days]
    return spans


def _groups(hours: str) -> list[_DaysAndTimes]:
    """Pair each run of days with its times, which either all follow their days or all precede them."""
    refuse_zone_and_cron(hours)
    if named := re.search(r"(?i)\b[a-z]+[ _-]hours\b", hours):
        raise ValueError(f"'{named[0]}' differ from team to team, so leave these words out and name the days and times")
    text = re.sub(r"\b(24[/x]7|always|all day)\b", "0-24", plain_spelling(hours))
    words = re.sub(r"[,;&]|\b(and|from|on)\b", " ", text).split()
    if not words:
        raise ValueError("it is empty")
    # Runs of days alternate with runs of times. The text either ends with times ("mon 9-17"), begins with them ("9-17
    # mon"), or has only days. If it begins and ends with times, the first have no days and apply daily.
    runs = [list(run) for _, run in groupby(words, _is_time)]
    if _is_time(words[-1]):
        if _is_time(words[0]):
            runs.insert(0, [])
        return list(map(_DaysAndTimes, runs[::2], runs[1::2], strict=True))
    if _is_time(words[0]):
        return list(map(_DaysAndTimes, runs[1::2], runs[::2], strict=True))
    if len(runs) == 1:
        return [_DaysAndTimes(words, ["0-24"])]
    for word in runs[-1]:
        parse_weekdays(word)  # if it is not a day at all, say that
    raise ValueError(f"'{words[-1]}' has no times, although the other days have")


def _is_time(word: str) -> bool:
    return word[0].isdigit()


def _span_of_day(word: str) -> _Span:
    first, _, last = word.partition("-")
    if not last:
        raise ValueError(f"'{word}' is not a range of two times of day")
    start = _minute(first)
    if re.fullmatch(r"24([:.h]?00)?h?", last):
        return _Span(start, _DAY - start)
    end = _minute(last)
    length = (end - start) % _DAY

    # Only one end has "am" or "pm", and the other could be either.
    if word.count("m") == 1 and (_lacks_am_or_pm(first) or _lacks_am_or_pm(last)):
        # 9-5pm is the shorter of its two readings. But 8-9pm may be a long day, and 8-12am may end at noon.
        length = length % _HALF_DAY or _HALF_DAY
        start = (end - length) % _DAY if _lacks_am_or_pm(first) else start
        is_ambiguous = length < _SHORTEST_SHIFT or last == "12am"
    else:
        is_ambiguous = _lacks_am_or_pm(last) and _may_end_in_the_afternoon(start, end)
    if is_ambiguous:
        raise ValueError(f"'{word}' is ambiguous without am or pm at both ends")
    if not length:
        raise ValueError(f"'{word}' ends when it begins")
    return _Span(start, length)


def _lacks_am_or_pm(time: str) -> bool:
    """Return whether a time could be am or pm. ``9`` could, but ``09`` and ``13`` are in 24-hour form."""
    return not time.endswith("m") and not time.startswith("0") and _minute(time) < 13 * _HOUR


def _may_end_in_the_afternoon(start: int, end: int) -> bool:
    """Return whether a range such as 9-5, which as written runs overnight, may mean an end on the same afternoon."""
    return 0 < end < start < 13 * _HOUR


def _minute(text: str) -> int:
    time = parse_time_of_day(text)
    return time.hour * _HOUR + time.minute


def _clock(minute: int) -> str:
    return f"{minute // _HOUR:02}:{minute % _HOUR:02}"


def _as_text(value: Any) -> str:
    if isinstance(value, list):
        return ", ".join(map(_as_text, value))
    if isinstance(value, dict):
        raise ValueError("write the hours as one text, such as mon-fri 09:00-18:00, without a colon after the days")  # noqa: TRY004
    return str(value)


def _validate(value: Any) -> str:
    hours = _as_text(value)
    try:
        _spans_of_week(hours)
    except ValueError as error:
        raise ValueError(f"{error}; write hours such as 'mon-fri 09:00-18:00, sat 00:00-24:00'") from None
    return hours


Hours = Annotated[str, BeforeValidator(_validate, json_schema_input_type=str | list[str]), Calendar.HOURS]

"""Read when a report is written, such as ``Fri at 5 pm``, ``monthly`` or ``quarter 09:30`` (pure)."""

import datetime as dt
import re
from typing import Literal, NamedTuple, get_args

from fivenines_core.model.clock_times import (
    parse_time_of_day,
    parse_weekday,
    plain_spelling,
    refuse_zone_and_cron,
    time_of_day_doubt,
)

ScheduleUnit = Literal["week", "month", "quarter", "year"]
_UNITS: dict[str, ScheduleUnit] = {unit + end: unit for unit in get_args(ScheduleUnit) for end in ("", "s", "ly")}
_UNITS["annually"] = "year"
_DEFAULT_TIME = dt.time(8)
_DAY_OF_MONTH = re.compile(r"\d+(st|nd|rd|th)")
_ENDS_IN_BARE_NUMBER = re.compile(r"\D+(?<!\bat) \d\d?")
"""Matches ``month 15``, whose writer may mean the 15th day, but neither ``month at 15`` nor ``month 15:00``."""


class Every(NamedTuple):
    """The period that an edition covers, and when it is written: at ``time``, ``days_later`` than the period's end."""

    unit: ScheduleUnit
    days_later: int
    time: dt.time


def parse_every(text: str) -> Every:
    """Parse a schedule. Raises ``ValueError`` with the cause and examples."""
    try:
        return _parse(text)
    except ValueError as error:
        examples = "write a weekday and a time, such as 'monday 08:00', or 'month', 'quarter' or 'year'"
        raise ValueError(f"{error}; {examples}") from None


def schedule_doubt(text: str) -> str | None:
    """Return a warning if the time in a valid schedule may be meant as another time, or as a day of the month."""
    every = parse_every(text)
    if every.unit == "week" and "midnight" in text.lower():
        return "midnight is read as the start of that day; write 00:00, with the next day if you mean its end"
    if every.unit == "week" or not _ENDS_IN_BARE_NUMBER.fullmatch(text.strip().lower()):
        return time_of_day_doubt(text)
    return (
        f"this is read as the first day of each {every.unit} at {every.time:%H:%M}; "
        f"the day cannot be chosen, so write '{every.unit} {every.time:%H:%M}' or '{every.unit}'"
    )


def _parse(text: str) -> Every:
    refuse_zone_and_cron(text)
    words = re.sub(r",|\b(at|on|every)\b", " ", plain_spelling(text)).split()
    time = _DEFAULT_TIME
    if len(words) > 1 and words[-1][0].isdigit() and not _DAY_OF_MONTH.fullmatch(words[-1]):
        time = parse_time_of_day(words.pop())
    match [word.rstrip(".") for word in words]:
        case [unit] if unit in _UNITS:
            return Every(_UNITS[unit], 0, time)
        case ["day" | "daily"]:
            raise ValueError("a report covers at least a week")
        case [day] | ["week" | "weekly", day]:
            return Every("week", parse_weekday(day), time)
    if any(_UNITS.get(word) in ("month", "quarter", "year") for word in words):
        raise ValueError("such a report is always written on the first day, so name no day, as in 'month 09:00'")
    raise ValueError(f"{text!r} is not one day or one period")

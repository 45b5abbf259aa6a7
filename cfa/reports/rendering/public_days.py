"""Give each day of a customer's period a state, for the picture in their report (pure)."""

import datetime as dt
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Literal, NamedTuple

import numpy as np

from cfa.contracts.counted_time import counted_time
from cfa.contracts.intervals import Grid
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report, ServiceUptime
from cfa.reports.rendering.wording import exact
from cfa.uptime.requests.downtime import Downtime
from fivenines_core.model.spans import Span, clip, length, subtract, union
from fivenines_core.model.unknown_wording import spans_of

WELL_WATCHED = 0.9
"""A day is drawn as up only if so much of it was watched."""
LONG_SECONDS = 300
DAYS_OF_A_MONTH = range(1, 32)
DayState = Literal["up", "short", "long", "unknown", "not_counted", "future"]
LEGEND: dict[DayState, str] = {
    "up": "No downtime",
    "short": "Under 5 min of downtime",
    "long": "5 min or more of downtime",
    "unknown": "Not fully known",
    "not_counted": "Not covered by the contract",
    "future": "Still to come",
}


class Day(NamedTuple):
    """One box. Its ``text`` appears when the pointer rests on it."""

    date: dt.date
    state: DayState
    text: str


class Picture(NamedTuple):
    """Rows of days, the labels below their columns, and the words for the states that occur.

    A long period has a labelled row for each month, with None for the days that it lacks.
    """

    rows: list[tuple[str, list[Day | None]]]
    day_numbers: list[str]
    legend: dict[DayState, str]


def picture_of(report: Report, line: ServiceUptime) -> Picture | None:
    """Return a line's days, or None if the report does not say which of them were watched or down."""
    contract = report.contract
    if contract is None or line.unwatched is None or not report.proof or report.span.unit == "day":
        return None
    counted = counted_time(contract.counting, contract.counted_from, report.counted_until, report.time_zone).spans
    periods = report.span.days()
    days = []
    for period, seconds in zip(periods, _downtime_of(periods, report, line), strict=True):
        date = period.local(period.start).date()
        state = _state(period, seconds, clip(counted, period.start, period.end), report, line)
        text = f"{exact(seconds)} of downtime" if round(seconds) else LEGEND[state]
        days.append(Day(date, state, f"{date.day} {date:%b}: {text}"))
    shown = {day.state for day in days}
    legend = {state: words for state, words in LEGEND.items() if state in shown}
    if report.span.is_long:
        return Picture(list(_months(days)), _labels(DAYS_OF_A_MONTH), legend)
    return Picture([("", list(days))], _labels([day.date.day for day in days]), legend)


def _downtime_of(days: Sequence[Period], report: Report, line: ServiceUptime) -> list[float]:
    (proof,) = (each for each in report.proof if each.service == line.service)
    grid = Grid(np.array([day.start for day in days]), np.array([day.end for day in days]))
    # The row of an event may reach across midnight.
    starts = np.array(proof.start, float)
    rows = Downtime(starts, starts + proof.seconds, np.array(proof.downtime_seconds), estimated=np.zeros(len(starts)))
    seconds: list[float] = rows.seconds_in(*grid).tolist()
    return seconds


def _months(days: Sequence[Day]) -> Iterator[tuple[str, list[Day | None]]]:
    for month, own in groupby(days, key=lambda day: f"{day.date:%b}"):
        by_number = {day.date.day: day for day in own}
        yield month, [by_number.get(number) for number in DAYS_OF_A_MONTH]


def _labels(numbers: Sequence[int]) -> list[str]:
    """Label each day of a week. A phone has no room for all those of a month."""
    return [str(each) if len(numbers) <= 7 or each == 1 or each % 5 == 0 else "" for each in numbers]


def _state(day: Period, seconds: float, counted: list[Span], report: Report, line: ServiceUptime) -> DayState:
    if not counted:
        return "not_counted"
    elapsed = clip(counted, day.start, report.until)
    if not elapsed:
        return "future"
    if seconds >= LONG_SECONDS:
        return "long"
    watched = subtract(elapsed, line.unwatched or ())
    doubtful = union([*(line.gaps or line.long_gaps), *spans_of(line.unknown)])
    if clip(doubtful, day.start, day.end) or length(watched) < WELL_WATCHED * length(elapsed):
        return "unknown"
    return "short" if seconds else "up"

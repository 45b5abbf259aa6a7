"""When the report of a week is due (pure)."""

import datetime as dt

from cfa.config.report import Schedule, weekday_and_time
from cfa.reports.period import SEALED_SECONDS, Period

CATCH_UP_WEEKS = 5


def due_at(schedule: Schedule, week: Period) -> float:
    """The wanted time in the week after, but not before the week is sealed.

    A time that the clocks skip comes an hour later, and one that they repeat comes the first time (PEP 495).
    """
    weekday, time = weekday_and_time(schedule.every)
    day = week.local(week.end) + dt.timedelta(days=weekday)
    return max(day.replace(hour=time.hour, minute=time.minute).timestamp(), week.end + SEALED_SECONDS)


def due_weeks(schedule: Schedule, now: float) -> list[Period]:
    """The last weeks whose time has come, oldest first."""
    weeks = Period.week_of(now, schedule.time_zone).weeks(CATCH_UP_WEEKS + 2)
    return [week for week in weeks if due_at(schedule, week) <= now][-CATCH_UP_WEEKS:]


def next_at(schedule: Schedule, now: float) -> float:
    """When the next report is due."""
    return due_at(schedule, Period.week_of(due_weeks(schedule, now)[-1].end, schedule.time_zone))


def number_of(week: Period) -> int:
    """202647 for 2026-W47: it stays the same when the schedule or the time zone changes."""
    return int(week.name.replace("-W", ""))

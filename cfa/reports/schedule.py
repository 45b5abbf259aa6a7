"""Calculate when weekly reports are due (pure)."""

import datetime as dt

from cfa.config.report import Schedule, parse_weekday_and_time
from cfa.reports.period import SEALED_SECONDS, Period

CATCH_UP_WEEKS = 5


def due_at(schedule: Schedule, week: Period) -> float:
    """Return the scheduled time in the following week, but no earlier than when the week's counts are final.

    With daylight saving, a skipped time becomes an hour later, and a repeated time is its first occurrence (PEP 495).
    """
    weekday, time = parse_weekday_and_time(schedule.every)
    day = week.local(week.end) + dt.timedelta(days=weekday)
    return max(day.replace(hour=time.hour, minute=time.minute).timestamp(), week.end + SEALED_SECONDS)


def due_weeks(schedule: Schedule, now: float) -> list[Period]:
    """Return the latest weeks whose reports are due, at most ``CATCH_UP_WEEKS``, oldest first."""
    weeks = Period.week_of(now, schedule.time_zone).weeks(CATCH_UP_WEEKS + 2)
    return [week for week in weeks if due_at(schedule, week) <= now][-CATCH_UP_WEEKS:]


def next_due_at(schedule: Schedule, now: float) -> float:
    """Return the time at which the next report is due."""
    return due_at(schedule, Period.week_of(due_weeks(schedule, now)[-1].end, schedule.time_zone))


def week_number(week: Period) -> int:
    """Return 202647 for 2026-W47. The number does not depend on the schedule or the time zone."""
    return int(week.name.replace("-W", ""))

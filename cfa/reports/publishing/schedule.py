"""Calculate when reports are due (pure)."""

import datetime as dt

from cfa.config.report import Schedule
from cfa.config.report_schedule import parse_every
from cfa.reports.model.period import SEALED_SECONDS, Period

CATCH_UP_PERIODS = 5


def period_at(schedule: Schedule, at: float) -> Period:
    """Return the schedule's week, month, quarter or year that contains ``at``."""
    return Period.containing(at, schedule.unit, schedule.time_zone)


def due_at(schedule: Schedule, period: Period) -> float:
    """Return the scheduled time after the period, but no earlier than when its counts are final.

    With daylight saving, a skipped time becomes an hour later, and a repeated time is its first occurrence (PEP 495).
    """
    every = parse_every(schedule.every)
    day = period.local(period.end) + dt.timedelta(days=every.days_later)
    return max(day.replace(hour=every.time.hour, minute=every.time.minute).timestamp(), period.end + SEALED_SECONDS)


def due_periods(schedule: Schedule, now: float) -> list[Period]:
    """Return the latest ``CATCH_UP_PERIODS`` periods whose reports are due, oldest first."""
    periods = [period_at(schedule, now)]
    for _ in range(CATCH_UP_PERIODS + 1):
        periods.insert(0, period_at(schedule, periods[0].start - 1))
    return [period for period in periods if due_at(schedule, period) <= now][-CATCH_UP_PERIODS:]


def next_due_at(schedule: Schedule, now: float) -> float:
    """Return the time at which the next report is due."""
    return due_at(schedule, period_at(schedule, due_periods(schedule, now)[-1].end))


def period_number(period: Period) -> int:
    """Return 202647 for 2026-W47, 202611 for 2026-11 and 20264 for 2026-Q4, whatever the schedule or the time zone."""
    return int("".join(filter(str.isdigit, period.name)))

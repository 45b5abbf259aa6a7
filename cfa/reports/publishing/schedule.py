"""Calculate when reports are due, and which ones each receiver is still owed after the settings change (pure).

An *edition* is the report of one period. For each report, a receiver has a stored *mark*: the number of the last period
that it is no longer owed. With the mark 202647, the receiver is owed the editions from 2026-W48 on.
"""

import datetime as dt
import json
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from cfa.config.report import ReportConfig, Schedule
from cfa.config.report_schedule import parse_every
from cfa.reports.model.period import SEALED_SECONDS, Period

CATCH_UP_PERIODS = 5
BEFORE_FIRST = "before_first"
"""The name of a dummy receiver whose mark says where a report starts. Only later periods are generated."""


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


class _Subscription(NamedTuple):
    """A receiver of one report, which by default is the full weekly one. ``content`` is a digest of what it shows."""

    receiver: str
    unit: str = "week"
    title: str = ""
    content: str = ""


def mark_key(report: ReportConfig, receiver: str) -> str:
    """Return the key of a receiver's mark: the number of the last period of this report that it needs no more."""
    # This is the id of the full weekly report without a title. Only its marks are under the receiver's plain name.
    if report.id == "week":
        return receiver
    return json.dumps(_Subscription(receiver, report.unit, report.title, report.content))


def _parse_key(key: str) -> _Subscription:
    return _Subscription(*json.loads(key)) if key.startswith('["') and key.endswith("]") else _Subscription(key)


def updated_marks(
    stored: Mapping[str, int], reports: Sequence[tuple[ReportConfig, Sequence[str]]], now: float
) -> dict[str, int]:
    """Return the marks for the configured reports, each given with the names of its receivers.

    A new receiver starts with the next edition. A receiver that loses one report and gains another keeps its mark,
    because that is what an edited title or list of services looks like.
    """
    wanted = {mark_key(report, name) for report, names in reports for name in names}
    # These are the marks of the subscriptions that are no longer configured.
    lost = {_parse_key(key): number for key, number in stored.items() if key not in wanted}
    marks: dict[str, int] = {}
    for report, names in reports:
        latest_due = period_number(due_periods(report, now)[-1])
        start_key = mark_key(report, BEFORE_FIRST)
        is_existing_report = start_key in stored
        keys = [mark_key(report, name) for name in names]
        for key in keys:
            mark_if_new = _inherited_mark(_parse_key(key), lost, latest_due)
            # A receiver may have got a period early from a report with an earlier schedule. If it moves to a report
            # that exists already, it is still owed that report's next edition.
            if is_existing_report:
                mark_if_new = min(mark_if_new, latest_due)
            marks[key] = stored.get(key, mark_if_new)
        # A new report starts early enough for every edition that one of its receivers is owed.
        start_if_new = min([latest_due, *(marks[key] for key in keys)])
        marks[start_key] = stored.get(start_key, start_if_new)
    return marks


def _inherited_mark(new: _Subscription, lost: Mapping[_Subscription, int], latest: int) -> int:
    """Return the receiver's mark in the lost report that is most like the new one, or else ``latest``."""
    # Prefer the same title, then the same content, then a mark that is not beyond ``latest``, then the highest mark.
    candidates = [
        (bool(new.title) and old.title == new.title, old.content == new.content, number <= latest, number)
        for old, number in lost.items()
        if (old.receiver, old.unit) == (new.receiver, new.unit)
    ]
    return max(candidates)[-1] if candidates else latest

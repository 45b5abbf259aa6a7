"""Decide what a status page says about the downtime that operators have recorded (pure)."""

from collections.abc import Iterable

from cfa.api.public.days import Calendar, recorded_rows
from cfa.api.public.entries import moment
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.timeline import Timeline
from fivenines_core.wire import public_status as public


def recorded_on(calendar: Calendar, timeline: Timeline) -> tuple[public.RecordedDowntime, ...]:
    """Return the recorded downtime of all the calendar's days, so that each day that it disrupts is explained."""
    if not timeline.evidence.recorded_downtime:  # most of a thousand pages have none, and need no rows
        return ()
    return recorded_entries(timeline.outage_rows(calendar.midnights[0], calendar.midnights[-1]))


def recorded_entries(rows: Iterable[DowntimeRow]) -> tuple[public.RecordedDowntime, ...]:
    """Return what customers may know of the recorded downtime among some rows, the newest first."""
    return tuple(
        public.RecordedDowntime(
            started_at=moment(row.began_at),
            ended_at=moment(row.ended_at),
            downtime_seconds=row.downtime_seconds,
            public_reason=row.public_reason,
        )
        for row in reversed(recorded_rows(rows))
    )

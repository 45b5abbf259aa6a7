"""List on a customer's status page the outages that their report has (pure)."""

from collections.abc import Iterable
from itertools import islice

from msgspec import UNSET, UnsetType

from cfa.api.public.days import Calendar
from cfa.api.public.entries import moment
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.timeline import Timeline
from cfa.uptime.whole_outages import latest_outages
from fivenines_core.wire import public_status as public

MAX_OUTAGES = 50


def outages_on(calendar: Calendar, timeline: Timeline) -> tuple[public.CountedOutage, ...]:
    """Return the outages of all the calendar's days, for a contract that uses fivenines' own figure."""
    days = (calendar.midnights[0], calendar.midnights[-1])
    latest = islice(latest_outages(timeline, days, counted=[days]), MAX_OUTAGES)
    return outage_entries(outage.row for outage in latest)


def explained_on(calendar: Calendar, timeline: Timeline | None) -> tuple[public.CountedOutage, ...] | UnsetType:
    """Return the outages that operators have explained, for a page without a contract, which lists no others.

    A page shows its outages in place of its recorded downtime, so that is among them.
    """
    if timeline is None or not timeline.evidence.explanations:
        return UNSET
    return tuple(each for each in outages_on(calendar, timeline) if each.public_reason or each.is_recorded) or UNSET


def outage_entries(rows: Iterable[DowntimeRow]) -> tuple[public.CountedOutage, ...]:
    """Return what customers may know of the latest of some outages, the newest first."""
    latest = sorted(rows, key=lambda row: -row.began_at)[:MAX_OUTAGES]
    return tuple(
        public.CountedOutage(
            started_at=moment(row.began_at),
            ended_at=None if row.is_ongoing else moment(row.ended_at),
            downtime_seconds=row.downtime_seconds,
            is_recorded=row.kind == "recorded",
            public_reason=row.public_reason,
        )
        for row in latest
    )

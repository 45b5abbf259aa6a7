"""Decide what a status page says about the downtime that operators have excluded (pure)."""

from math import ceil

from cfa.api.public.entries import moment
from cfa.uptime.timeline import ExclusionRow, Timeline
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.wire import public_status as public


def exclusion_entries(timeline: Timeline, at: float) -> tuple[public.Exclusion, ...]:
    """Return the exclusions that have changed the figures of the last 30 days, the newest first."""
    end = ceil(at)
    return tuple(exclusion_entry(row) for row in reversed(timeline.exclusions(end - BUDGET_SECONDS, end)))


def exclusion_entry(row: ExclusionRow) -> public.Exclusion:
    """Return what customers may know of an exclusion."""
    return public.Exclusion(
        started_at=moment(row.began_at),
        ended_at=moment(row.ended_at),
        downtime_seconds=row.downtime_seconds,
        public_reason=row.public_reason,
    )

"""Say how a timeline's downtime has added up over the days of its budget (pure)."""

from cfa.uptime.timeline import Timeline
from fivenines_core.model.spans import clip
from fivenines_core.model.time_units import DAY_SECONDS


def budget_spent_by_day(timeline: Timeline, start: float, now: float) -> list[float | None]:
    """Return the downtime so far after each 24 hours from ``start`` on; None if they were not watched."""
    spent: list[float | None] = []
    for day_start in range(int(start), int(now), DAY_SECONDS):
        until = min(now, day_start + DAY_SECONDS)
        is_watched = bool(clip(timeline.watched, day_start, until))
        spent.append(timeline.downtime_in(start, until) if is_watched else None)
    return spent

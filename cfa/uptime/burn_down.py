"""Say how a timeline's downtime has added up over the 30 days of its budget (pure)."""

from cfa.uptime.timeline import Timeline
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.spans import clip
from fivenines_core.model.time_units import DAY_SECONDS


def budget_spent_by_day(timeline: Timeline, end: float) -> list[float | None]:
    """Return the downtime so far after each 24 hours of the 30 days before ``end``; None if they were not watched."""
    start = end - BUDGET_SECONDS
    spent: list[float | None] = []
    for day in range(int(BUDGET_SECONDS // DAY_SECONDS)):
        until = start + (day + 1) * DAY_SECONDS
        if clip(timeline.watched, until - DAY_SECONDS, until):
            spent.append(timeline.uptime(start, until, objective=1.0).downtime_seconds)
        else:
            spent.append(None)
    return spent

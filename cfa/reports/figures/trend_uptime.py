"""Take a service's uptime by week, its budget in time and the cost of its blips from its timeline (pure)."""

import datetime as dt
from collections.abc import Sequence
from dataclasses import replace
from math import ceil
from typing import Any

import numpy as np

from cfa.reports.figures.budget_forecast import forecast_budget
from cfa.reports.model.period import Period
from cfa.reports.model.trend_model import BlipCost, ServiceTrend
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.past_timelines import timeline_by_end
from cfa.uptime.terms import TermsHistory
from cfa.uptime.timeline import Uptime
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.interval import interval_of

_FIELDS = (
    "uptime",
    "downtime_seconds",
    "watched_seconds",
    "uptime_estimated",
    "estimated_downtime_seconds",
    "failed_requests",
    "has_only_failures",
)
_WEEK_FIELDS = (
    *_FIELDS,
    "uptime_verdict",
    "downtime_allowed_seconds",
    "downtime_budget_remaining",
    "most_downtime_seconds",
    "unknown",
)


def with_uptime(
    trend: ServiceTrend, calculator: UptimeCalculator, history: TermsHistory, weeks: Sequence[Period], until: int
) -> ServiceTrend:
    """Add the figures in time. They run up to now, unless ``until`` is the end of a period that is over."""
    timeline_at = timeline_by_end(calculator, history, trend.service)
    objective = trend.objective
    # ``until`` is where the counts end, and ``calculator.at`` is the present. In a running period, ``until`` is the end
    # or the start of the current five minutes. If it is their start and also a midnight, it is taken as the end of a
    # finished period.
    is_midnight = weeks[0].local(until).time() == dt.time()
    is_current = until > calculator.at or (until == interval_of(calculator.at) and not is_midnight)
    # The weeks are judged up to ``end``, so a running week is allowed a whole week's downtime. The 30 days end ``now``.
    end = weeks[-1].end if is_current else until
    now = ceil(calculator.at) if is_current else until
    timeline = timeline_at(end)
    month = timeline.uptime(now - BUDGET_SECONDS, now, objective)
    starts = np.arange(now - BUDGET_SECONDS, now, DAY_SECONDS).tolist()
    days = [timeline.uptime(start, start + DAY_SECONDS, objective) for start in starts]
    watched, down = np.array([(day.watched_seconds, day.downtime_seconds or 0.0) for day in days]).T
    # The forecast counts probes. Each second stands in for one, which is good if the service was up.
    budget = forecast_budget(np.array([watched - down, down]), objective, probes_per_second=1.0, now=now)
    blips = [row.downtime_seconds for row in timeline.outage_rows(starts[0], now) if row.kind == "blip"]
    if month.downtime_allowed_seconds:
        burned = sum(blips) / month.downtime_allowed_seconds
    else:  # under an objective of 100 %, any blip spends the whole budget
        burned = 1.0 if any(blips) else 0.0
    by_week = []
    for week_trend, week in zip(trend.weeks, weeks, strict=True):
        week_end = min(week.end, end)
        figures = timeline_at(week_end).uptime(week.start, week_end, week_trend.former_objective or objective)
        by_week.append(replace(week_trend, **_pick(figures, _WEEK_FIELDS)))
    downtime_blips = None
    if trend.blips is not None:  # it is None if the incidents are not known
        downtime_blips = BlipCost(count=sum(map(bool, blips)), seconds=sum(blips), budget_burned=burned)
    return replace(
        trend,
        has_uptime=True,
        **_pick(timeline.uptime(weeks[0].start, end, objective), _FIELDS),
        weeks=tuple(by_week),
        downtime_budget=budget if budget.left is None else replace(budget, left=month.downtime_budget_remaining),
        downtime_blips=downtime_blips,
    )


def _pick(uptime: Uptime, names: Sequence[str]) -> dict[str, Any]:
    return {name: getattr(uptime, name) for name in names}

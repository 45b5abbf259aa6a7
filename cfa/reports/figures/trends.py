"""Build each service's trends from summed counts and incidents, for the report and for ``fivenines trends`` (pure)."""

from bisect import bisect_right
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

import numpy as np

from cfa.reports.figures.budget_forecast import forecast_budget
from cfa.reports.figures.summary import ObjectiveOf
from cfa.reports.figures.trend_counts import HOURS_PER_WEEK, HourCounts, TrendCounts
from cfa.reports.figures.trend_outages import OutageTrends
from cfa.reports.figures.trend_uptime import with_uptime
from cfa.reports.model.incidents import Outage, ReportedIncident
from cfa.reports.model.trend_model import WEEKDAYS, FailingHour, ServiceTrend, Trends, WeekTrend
from cfa.services.catalogue import ServiceCatalogue
from cfa.statistics.objective import binomial_tail
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.terms import TermsHistory
from fivenines_core.model.inventory import Inventory, MonitoredService

MIN_RECURRING_WEEKS = 3
MIN_TIMES_EXPECTED = 3
MAX_COINCIDENCE = 0.02
"""The accepted chance that a service whose failures are random is said to have a recurring hour."""


def build_trends(
    counts: TrendCounts,
    incidents: Iterable[ReportedIncident] | None,
    inventory: Inventory,
    objective_of: ObjectiveOf,
    only: Collection[str | None] | None = None,
    *,
    calculator: UptimeCalculator | None = None,
) -> Trends:
    """Return the trends of the services with requests, or ``only`` of some. ``incidents`` is None if they are unknown."""
    # Each service has its best source, and that source's row in ``counts``. The service None is the data store.
    rows = {service: best for service, best in counts.preferred_rows().items() if only is None or service in only}
    # The trends begin with the first week in which any of these services had requests.
    first = min((_first_week_with_requests(counts, row) for _, row in rows.values()), default=0)
    weeks = counts.weeks[first:]
    store = ServiceCatalogue(inventory.services).store
    outages = None if incidents is None else OutageTrends(incidents, weeks[0].start, counts.until)
    history = TermsHistory(calculator.record.terms if calculator else (), inventory.renames)
    services = []
    for service, (source, row) in rows.items():
        name = service or store
        # The store's objective is that of the whole region, which needs no name.
        objective = objective_of("service", service) if service else objective_of("region", "")
        # Only probed services must be configured. An empty inventory says nothing about any of them.
        should_be_configured = bool(service) and source == "canary" and bool(inventory.services)
        monitored = inventory.services.get(name) or MonitoredService(name=name, objective=objective)
        all_weeks = _build_weeks(name, counts, row, outages)
        by_week = tuple(_with_former_objectives(all_weeks, counts, history, objective))[first:]
        good, bad = sum(week.good for week in by_week), sum(week.bad for week in by_week)
        probes_per_second = monitored.probes_per_second if source == "canary" else 0.0
        services.append(
            ServiceTrend(
                service=name,
                title=inventory.title_of(name),
                source=source,
                objective=objective,
                good=good,
                bad=bad,
                ratio=good / (good + bad),
                weeks=by_week,
                hours=_find_failing_hours(counts.by_hour(row), sum(week.ratio is not None for week in by_week)),
                budget=forecast_budget(counts.by_day(row), objective, probes_per_second, counts.until),
                blips=outages.blip_cost(name) if outages else None,
                response=outages.response_times(name) if outages else None,
                page_after=outages.advise(monitored) if outages and monitored.checks else None,
                removed=should_be_configured and not inventory.is_configured(name),
            )
        )
    if calculator is not None:
        have_uptime = rows.keys() & calculator.services()
        services = [
            with_uptime(one, calculator, history, weeks, counts.until) if one.service in have_uptime else one
            for one in services
        ]
    return Trends(
        start=weeks[0].start,
        until=counts.until,
        time_zone=weeks[0].zone,
        weeks=tuple(week.name for week in weeks),
        services=tuple(sorted(services, key=_rank)),
        response=outages.response_times(None) if outages else None,
    )


def _first_week_with_requests(counts: TrendCounts, row: int) -> int:
    """Return the index in ``counts.weeks`` of the first week in which a row has any requests."""
    has_requests = counts.by_week(row).any(axis=0)
    return int(np.argmax(has_requests))


def _rank(trend: ServiceTrend) -> tuple[bool, float, str]:
    """Return a key that sorts the service that has spent most of its error budget first, and removed ones last."""
    lost = 0.0 if trend.headline is None else 1 - trend.headline
    return trend.removed, -lost / max(1 - trend.objective, 1e-12), trend.service


def _build_weeks(service: str, counts: TrendCounts, row: int, outages: OutageTrends | None) -> tuple[WeekTrend, ...]:
    starts = [week.start for week in counts.weeks]
    pages = _count_by_week(outages.paged[service], starts) if outages else None
    blips = _count_by_week(outages.blips[service], starts) if outages else None
    return tuple(
        WeekTrend(
            service=service,
            week=week.name,
            start=week.start,
            good=good,
            bad=bad,
            ratio=good / (good + bad) if good + bad else None,
            pages=None if pages is None else pages[number],
            blips=None if blips is None else blips[number],
        )
        for number, (week, (good, bad)) in enumerate(zip(counts.weeks, counts.by_week(row).T.tolist(), strict=True))
    )


def _with_former_objectives(
    trends: Sequence[WeekTrend], counts: TrendCounts, history: TermsHistory, present: float
) -> Iterator[WeekTrend]:
    """Yield the weeks, noting the objective of each that ended under another one than the ``present``."""
    for trend, week in zip(trends, counts.weeks, strict=True):
        objective = history.objective_at(trend.service, week.end, present)
        is_finished = week.end <= counts.until
        yield replace(trend, former_objective=objective) if is_finished and objective != present else trend


def _count_by_week(outages: Iterable[Outage], starts: Sequence[int]) -> Counter[int]:
    return Counter(bisect_right(starts, outage.began_at) - 1 for outage in outages)


def _find_failing_hours(counts: HourCounts, watched_weeks: int) -> tuple[FailingHour, ...]:
    """Return the hours of the week with failures, worst first."""
    # Failures without a pattern fall into any hour alike, or into the busy hours because those have more requests.
    # Each hour gets the larger of these two shares. ``expected_weeks`` is how often it would then fail by chance.
    shares = np.maximum(1 / HOURS_PER_WEEK, counts.good / max(1, int(counts.good.sum())))
    expected_weeks = shares * counts.failed_weeks.sum()
    hours = [
        FailingHour(
            weekday=WEEKDAYS[hour // 24],
            hour=hour % 24,
            bad=int(counts.bad[hour]),
            weeks=failed_weeks,
            recurring=_is_recurring(failed_weeks, float(expected_weeks[hour]), watched_weeks),
        )
        for hour, failed_weeks in enumerate(counts.failed_weeks.tolist())
        if failed_weeks
    ]
    return tuple(sorted(hours, key=lambda hour: -hour.bad))


def _is_recurring(failed_weeks: int, expected_weeks: float, watched_weeks: int) -> bool:
    """Return whether an hour has failed in most weeks, and in far more of them than chance explains."""
    if failed_weeks < max(MIN_RECURRING_WEEKS, watched_weeks / 2, MIN_TIMES_EXPECTED * expected_weeks):
        return False
    chance = binomial_tail(failed_weeks, watched_weeks, expected_weeks / watched_weeks)
    # Each hour of the week is another opportunity for a coincidence.
    return chance * HOURS_PER_WEEK <= MAX_COINCIDENCE

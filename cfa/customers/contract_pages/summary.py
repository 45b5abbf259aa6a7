"""Replace the figures of fivenines' own on a status page with the contract's, and cut it off at the contract's end (pure)."""

from collections.abc import Sequence

from msgspec import UNSET
from msgspec.structs import replace

from cfa.api.public.counted_outages import MAX_OUTAGES
from cfa.api.public.days import Calendar, calendar_until
from cfa.api.public.entries import moment
from cfa.customers.contract_pages.figures import LineFigures, PeriodFigures
from cfa.reports.contracts.periods import end_of_contract
from fivenines_core.model.contracts import Counting, Customer
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.wire import public_status as public

COMBINED_TITLE = "All services together"


def has_contract_figures(customer: Customer) -> bool:
    """Return whether a customer's contract counts downtime or days in its own way, which their page must then follow."""
    return customer.sla.counting != Counting() or customer.sla.time_zone is not None or customer.is_combined


def after_the_end(summary: public.Summary, customer: Customer, zone: str) -> public.Summary:
    """Return the page of a contract that has ended. It keeps only the incidents that were over by then."""
    ended_at = moment(end_of_contract(customer, zone))
    past = tuple(each for each in summary.incidents if each.state != "ongoing" and each.updated_at < ended_at)
    return public.Summary(
        at=summary.at,
        time_zone=summary.time_zone,
        target=summary.target,
        services=tuple(public.Service(name=each.name, title=each.title) for each in summary.services),
        services_total=summary.services_total,
        incidents=past,
        incidents_total=len(past),
        contract_ended_on=customer.until or UNSET,
    )


def without_own_figures(summary: public.Summary, zone: str) -> public.Summary:
    """Return a page in the contract's time zone, with no uptime and no downtime. A job or table has none to lose."""
    return replace(
        summary,
        counted_at=None,
        time_zone=zone,
        services=tuple(_only_state(each) if each.has_uptime else each for each in summary.services),
        incidents=tuple(map(_only_times, summary.incidents)),
    )


def _only_state(service: public.Service) -> public.Service:
    return public.Service(
        name=service.name,
        title=service.title,
        state=service.state,
        limited_to=service.limited_to,
        has_notice=service.has_notice,
        has_uptime=True,
        watched_since=service.watched_since,
    )


def _only_times(incident: public.Incident) -> public.Incident:
    """Drop the outages' downtime. A contract charges for intervals, which several outages may share."""
    return replace(incident, outages=tuple(replace(outage, downtime_seconds=None) for outage in incident.outages))


def with_figures(summary: public.Summary, periods: Sequence[PeriodFigures], at: float) -> public.Summary:
    """Add the figures as of ``at`` to a page :func:`without_own_figures`. The totals are those of the last period."""
    calendar = calendar_until(at, summary.time_zone)
    latest = periods[-1].combined if periods else None
    services = []
    for each in summary.services:
        # Each event stands once. Those from before the contract was combined stay with their service.
        lines = [
            _without_events(period.lines[each.name]) if latest and period.combined else period.lines[each.name]
            for period in periods
            if each.has_uptime
        ]
        services.append(_service(each, lines, periods, calendar, at) if each.has_uptime else each)
    summary = replace(summary, counted_at=moment(at), services=tuple(services))
    if not periods:
        return summary
    if latest:
        together = public.Service(name=latest.total.service, title=COMBINED_TITLE, state=summary.state, has_uptime=True)
        lines = [period.combined for period in periods if period.combined]
        summary = replace(summary, combined=_service(together, lines, periods, calendar, at))
    return replace(summary, method=periods[-1].method)


def _without_events(line: LineFigures) -> LineFigures:
    return replace(line, exclusions=[], recorded_downtime=(), outages=())


def _service(
    service: public.Service,
    lines: Sequence[LineFigures],
    periods: Sequence[PeriodFigures],
    calendar: Calendar,
    at: float,
) -> public.Service:
    blank_days = [public.Day(date, "not_counted", None) for date in calendar.dates]
    if not periods:  # the contract has yet to begin
        return replace(service, days=tuple(blank_days))
    latest, *earlier = reversed(lines)
    # After a change of the time zone, two periods may share a date. The earlier one has the whole day, so it comes
    # last here, and overwrites the other.
    counted = {day.date: day for line in (latest, *earlier) for day in line.days}
    # All exclusions of the latest period are listed, but of earlier periods only those of the last 30 days.
    recent = [each for line in earlier for each in line.exclusions if each.ended_at > moment(at - BUDGET_SECONDS)]
    first_midnight = moment(calendar.midnights[0])
    recorded = [
        each for line in (latest, *earlier) for each in line.recorded_downtime if each.ended_at > first_midnight
    ]
    outages = [each for line in (latest, *earlier) for each in line.outages]
    outages = [each for each in outages if each.ended_at is None or each.ended_at > first_midnight]
    total = latest.total
    has_verdict = total.uptime is not None and total.uptime_verdict is not None
    return replace(
        service,
        period=periods[-1].period,
        uptime=total.uptime,
        uptime_estimated=total.uptime_estimated,
        estimated_downtime_seconds=total.estimated_downtime_seconds,
        has_only_failures=total.has_only_failures,
        uptime_meets_objective=total.uptime_verdict != "missed" if has_verdict else None,
        downtime_seconds=total.downtime_seconds,
        planned_downtime_seconds=total.planned_downtime_seconds,
        excluded_downtime_seconds=total.excluded_downtime_seconds,
        exclusions=tuple(sorted([*latest.exclusions, *recent], key=lambda each: each.started_at, reverse=True)),
        recorded_downtime=tuple(recorded),
        outages=tuple(outages[:MAX_OUTAGES]),
        days=tuple(counted.get(blank.date, blank) for blank in blank_days),
    )

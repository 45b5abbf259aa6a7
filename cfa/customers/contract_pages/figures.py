"""Work out what a status page shows of one period of a contract (pure)."""

from collections.abc import Iterator, Sequence
from itertools import pairwise

import msgspec

from cfa.api.public.counted_outages import outage_entries
from cfa.api.public.days import DISRUPTION_SECONDS, calendar_until, is_bad_day, recorded_rows
from cfa.api.public.exclusions import exclusion_entry
from cfa.api.public.impact import was_down
from cfa.api.public.recorded_downtime import recorded_entries
from cfa.contracts import method
from cfa.contracts.combined_figure import CombinedFigure
from cfa.contracts.figure import Figure
from cfa.reports.contracts.lines import Figures, Lines, member_figures
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.contracts.verdicts import judge_line, judge_together
from cfa.reports.model.report import ServiceUptime
from cfa.uptime.rows import DowntimeRow
from fivenines_core.model.spans import clip
from fivenines_core.wire import public_status as public
from fivenines_core.wire.part import ServiceOrPart


class LineFigures(msgspec.Struct, frozen=True):
    """A service or part in one period. ``total`` is its line in the report, and ``days`` are only those that count."""

    total: ServiceUptime
    days: list[public.Day]
    exclusions: list[public.Exclusion]
    recorded_downtime: tuple[public.RecordedDowntime, ...]
    outages: tuple[public.CountedOutage, ...]
    has_records: bool
    """True if operators have recorded any of its downtime, even a small portion of an outage."""


class PeriodFigures(msgspec.Struct, frozen=True):
    """A customer's services and parts in one period, by name, and the sentences on how they were counted."""

    period: public.ContractDays
    lines: dict[str, LineFigures]
    method: str
    combined: LineFigures | None


def period_figures(contract: ContractPeriod, shown: Sequence[ServiceOrPart], lines: Lines) -> PeriodFigures:
    """Return the figures of the services and parts that a page has ``shown``, and that of a combined contract."""
    period = contract.period
    now = lines.calculator.at
    days = public.ContractDays(period.local(contract.start).date(), period.local(contract.end - 1).date())
    by_name = {}
    combined = None
    if contract.customer.is_combined:
        together = lines.combined_figures(contract)
        total = judge_together(together, contract, lines)
        combined = _line(total, together, contract, now)
        for member in total.members:
            by_name[member.service] = _line(member, member_figures(together, member.about), contract, now)
    for name in shown:
        if str(name) not in by_name:
            figures = lines.figures(name, contract)
            by_name[str(name)] = _line(judge_line(name, figures, contract, lines), figures, contract, now)
    has_recorded = any(line.has_records for line in by_name.values())
    rule = " ".join(_method(contract, shown, lines, days, has_recorded=has_recorded))
    return PeriodFigures(days, by_name, rule, combined)


def _line[AnyFigure: (Figure, CombinedFigure)](
    total: ServiceUptime, figures: Figures[AnyFigure], contract: ContractPeriod, now: float
) -> LineFigures:
    # A customer must not learn of the planned work on another tenant.
    figure, of_everybody = figures
    outages = figure.outages()
    rows = [outage.row for outage in outages]
    return LineFigures(
        total=total,
        days=list(_days(figure, of_everybody, rows, contract, now)),
        exclusions=[exclusion_entry(row) for row in figure.exclusions()],
        recorded_downtime=recorded_entries(rows),
        outages=tuple(_with_services(each, figure, now) for each in outage_entries(rows)),
        has_records=any(outage.records for outage in outages),
    )


def _with_services[AnyFigure: (Figure, CombinedFigure)](
    outage: public.CountedOutage, figure: AnyFigure, now: float
) -> public.CountedOutage:
    if not isinstance(figure, CombinedFigure):
        return outage
    end = outage.ended_at.timestamp() if outage.ended_at else now
    names = figure.members_hit(outage.started_at.timestamp(), end)
    return msgspec.structs.replace(outage, services=tuple(map(str, names)))


def _days[AnyFigure: (Figure, CombinedFigure)](
    figure: AnyFigure, of_everybody: AnyFigure | None, rows: Sequence[DowntimeRow], contract: ContractPeriod, now: float
) -> Iterator[public.Day]:
    target = contract.customer.sla.target
    calendar = calendar_until(now, contract.period.zone)
    long_rows = [row for row in rows if row.downtime_seconds >= DISRUPTION_SECONDS]
    outages = [row for row in long_rows if row.incident or was_down(row, DISRUPTION_SECONDS)]
    outages += recorded_rows(rows)
    disrupted = calendar.touched_by((row.began_at, row.ended_at) for row in outages)
    counted = calendar.touched_by(clip(figure.time.spans, figure.time.start, now))
    for index, (start, end) in enumerate(pairwise(calendar.midnights)):
        if index not in counted:
            continue
        day = figure.uptime(start, end, target)
        excused = of_everybody.uptime(start, end, target) if of_everybody else day
        state: public.State
        if day.uptime is None:
            state = "no_data"
        elif (index in disrupted and day.downtime_seconds) or is_bad_day(day, figure.uptime, (start, end), target):
            state = "disrupted"
        elif day.uptime_verdict == "missed":
            state = "degraded"
        elif excused.planned_downtime_seconds:
            state = "maintenance"
        else:
            state = "operational"
        yield public.Day(calendar.dates[index], state, None, day.uptime, day.downtime_seconds)


def _method(
    contract: ContractPeriod,
    shown: Sequence[ServiceOrPart],
    lines: Lines,
    days: public.ContractDays,
    *,
    has_recorded: bool,
) -> Iterator[str]:
    sla = contract.customer.sla
    counting = sla.counting
    yield f"Uptime and downtime are counted as your contract defines them, for each {sla.every}."
    if counting.interval:
        sources = {source for name in shown for source in lines.sources(name, counting)}
        yield from method.interval_rule(counting, sources, has_recorded=has_recorded)
        yield method.NOT_COUNTED
    elif counting.uptime_from == ("checks",):
        yield method.BY_CHECKS
    if contract.customer.is_combined:
        yield method.COMBINED
    holidays = [day for day in counting.holidays if days.first_day <= day <= days.last_day]
    yield from method.limits(counting, contract.time.seconds, holidays, contract.period.zone)

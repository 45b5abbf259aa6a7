"""Give a line of a contract its verdict and its credit (pure). It is a service, a part, or several that are combined."""

from dataclasses import asdict, replace

from cfa.contracts.combined_figure import CombinedFigure
from cfa.contracts.figure import Figure
from cfa.reports.contracts.lines import Figures, Lines, member_figures
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.model.report import ServiceUptime
from cfa.uptime.timeline import Uptime
from fivenines_core.model.contracts import are_in_days
from fivenines_core.model.spans import subtract, union
from fivenines_core.wire.part import Part, ServiceOrPart
from fivenines_core.wire.traffic import ALL_SOURCES


def judge_line(name: ServiceOrPart, figures: Figures[Figure], contract: ContractPeriod, lines: Lines) -> ServiceUptime:
    """Return the verdict and the credit of one service or part."""
    line = _measured(name, figures, contract, lines)
    # A report may also name services that the contract does not cover, or only some of those that it combines. They get
    # a verdict, but no credit.
    if name in contract.customer.covered and not contract.customer.is_combined:
        line = _with_credit(line, contract, lines.calculator.at)
    return _with_decisive_unknown(line, contract)


def judge_together(figures: Figures[CombinedFigure], contract: ContractPeriod, lines: Lines) -> ServiceUptime:
    """Return the one verdict and credit of all of a customer's lines. They are its ``members``, and have neither."""
    figure, common = figures
    members = []
    for name in figure.members:
        member = _measured(name, member_figures(figures, name), contract, lines)
        members.append(
            replace(member, uptime_verdict=None, downtime_allowed_seconds=None, downtime_budget_remaining=None)
        )
    target = contract.customer.sla.target
    uptime = figure.uptime_with(members, contract.start, contract.end, target)
    line = ServiceUptime(
        **asdict(_without_others_excuses(uptime, common, contract)),
        service=figure.name,
        objective=target,
        planned=tuple(figure.planned),
        uptime_from=tuple(source for source in ALL_SOURCES if any(source in each.uptime_from for each in members)),
        unwatched=tuple(union(span for member in members for span in member.unwatched or ())),
        members=tuple(members),
    )
    line = _with_credit(replace(line, failed_requests=None), contract, lines.calculator.at)
    return _with_decisive_unknown(line, contract)


def _measured(name: ServiceOrPart, figures: Figures[Figure], contract: ContractPeriod, lines: Lines) -> ServiceUptime:
    figure, common = figures
    sla = contract.customer.sla
    uptime = figure.uptime(contract.start, contract.end, sla.target)
    requests = None
    if isinstance(name, Part):
        requests = figure.period_requests or lines.requests(name, sla.counting)
    return ServiceUptime(
        **asdict(_without_others_excuses(uptime, common, contract)),
        service=str(name),
        objective=sla.target,
        planned=tuple(figure.planned),
        has_requests=None if sla.counting.uptime_from == ("checks",) else lines.has_requests(name),
        requests=requests,
        uptime_from=tuple(lines.sources(name, sla.counting)),
        unwatched=tuple(subtract(contract.time.spans, figure.watched)),
    )


def _without_others_excuses(uptime: Uptime, common: Figure | CombinedFigure | None, contract: ContractPeriod) -> Uptime:
    """Return figures from which a customer does not learn of the planned work or the exclusions of another tenant."""
    if common is None:
        return uptime
    of_everybody = common.uptime(contract.start, contract.end, contract.customer.sla.target)
    return replace(
        uptime,
        planned_downtime_seconds=of_everybody.planned_downtime_seconds,
        excluded_downtime_seconds=of_everybody.excluded_downtime_seconds,
    )


def _with_credit(line: ServiceUptime, contract: ContractPeriod, now: float) -> ServiceUptime:
    sla = contract.customer.sla
    is_running = now < contract.end
    # Later successes lower the failed share of a whole period, so no credit is certain before its end.
    may_improve = sla.counting.interval == "period" and line.uptime_from != ("checks",) and is_running
    if may_improve or not sla.credits:
        return line

    downtime_seconds = line.downtime_seconds or 0.0
    counted_seconds = contract.time.seconds
    credit = sla.credit(downtime_seconds, counted_seconds)
    measured_credit = sla.credit(downtime_seconds - line.estimated_downtime_seconds, counted_seconds)
    is_unwatched = any(not each.watched_seconds for each in line.single_lines)
    # Without any success, nothing shows that the service worked between the failures.
    has_only_failures = any(each.has_only_failures for each in line.single_lines)
    return replace(
        line,
        credit_percent=None if are_in_days(sla.credits) else credit,
        credit_days=credit if are_in_days(sla.credits) else None,
        credit_is_minimum=is_running or is_unwatched or has_only_failures or _most_credit(line, contract) > credit,
        credit_rests_on_estimate=measured_credit < credit,
    )


def _most_credit(line: ServiceUptime, contract: ContractPeriod) -> float:
    return contract.customer.sla.credit(line.most_downtime_seconds or 0.0, contract.time.seconds)


def _with_decisive_unknown(line: ServiceUptime, contract: ContractPeriod) -> ServiceUptime:
    """Note whether a line's unknown times could change its verdict or its credit."""
    if not line.unknown:
        return line
    is_missed = line.uptime_verdict == "missed"
    could_miss = line.most_downtime_seconds is None or line.most_downtime_seconds > (line.downtime_allowed_seconds or 0)
    could_earn_more = line.credit is not None and _most_credit(line, contract) > line.credit
    # Unknown successes would lower the failed share of a whole period.
    could_improve = is_missed and contract.customer.sla.counting.interval == "period"
    return replace(line, is_unknown_decisive=(could_miss and not is_missed) or could_earn_more or could_improve)

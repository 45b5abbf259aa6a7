"""Compare the figures with and without an exclusion or recorded downtime (pure)."""

from collections.abc import Iterable, Iterator, Sequence

from cfa.reports.contracts.lines import Lines
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.contracts.verdicts import judge_line, judge_together
from cfa.reports.model.period import Period
from cfa.reports.model.report import ServiceUptime
from cfa.uptime.timeline import Uptime
from fivenines_core.wire.api_exclusions import Change, Figures
from fivenines_core.wire.part import Part, ServiceOrPart


def changes_of_customer(
    contract: ContractPeriod, names: Sequence[ServiceOrPart], before: Lines, after: Lines
) -> Iterator[Change]:
    """Yield the changes of some of a customer's lines, or of the one that combines all, judged by the contract."""
    for old, new in zip(_judged(contract, names, before), _judged(contract, names, after), strict=True):
        if old.downtime_seconds != new.downtime_seconds:
            yield Change(
                service=old.service,
                period=contract.period.name,
                before=_figures(old, old.credit_percent, old.credit_days),
                after=_figures(new, new.credit_percent, new.credit_days),
                customer=contract.customer.name,
                customer_title=contract.customer.title,
                members=tuple(member.service for member in old.members),
            )
        yield from _changes_of_parts(contract.period, old.members, new.members)


def _changes_of_parts(
    period: Period, before: Sequence[ServiceUptime], after: Sequence[ServiceUptime]
) -> Iterator[Change]:
    """Yield the changes of the parts that a line combines. Whole services are compared for everybody anyway.

    If two of them were down together, excluding the first changes nothing but its own figure.
    """
    for old, new in zip(before, after, strict=True):
        if isinstance(old.about, Part) and old.downtime_seconds != new.downtime_seconds:
            yield Change(service=old.service, period=period.name, before=_figures(old), after=_figures(new))


def _judged(contract: ContractPeriod, names: Sequence[ServiceOrPart], lines: Lines) -> list[ServiceUptime]:
    if contract.customer.is_combined:
        return [judge_together(lines.combined_figures(contract), contract, lines)]
    return [judge_line(name, lines.figures(name, contract), contract, lines) for name in names]


def changes_of_services(
    period: Period, names: Iterable[ServiceOrPart], before: Lines, after: Lines
) -> Iterator[Change]:
    """Yield the changes of services and parts, judged by their objectives."""
    for name in names:
        objective = before.calculator.inventory.services[name.service].objective
        old = before.timeline(name).uptime(period.start, period.end, objective)
        new = after.timeline(name).uptime(period.start, period.end, objective)
        if old.downtime_seconds != new.downtime_seconds:
            yield Change(service=str(name), period=period.name, before=_figures(old), after=_figures(new))


def _figures(line: Uptime, credit_percent: float | None = None, credit_days: float | None = None) -> Figures:
    return Figures(
        uptime=line.uptime,
        uptime_verdict=line.uptime_verdict,
        downtime_seconds=line.downtime_seconds,
        credit_percent=credit_percent,
        credit_days=credit_days,
    )


def weightiest_first(change: Change) -> tuple[bool, bool, float, str, str]:
    """Return a key that puts customers first, among them those whose credit changes, and then the largest change."""
    seconds = abs((change.before.downtime_seconds or 0.0) - (change.after.downtime_seconds or 0.0))
    return change.customer is None, change.has_same_credit, -seconds, change.service, change.customer or ""

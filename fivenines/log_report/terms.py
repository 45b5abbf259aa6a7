"""Apply a contract to a log: say which source the log is, which period to judge, and whether that earns a credit (pure)."""

from collections.abc import Sequence
from dataclasses import replace

from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.model.period import Period
from fivenines.log_report.counted_log import CountedLog
from fivenines_core.model.contracts import Customer, Sla, SlaUnit
from fivenines_core.model.spans import Span, clip, length
from fivenines_core.wire.traffic import ALL_SOURCES, TrafficSource

WELL_COVERED = 0.9
_DAYS: dict[SlaUnit, tuple[int, int]] = {"week": (7, 7), "month": (28, 31), "quarter": (89, 92), "year": (365, 366)}


def counts_requests(sla: Sla) -> bool:
    """Return whether a log can say anything about a contract."""
    return sla.counting.uptime_from != ("checks",)


def source_for(sla: Sla) -> TrafficSource:
    """Return the source that the log stands for, under a contract that counts requests."""
    return "clients" if "clients" in (sla.counting.uptime_from or ALL_SOURCES) else "servers"


def covered_share(watched: Sequence[Span], period: Period) -> float:
    """Return how much of a period a log has watched."""
    return length(clip(watched, period.start, period.end)) / (period.end - period.start)


def default_period(log: CountedLog, unit: SlaUnit, zone: str, now: float) -> Period:
    """Return the latest finished period of which the log covers nearly all, or else the best covered one."""
    periods = [Period.containing(log.sums.first_at, unit, zone)]
    for start in log.sums.starts():
        if start >= periods[-1].end:
            periods.append(Period.containing(start, unit, zone))
    judgeable = [each for each in periods if each.end <= now and covered_share(log.watched, each) >= WELL_COVERED]
    return judgeable[-1] if judgeable else max(periods, key=lambda period: covered_share(log.watched, period))


def is_as_long_as(period: Period, unit: SlaUnit) -> bool:
    """Return whether a period has the length of such a unit, as a billing month from the 15th does."""
    fewest, most = _DAYS[unit]
    return fewest <= len(period.days()) <= most


def contract_for(customer: Customer, period: Period, *, earns_credit: bool) -> ContractPeriod:
    """Return the terms by which a customer's period is judged."""
    if not earns_credit:
        customer = replace(customer, sla=replace(customer.sla, credits=()))
    return ContractPeriod(customer, period)

"""Apply a contract to a log: say which source the log is, which period to judge, and whether that earns a credit (pure)."""

from dataclasses import replace

from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.model.period import Period
from cfa.uptime.timeline import MIN_WATCHED
from collector.logs.interval_sums import IntervalSums
from fivenines_core.model.contracts import Customer, Sla, SlaUnit
from fivenines_core.model.spans import clip, length
from fivenines_core.wire.traffic import ALL_SOURCES, TrafficSource

_DAYS: dict[SlaUnit, tuple[int, int]] = {"week": (7, 7), "month": (28, 31), "quarter": (89, 92), "year": (365, 366)}


def counts_requests(sla: Sla) -> bool:
    """Return whether a log can say anything about a contract."""
    return sla.counting.uptime_from != ("checks",)


def source_for(sla: Sla) -> TrafficSource:
    """Return the source that the log stands for, under a contract that counts requests."""
    return "clients" if "clients" in (sla.counting.uptime_from or ALL_SOURCES) else "servers"


def covered_share(sums: IntervalSums, period: Period) -> float:
    """Return how much of a period lies between the log's first request and its last."""
    return length(clip([(sums.first_at, sums.last_at)], period.start, period.end)) / (period.end - period.start)


def default_period(sums: IntervalSums, unit: SlaUnit, zone: str, now: float) -> Period:
    """Return the latest finished period of which the log covers enough for a verdict, or else the best covered one."""
    periods = [Period.containing(sums.first_at, unit, zone)]
    for start in sums.starts():
        if start >= periods[-1].end:
            periods.append(Period.containing(start, unit, zone))
    judgeable = [each for each in periods if each.end <= now and covered_share(sums, each) >= MIN_WATCHED]
    return judgeable[-1] if judgeable else max(periods, key=lambda period: covered_share(sums, period))


def is_as_long_as(period: Period, unit: SlaUnit) -> bool:
    """Return whether a period has the length of such a unit, as a billing month from the 15th does."""
    fewest, most = _DAYS[unit]
    return fewest <= len(period.days()) <= most


def contract_for(customer: Customer, period: Period, *, earns_credit: bool) -> ContractPeriod:
    """Return the terms by which a customer's period is judged."""
    if not earns_credit:
        customer = replace(customer, sla=replace(customer.sla, credits=()))
    return ContractPeriod(customer, period)

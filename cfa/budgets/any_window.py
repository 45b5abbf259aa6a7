"""Give a service's burn rates over any windows, because a file of burn-rate rules may name others than an account (pure)."""

from collections.abc import Collection
from math import ceil

from cfa.budgets.availability import downtime_spending, span_of
from cfa.budgets.burning import burn_rate
from cfa.budgets.durations import Durations
from cfa.budgets.latency import account_with_sources
from cfa.config.burn_rates import AccountName, ByWindow
from cfa.uptime.calculator import UptimeCalculator
from fivenines_core.model.inventory import MonitoredService


def burn_rates_of(
    calculator: UptimeCalculator, durations: Durations, service: MonitoredService, windows: Collection[int]
) -> dict[AccountName, ByWindow]:
    """Return the burn rates of each of a service's accounts, by the seconds of their window. None is unknown."""
    at = calculator.at
    downtime = [downtime_spending(calculator, calculator.timeline(service.name))]
    of_availability = {seconds: burn_rate(downtime, service.objective, ceil(at), seconds) for seconds in windows}
    if service.latency is None:
        return {"availability": of_availability}
    _, sources = account_with_sources(calculator, durations, service, span_of(calculator, service.name))
    slow = [source.between for source in sources]
    of_latency = {seconds: burn_rate(slow, service.latency.objective, at, seconds) for seconds in windows}
    return {"availability": of_availability, "latency": of_latency}

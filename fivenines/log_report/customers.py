"""Choose the configured customers about whom a log says something, each with their period (pure)."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import cache, partial

from cfa.config import CfaConfig
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.model.period import Period
from fivenines.log_report import wording
from fivenines.log_report.counted_log import CountedLog, Statement
from fivenines.log_report.terms import contract_for, counts_requests, default_period
from fivenines_core.model import customer_wording
from fivenines_core.model.contracts import Customer
from fivenines_core.model.formatting import join_names
from fivenines_core.model.gap_wording import named_gaps
from fivenines_core.wire.part import parts_among
from fivenines_core.wire.traffic import ALL_SOURCES

MAX_NAMED = 10


def service_with(parts: Collection[str], customers: Sequence[Customer]) -> str | None:
    """Return the service in which customers have some of these parts, if there is exactly one."""
    of_customers = parts_among(name for customer in customers for name in customer.covered)
    services = {part.service for part in of_customers if part.name in parts}
    return services.pop() if len(services) == 1 else None


def contracts_of_customers(
    log: CountedLog, settings: CfaConfig, chosen: Period | None, zone: str, now: float
) -> Iterator[ContractPeriod]:
    """Yield each customer's contract, limited to the services and parts for which the log has requests.

    ``chosen`` is the period that the user asked for; without one, each contract gets the default period of its unit.
    ``zone`` is the time zone of the contracts that name none.
    """
    usual_period = cache(partial(default_period, log))
    lines_in = cache(log.lines_in)
    sources = settings.inventory.services[log.service].uptime_from
    for customer in settings.customers:
        sla = customer.sla
        # A contract that names no sources is judged by those to which the service's uptime is limited.
        if sla.counting.uptime_from is None and set(sources) != set(ALL_SOURCES):
            sla = replace(sla, counting=replace(sla.counting, uptime_from=tuple(sources)))
        own_zone = sla.time_zone or zone
        period = chosen.in_zone(own_zone) if chosen else usual_period(sla.every, own_zone, now)
        lines = tuple(name for name in customer.services if name in lines_in(period))
        earns_credit = period.unit == sla.every and not _combines_several_logs(customer)
        contract = contract_for(replace(customer, sla=sla, services=lines), period, earns_credit=earns_credit)
        if lines and counts_requests(sla) and contract.has_begun:
            yield contract


def _combines_several_logs(customer: Customer) -> bool:
    """Return whether the customer's one credit depends on several services. The logs are those of only one."""
    return customer.is_combined and len({name.service for name in customer.covered}) > 1


def notes_on(statements: Sequence[Statement], customers: Sequence[Customer]) -> Iterator[str]:
    """Yield what the operator should know before passing the statements on. A note may come more than once."""
    by_name = {each.row.name: each for each in statements}
    has_gaps = any(named_gaps(line) for each in statements for line in each.row.lines)
    left_out: list[str] = []
    for customer in customers:
        if customer.name not in by_name:
            left_out.append(customer.name)
            continue
        row, report = by_name[customer.name]
        left_out += [f"{name} of {customer.name}" for name in customer.services if name not in report.services]
        if customer.sla.credits and report.span.unit != customer.sla.every:
            yield wording.no_credit(customer.sla, report.span)
        if customer.sla.credits and _combines_several_logs(customer):
            yield (
                f"The SLA “{customer.sla.name}” combines several services, and these logs are those of one, so they give "
                "no credit. Load the logs of all with past, and run: fivenines customers"
            )
        if row.longest_silence and not has_gaps:
            yield customer_wording.silence(row)
    if more := left_out[MAX_NAMED:]:
        left_out[MAX_NAMED:] = [f"{len(more):,} more"]
    if left_out:
        yield f"No statement covers {join_names(left_out)}: the logs have no request that counts under the contract."

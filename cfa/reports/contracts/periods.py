"""Find the period of each customer's contract, and the terms that apply to it (pure).

A period is judged by the terms that are in force at its end. A contract may change its unit or its time zone, and every
moment must still count in exactly one period.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from math import inf

from cfa.contracts.counted_time import CountedTime, counted_time
from cfa.reports.model.period import Period
from cfa.uptime.terms import TermsHistory
from fivenines_core.model.contracts import Customer, Sla
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.part import ServiceOrPart, parts_among

# The engine asks for the same few periods for each of a thousand customers, and a page may be waiting meanwhile.
_period_containing = lru_cache(maxsize=256)(Period.containing)
_same_days = lru_cache(maxsize=256)(Period.in_zone)


@dataclass(frozen=True, slots=True)
class ContractPeriod:
    """One period, and the customer with the terms of that time."""

    customer: Customer
    period: Period
    previous_end: int = 0
    """The end of the customer's previous period. After a change from months to quarters, it may lie within this one."""

    @property
    def start(self) -> int:
        """The time from which the contract counts. It is the period's end if the customer began later."""
        start = max(self.period.start, self.previous_end)
        if self.customer.since is None:
            return start
        first_day = Period.parse(self.customer.since.isoformat(), self.period.zone)
        return min(self.period.end, max(start, first_day.start))

    @property
    def end(self) -> int:
        """The time up to which the contract counts. It is ``start`` if the customer left earlier.

        The period's report is still due at the end of the whole period, with everybody else's.
        """
        return max(self.start, int(min(self.period.end, end_of_contract(self.customer, self.period.zone))))

    @property
    def period_to_read(self) -> Period:
        """The period without the time after the contract, whose requests must be in none of the customer's sums."""
        return replace(self.period, end=self.end)

    @property
    def time(self) -> CountedTime:
        """The time that counts."""
        return counted_time(self.customer.sla.counting, self.start, self.end, self.period.zone)

    @property
    def has_begun(self) -> bool:
        """True if the contract covers some of the period."""
        return self.start < self.end


def end_of_contract(customer: Customer, zone: str) -> float:
    """Return the end of a contract's last day, or infinity. ``zone`` applies unless the contract has its own."""
    if customer.until is None:
        return inf
    return Period.parse(customer.until.isoformat(), customer.sla.time_zone or zone).end


def is_customer_in(customer: Customer, period: Period) -> bool:
    """Return whether a customer's contract covers any of a period."""
    zone = customer.sla.time_zone or period.zone
    if customer.since and period.end <= Period.parse(customer.since.isoformat(), zone).start:
        return False
    return period.start < end_of_contract(customer, zone)


def customers_in(present: Sequence[Customer], history: TermsHistory, period: Period) -> list[Customer]:
    """Return the present and removed customers whose contracts cover any of a period."""
    customers = history.with_removed(present)
    return [each for each in customers if is_customer_in(history.customer_at(each, period.end), period)]


def period_at(customer: Customer, history: TermsHistory, at: float, zone: str) -> ContractPeriod:
    """Return the week, month, quarter or year of a customer's contract that contains ``at``.

    ``zone`` is the time zone of the reports, which applies unless the contract has its own.
    """
    period = _calendar_period(customer, history, at, zone)
    # A period that finished under an earlier unit must not earn its credit twice. If a monthly contract becomes
    # quarterly on 15 November, October is settled already, and Q4 counts from 1 November. The loop steps over each
    # such period. Usually there is none, and ``earlier`` is ``period`` itself.
    previous_end = period.start
    earlier = _calendar_period(customer, history, previous_end, zone)
    while earlier.end <= at:
        previous_end = earlier.end
        earlier = _calendar_period(customer, history, previous_end, zone)
    return ContractPeriod(history.customer_during(customer, previous_end, period.end), period, previous_end)


def _calendar_period(customer: Customer, history: TermsHistory, at: float, zone: str) -> Period:
    """Return the contract's whole week, month, quarter or year at a time, even if some of it was settled before."""
    sla_then = _sla_for_calendar(customer, history, at, zone)
    by_old_terms = _period_containing(at, sla_then.every, sla_then.time_zone or zone)
    # If the contract has changed its unit or its time zone within that period, the new one applies.
    sla = _sla_for_calendar(customer, history, by_old_terms.end, zone)
    new_zone = sla.time_zone or zone
    # In a zone further west, the same days begin later. A time before that must not fall back into the previous period.
    start_in_new_zone = _same_days(by_old_terms, new_zone).start
    period = _period_containing(max(at, start_in_new_zone), sla.every, new_zone)
    # After such a move, the hours between the two midnights would be in no period. So this one begins at the old one.
    earlier_zone = _sla_for_calendar(customer, history, period.start, zone).time_zone or zone
    start = _same_days(period, earlier_zone).start
    return replace(period, start=start) if start < period.start else period


def _sla_for_calendar(customer: Customer, history: TermsHistory, at: float, zone: str) -> Sla:
    """Return the contract whose unit and time zone apply at a time.

    A move to a zone further west waits for the new midnight if the old one has passed. Otherwise a month that has just
    finished would go on, and its last hours would take its name.
    """
    sla = history.sla_at(customer, at)
    former_zone = history.sla_at(customer, at - DAY_SECONDS).time_zone or zone
    new_zone = sla.time_zone or zone
    if former_zone == new_zone:
        return sla
    day = Period.containing(at - 1, "day", former_zone)
    return history.sla_at(customer, day.start) if at <= day.in_zone(new_zone).start else sla


def last_finished(customer: Customer, history: TermsHistory, now: float, zone: str) -> ContractPeriod | None:
    """Return the latest period whose report is due. That of a contract's last days is due with everybody else's."""
    contract = period_at(customer, history, min(now, end_of_contract(customer, zone) - 1), zone)
    if now < contract.period.end:
        contract = period_at(customer, history, contract.previous_end - 1, zone)
    return contract if contract.has_begun else None


def periods_for(present: Sequence[Customer], history: TermsHistory, asked: Period, now: float) -> list[ContractPeriod]:
    """Return each customer's own period in which the ``asked`` one ends. So November gives a quarterly contract's Q4.

    Removed customers are among them, up to their last period.
    """
    periods = []
    for customer in history.with_removed(present):
        sla = _sla_for_calendar(customer, history, asked.end, asked.zone)
        days = _same_days(asked, sla.time_zone or asked.zone)
        at = max(days.start, min(days.end - 1, now))
        periods.append(period_at(customer, history, at, asked.zone))
    return [each for each in periods if each.has_begun]


def contract_of_report(
    names: Collection[ServiceOrPart], present: Sequence[Customer], history: TermsHistory, period: Period
) -> ContractPeriod | None:
    """Return the terms for a public report of these names, or None if no customer has any of its parts."""
    parts = set(parts_among(names))
    owners = []
    for customer in history.with_removed(present, since=period.start):
        at_the_time = history.customer_during(customer, period.start, period.end)
        if parts.intersection((*customer.covered, *at_the_time.covered)):
            owners.append(at_the_time)
    if not owners:
        return None
    # A part may have passed to a new contract. If it has not, the report says that the old one has ended.
    owners = [each for each in owners if period.start < end_of_contract(each, period.zone)] or owners
    strictest = max(owners, key=lambda customer: customer.sla.target)
    zone = period.zone
    period = period.in_zone(strictest.sla.time_zone or zone)
    without_credits = replace(strictest.sla, credits=())
    if len(owners) > 1:  # as for a route that several customers use; the reader may be any of them
        return ContractPeriod(Customer(name="", title="", sla=without_credits, services=()), period)
    if period.unit != strictest.sla.every:  # a bad week earns no credit under a monthly contract
        return ContractPeriod(replace(strictest, sla=without_credits), period)
    previous_end = period_at(strictest, history, period.end - 1, zone).previous_end
    return ContractPeriod(strictest, period, previous_end=previous_end)

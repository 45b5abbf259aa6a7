"""A changed contract applies to the running period and to later ones."""

from itertools import pairwise, permutations

import pytest

from cfa.reports.contracts.periods import contract_of_report, period_at
from cfa.reports.model.period import Period
from cfa.uptime.terms import CustomerTerms, TermsHistory
from fivenines_core.model.contracts import Customer, Sla
from fivenines_core.model.renames import NO_RENAMES
from fivenines_core.wire.part import Part

DAY = 86_400


def at(name):
    return Period.parse(name).start


def changed_on(day, old_unit="month", new_unit="month"):
    """Return a customer whose target rose from 99 % to 99.9 %, and the history."""
    old = CustomerTerms(at("2025"), "acme", Sla(name="old", target=0.99, every=old_unit), ("api/acme",))
    new = CustomerTerms(at(day), "acme", Sla(name="new", target=0.999, every=new_unit), ("api/acme",))
    return Customer(name="acme", title="Acme", sla=new.sla, services=new.services), TermsHistory([old, new], NO_RENAMES)


@pytest.mark.parametrize("day", ["2026-11-01", "2026-11-30"])
def test_a_new_target_leaves_finished_months_alone(day):
    customer, history = changed_on(day)
    months = ("2024-01", "2026-10", "2026-11", "2026-12")
    assert [period_at(customer, history, at(month), "UTC").customer.sla.name for month in months] == [
        "old",
        "old",
        "new",
        "new",
    ]


def test_a_quarter_does_not_count_a_finished_month_again():
    customer, history = changed_on("2026-11-15", "month", "quarter")
    quarter = period_at(customer, history, at("2026-12"), "UTC")
    assert (quarter.period.name, quarter.start) == ("2026-Q4", at("2026-11"))
    assert contract_of_report([Part("api", "acme")], [customer], history, quarter.period) == quarter


@pytest.mark.slow
@pytest.mark.parametrize("day", ["2026-10-01", "2026-11-18", "2026-12-02"])
@pytest.mark.parametrize("units", list(permutations(["week", "month", "quarter", "year"], 2)), ids="-".join)
def test_each_day_is_in_exactly_one_period_after_a_change_of_unit(day, units):
    customer, history = changed_on(day, *units)
    days = range(at("2026-09-20"), at("2027-01-10"), DAY)
    contracts = dict.fromkeys(period_at(customer, history, each, "UTC") for each in days)
    for earlier, later in pairwise(contracts):
        assert later.start == earlier.period.end


@pytest.mark.parametrize("zone", ["America/New_York", "Asia/Tokyo"])
def test_a_new_time_zone_neither_loses_nor_repeats_an_hour(zone):
    old = CustomerTerms(at("2025"), "acme", Sla(name="sla", target=0.99), ("api",))
    new = CustomerTerms(at("2026-11-10"), "acme", Sla(name="sla", target=0.99, time_zone=zone), ("api",))
    customer = Customer(name="acme", title="Acme", sla=new.sla, services=new.services)
    history = TermsHistory([old, new], NO_RENAMES)
    hours = range(at("2026-10-30"), at("2026-12-03"), 3600)
    periods = list(dict.fromkeys(period_at(customer, history, hour, "UTC") for hour in hours))
    assert [each.period.name for each in periods] == ["2026-10", "2026-11", "2026-12"]
    assert all(earlier.period.end == later.start for earlier, later in pairwise(periods))


def test_a_range_of_days_is_no_period_of_a_contract():
    with pytest.raises(ValueError, match="not a range"):
        Period.of_calendar("2026-11-15-to-2026-12-14")

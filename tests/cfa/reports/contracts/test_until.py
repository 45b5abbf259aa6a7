"""Nothing after a contract's last day shows or counts. Acme's contract ends on Wednesday 11 February 2026."""

import datetime as dt
from dataclasses import replace

import pytest

from cfa.reports.contracts.periods import last_finished, periods_for
from cfa.reports.generating.compute import compute_report
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.generating.files import encode
from cfa.reports.model.audience import OPERATORS, Audience
from cfa.reports.model.period import Period
from cfa.reports.rendering.public_document import build_document
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import WatchedTime
from cfa.uptime.terms import TermsHistory
from fivenines_core.model.contracts import Counting, Customer
from fivenines_core.model.renames import NO_RENAMES
from tests.cfa.reports.sample_contracts import BY_MINUTES, HOUR, sla
from tests.cfa.reports.sample_statement import down
from tests.cfa.reports.sample_tenants import CONFIG, DAY, MONTH
from tests.cfa.sample_company import Ledger
from tests.cfa.sample_requests import reading

END = MONTH.start + 11 * DAY
MARCH = Period.parse("2026-03")
NOW = MARCH.end + DAY
NO_HISTORY = TermsHistory((), NO_RENAMES)
ALWAYS = [(MONTH.start - 30 * DAY, NOW)]
RECORD = UptimeRecord(watched=WatchedTime(ALWAYS, {"api": ALWAYS}, {"api": ALWAYS}))
ACME = Customer(name="acme", title="Acme", sla=sla(), services=("api/acme",), until=dt.date(2026, 2, 11))


def requests(start, end, **counts):
    return [reading("api/acme", at, **counts) for at in range(start, end, 6 * HOUR)]


BEFORE = [*requests(MONTH.start, END, good=100), reading("api/acme", MONTH.start + DAY + 60, good=1, failed=20)]
AFTER = [*requests(END, NOW, good=500), reading("api/acme", END + DAY + 60, failed=999)]


def config_with(*customers):
    return CONFIG.model_copy(update={"customers": customers})


async def statement(customer, readings, record=RECORD):
    figures = CustomerFigures(config_with(customer), record, NOW)
    contracts = periods_for([customer], NO_HISTORY, MONTH, NOW)
    (found,) = [each async for each in figures.reports(Ledger([], readings), contracts)]
    return found


async def report_on_demand(period, *customers, audience=Audience(services=("api/acme",), public=True)):  # noqa: B008
    record = RECORD.with_outages([down(2 * HOUR, day=20)])
    ledger = Ledger([], BEFORE + AFTER)
    return await compute_report(config_with(*customers), period, ledger, [], NOW, record=record, audience=audience)


@pytest.mark.slow
@pytest.mark.parametrize("counting", [Counting(), BY_MINUTES, Counting(interval="1h"), Counting(interval="period")])
async def test_the_last_report_is_the_same_whatever_happens_later(counting):
    customer = replace(ACME, sla=sla(counting))
    work = Excuse(END + 3 * DAY, END + 3 * DAY + HOUR, {"service": "api"})
    eventful = UptimeRecord(watched=RECORD.watched, windows=(work,)).with_outages([down(2 * HOUR, day=20)])
    row, report = await statement(customer, BEFORE + AFTER, eventful)
    calm_row, calm_report = await statement(customer, BEFORE + requests(END, NOW, good=1))
    assert (row, report) == (calm_row, calm_report)
    (line,) = row.lines
    assert (row.period, row.end, line.requests, line.failed_requests) == ("2026-02", END, 44 * 100 + 21, 20)
    assert line.downtime_allowed_seconds == pytest.approx(0.001 * 11 * DAY)
    assert not line.credit_is_minimum


@pytest.mark.slow
async def test_later_requests_hide_neither_a_line_without_requests_nor_one_without_a_success():
    own = replace(ACME, sla=sla(Counting()))
    idle, _ = await statement(own, AFTER)
    failing, _ = await statement(own, requests(MONTH.start, END, failed=1) + AFTER)
    assert idle.lines[0].lacks_requests
    assert failing.lines[0].has_only_failures


@pytest.mark.slow
async def test_the_letter_names_the_last_day_and_leaves_the_later_ones_blank():
    _, report = await statement(ACME, BEFORE + AFTER)
    document = build_document(report, most=10)
    assert ("Contract ended", "on 11 Feb 2026, the last day that is counted") in document.facts
    ((_, days),) = document.blocks[0].picture.rows
    assert [day.state == "not_counted" for day in days] == [False] * 11 + [True] * 17


@pytest.mark.slow
async def test_a_public_report_ends_with_the_contract_or_follows_the_next_one():
    (last,) = (await report_on_demand(MONTH, ACME)).uptime
    assert (last.downtime_seconds, last.requests) == (60, 44 * 100 + 21)

    later = await report_on_demand(MARCH, ACME)
    assert (later.uptime[0].uptime, later.downtime) == (None, ())
    assert b"before this period, so nothing is counted" in encode(later, "html", None)

    renewed = replace(ACME, name="new", title="Acme again", since=dt.date(2026, 2, 12), until=None)
    assert (await report_on_demand(MARCH, ACME, renewed)).contract.customer == "Acme again"


@pytest.mark.slow
async def test_the_weekly_report_charges_nothing_later_and_then_forgets_the_customer():
    staying = replace(ACME, name="staying", title="Staying", until=None)
    report = await report_on_demand(Period.parse("2026-W08"), ACME, staying, audience=OPERATORS)
    assert [row.name for row in report.customers_at_risk] == ["staying"]
    assert [each.title for each in report.customers] == ["Staying"]


def test_the_last_day_ends_in_the_contracts_time_zone_and_later_periods_have_no_such_customer():
    customer = replace(ACME, sla=sla(time_zone="America/New_York"), since=ACME.until)
    (contract,) = periods_for([customer], NO_HISTORY, MONTH, NOW)
    assert (contract.start, contract.end) == (END - DAY + 5 * HOUR, END + 5 * HOUR)
    assert periods_for([customer], NO_HISTORY, MARCH, NOW) == []


@pytest.mark.parametrize(
    ("changes", "now", "name"),
    [
        ({}, END, "2026-01"),
        ({}, MONTH.end, "2026-02"),
        ({}, NOW + 400 * DAY, "2026-02"),
        ({"until": None}, MONTH.end - 1, "2026-01"),
        ({"until": None}, MONTH.end, "2026-02"),
        ({"until": None, "sla": sla(every="year")}, NOW + 200 * DAY, "2025"),
        ({"since": dt.date(2026, 2, 1)}, END - 1, None),
    ],
)
def test_the_last_finished_period(changes, now, name):
    contract = last_finished(replace(ACME, **changes), NO_HISTORY, now, "UTC")
    assert (contract and contract.period.name) == name

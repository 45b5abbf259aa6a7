"""The weekly report's tables of customers, and what its summary says of them."""

from dataclasses import replace

import pytest
from msgspec import structs

from cfa.reports.generating.compute import compute_report
from cfa.reports.model.period import Period
from cfa.reports.rendering.customer_tables import credit_lines, customer_doubt_lines, customer_tables
from cfa.reports.rendering.layout import one_line_summary
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import WatchedTime
from fivenines.config import parse
from tests.cfa.reports import sample_tenants as sample
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.sample_tenants import MONTH
from tests.cfa.reports.silent_week import words_of
from tests.cfa.sample_company import Ledger

WEEK = Period.week_of(sample.CHECKS_FAIL)
STRICT = "{target: 99.999 %, credits: {99.999 %: 10 %}}"
CLOSE = "{target: 99.99 %, credits: {99.99 %: 10 %}}"
LOOSE = "{target: 99 %, credits: {99 %: 10 %}}"


async def report_of(period=WEEK, **terms):
    """Return a report with an outage of four minutes, and a customer for each keyword."""
    slas = ", ".join(f"{name}: {sla}" for name, sla in terms.items())
    customers = ", ".join(f"{name}: {{title: {name.title()} <Ltd>, sla: {name}, services: [api]}}" for name in terms)
    config = parse(f"{sample.SETTINGS}slas: {{{slas}}}\ncustomers: {{{customers}}}", "fivenines.yaml").cfa
    spans = [(MONTH.start, MONTH.end)]
    record = UptimeRecord(watched=WatchedTime(spans, {"api": spans})).with_outages([sample.OUTAGES[1]])
    return await compute_report(config, period, Ledger([]), [], MONTH.end, record=record)


def with_line(customer, **figures):
    return structs.replace(customer, lines=(structs.replace(customer.lines[0], **figures),))


async def test_those_who_have_missed_stand_apart_from_those_at_risk():
    report = await report_of(acme=STRICT, birch=CLOSE, cedar=LOOSE)

    missed, at_risk = customer_tables(report)

    assert missed.heading == "Target missed in February 2026: 1 customer"
    assert [row[:3] for row in missed.rows] == [
        ("Acme <Ltd>", "Orders API, target 99.999 %", ("4 min", "24 s", "at least 10 %"))
    ]
    assert at_risk.heading == "At risk in February 2026: 1 customer"
    assert [(row.name, *row.figures) for row in at_risk.rows] == [("Birch <Ltd>", "4 min", "4 min 1 s", "1 s")]
    assert all("<Ltd>" not in page for page in (render(report), render_mail_body(report, "")[1]))


async def test_a_week_that_met_its_objective_does_not_hide_a_customers_miss():
    report = await report_of(acme=STRICT)
    assert report.uptime[0].uptime_verdict == "met"
    for text in (one_line_summary(report), render_mail_body(report, "")[0].partition("What was missed")[0]):
        assert "the target for February 2026 was missed for 1 customer" in text


async def test_nobody_is_at_risk_in_a_period_that_is_over():
    report = await report_of(MONTH, birch=CLOSE)
    assert [table.heading for table in customer_tables(report)] == ["Came close in February 2026: 1 customer"]
    assert "at risk" not in render_mail_body(report, "")[0].lower()


@pytest.mark.parametrize(
    ("terms", "figures", "owed"),
    [
        ("{target: 100 %, credits: 1000x, max_credit: 5 %}", ("4 min", "none", "5 %"), "5 % of the fee to Acme <Ltd>."),
        (
            "{target: 99.999 %, credits: {99.999 %: 3 days}}",
            ("4 min", "24 s", "3 days"),
            "3 days of service to Acme <Ltd>.",
        ),
        ("{target: 99.999 %}", ("4 min", "24 s", "–"), "none so far."),
    ],
)
async def test_a_credit_is_a_share_of_the_fee_or_days_or_none(terms, figures, owed):
    report = await report_of(MONTH, acme=terms)
    (table,) = customer_tables(report)
    assert table.rows[0].figures == figures
    assert [text for _, text in credit_lines(report)] == [owed]


async def test_a_report_without_customers_says_nothing_of_credits():
    assert "redit" not in render_mail_body(await report_of(), "")[0]


async def test_the_credits_of_two_periods_are_not_added_up():
    report = await report_of(acme=STRICT)
    (february,) = report.customers_at_risk
    january = with_line(structs.replace(february, period="2026-01", end=MONTH.start), credit_is_minimum=False)
    report = replace(report, customers_at_risk=(january, february))

    assert dict(credit_lines(report)) == {
        "Credits owed for January 2026": "10 % of the fee to Acme <Ltd>.",
        "Credits owed for February 2026": "at least 10 % of the fee to Acme <Ltd>.",
    }
    assert [row.remark.split(";")[0] for row in customer_tables(report)[0].rows] == ["January 2026", "February 2026"]


async def test_a_gap_and_an_estimate_of_an_earlier_week_are_named_as_unknown():
    report = await report_of(acme=STRICT)
    gaps = ((MONTH.start, MONTH.start + 3600),)
    customer = with_line(report.customers_at_risk[0], gaps=gaps, uptime_estimated=True)
    assert dict(customer_doubt_lines(replace(report, customers_at_risk=(customer,)))) == {
        "No requests": "1 Feb 00:00 to 01:00 UTC. If that was an outage, it could change the result for 1 customer below.",
        "Estimated": "some of the downtime of Acme <Ltd>.",
    }


@pytest.mark.slow
async def test_a_thousand_customers_are_counted_in_full_and_listed_in_brief():
    report = await report_of(acme=STRICT, birch=CLOSE)
    missed, at_risk = report.customers_at_risk
    customers = [with_line(missed, credit_percent=500 - number) for number in range(500)] + [at_risk] * 500
    named = (structs.replace(each, name=f"c{number}") for number, each in enumerate(customers))
    report = replace(report, customers_at_risk=tuple(named))
    text, mail = render_mail_body(report, "")

    unfolded = words_of(render(report).partition("<details>")[0])
    assert unfolded.count("Acme") == 10 + 3  # the table's rows, and the largest credits in the summary
    for shown in (text, words_of(mail), words_of(render(report, on_paper=True))):
        assert (shown.count("Acme"), shown.count("Birch"), shown.count("490 more")) == (10 + 3, 10, 2)
        assert "; other credits to 497 customers." in shown
    assert len(mail.encode()) < 50_000  # Gmail clips at 102 kB

"""A report charges failed real requests, says who saw an outage, and takes no tenant for a service."""

import re

import msgspec
import pytest

from cfa.config.supplier import Supplier
from cfa.reports.generating.build import ReportTerms
from cfa.reports.generating.public import public_report
from cfa.reports.model.period import Period
from cfa.reports.rendering.accounts import build_accounts
from cfa.reports.rendering.events import build_events
from cfa.reports.rendering.layout import build_headlines, verdicts
from cfa.uptime.calculator import UptimeRecord
from tests.cfa.migrations.old_outages import with_migrated
from tests.cfa.reports.as_read import render
from tests.cfa.reports.from_rows import build_report
from tests.cfa.reports.silent_week import words_of
from tests.cfa.uptime.uptime_support import END, START, WATCHED, clients, inventory_of, outage, servers


def report_of(rows, outages=()):
    terms = ReportTerms(region="local", objective=0.9999, resources={}, inventory=inventory_of())
    record = with_migrated(UptimeRecord(watched=WATCHED), outages)
    return build_report(terms, Period.week_of(START, "UTC"), rows, now=END, record=record)


def test_an_outage_names_its_sources_and_scattered_failures_are_one_line():
    outages = [outage(source, 0, 3600, 0.05) for source in ("servers", "clients")]
    during = [servers(interval, 950, 50) for interval in range(12)]
    afterwards = [servers(interval, 999, 1) for interval in range(14, 24, 2)]
    report = report_of(during + afterwards, outages)
    (account,) = build_accounts(report)
    (event,) = build_events(report, [account], most=4).largest
    assert event.what == "shop partly failed for 1 h, which counts as 3 min of downtime."
    assert event.lines == ["Details: 5 % of requests failed (600 failed requests)"]
    assert account.rest(left_out=()) == "2 s in occasional errors"


def test_outages_that_round_to_nothing_get_no_line():
    (account,) = build_accounts(report_of([], [outage("servers", 0, 100), outage("servers", 900, 910, 0.01)]))
    (_, seconds), (shorter, _) = account.outages.items()
    assert (seconds, account.rest(left_out=[shorter])) == (100, "")


def test_a_tenant_gets_no_verdict_and_is_not_published():
    of_tenant = outage("servers", 0, 100, summary="tenant birch fails", scope={"table": "shop/birch"})
    report = report_of([servers(0, 9, 1, "shop/birch"), clients(0, 50, 50, "birch")], [of_tenant])
    assert verdicts(report).startswith("shop missed its objective")
    assert (build_headlines(report), [trend.service for trend in report.trends.services]) == ([], ["shop"])
    assert b"birch" not in msgspec.json.encode(public_report(report, Supplier()))


@pytest.mark.slow
def test_the_sources_stand_side_by_side_except_for_customers():
    rows = [counts(interval, 1000, 0) for interval in range(24) for counts in (servers, clients)]
    report = report_of(rows, [outage("servers", 600, 636), outage("clients", 600, 672)])
    page = render(report)
    cards = r"Checks : \D+ 100 % .* Servers : \D+ 99.5000 % .* Clients : \D+ 99.0000 %"
    assert re.search(cards, words_of(page))
    assert "Uptime by source over time" in page
    assert 'id="sources"' not in render(public_report(report, Supplier()))


def test_the_objective_is_stated_also_without_a_verdict():
    page = render(public_report(report_of([]), Supplier()))
    assert "No verdict yet" in page
    assert "objective 99.99 %" in page

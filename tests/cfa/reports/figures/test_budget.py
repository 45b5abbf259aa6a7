"""For a service with a DynamoDB table: the report's error budget, and outages during which fivenines was off."""

from dataclasses import replace

import pytest

from cfa.incidents.incident import Incident
from cfa.reports.generating.build import ReportTerms
from cfa.reports.model.report import Report, ReportedIncident
from cfa.reports.rendering.layout import build_headlines, describe_failures, off_seconds, paged_seconds
from fivenines_core.model.inventory import Inventory, MonitoredService
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.from_rows import build_report
from tests.cfa.sample_report import WEEK, at, outage, table_rows

SHOP = MonitoredService(name="shop", objective=0.999, probes_per_second=1.0)
TERMS = ReportTerms(region="local", objective=0.999, resources={}, inventory=Inventory({"shop": SHOP}))


def report_of(*incidents: Incident, days: tuple[int, ...] = (1,), terms: ReportTerms = TERMS) -> Report:
    """The shop's report, if it was watched on these days of the week only."""
    counts = [row for row in table_rows("shop") if (row.start - WEEK.start) // 86_400 in days]
    return build_report(terms, WEEK, counts, (), [ReportedIncident.of(one) for one in incidents], now=at(7, 8))


@pytest.mark.slow
def test_the_budget_is_that_of_a_full_30_days() -> None:
    report = report_of()
    (page,) = build_headlines(report)
    assert page.summary
    assert page.summary.shown_budget_left == pytest.approx(1 - page.figure.bad / 2592)
    assert (page.summary.budget_left or 0) < 0 < (page.summary.shown_budget_left or 0)
    assert all("% left" in text for text in (render(report), *render_mail_body(report, "")))


def test_a_service_without_planned_probes_keeps_the_budget_of_its_requests() -> None:
    (page,) = build_headlines(report_of(terms=replace(TERMS, inventory=Inventory())))
    assert page.summary
    assert page.summary.shown_budget_left == page.summary.budget_left


def test_a_grouped_incident_is_on_the_page_of_each_service() -> None:
    grouped = replace(outage(at(1, 9), 60, 60, "", service="db"), services=("db", "shop"))
    assert len(build_headlines(report_of(grouped))[0].outages) == 1


@pytest.mark.slow
def test_days_on_which_fivenines_was_off_are_not_outage() -> None:
    report = report_of(outage(at(0, 23), 2 * 86_400 + 7_200, 7_200, "", service="shop"), days=(0, 3))
    (outage_,) = report.outages
    assert (outage_.duration_seconds, off_seconds(outage_, report)) == (2 * 86_400 + 7_200, 2 * 86_400)
    assert all(text in render(report) for text in ("2 d 2 h", "2 d without data"))
    assert paged_seconds(report) == 7_200
    assert "2 h in all" in describe_failures(build_headlines(report)[0], report)

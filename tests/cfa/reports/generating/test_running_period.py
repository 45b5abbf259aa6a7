"""All parts of a running period's report reach up to the same second."""

import re
from dataclasses import replace

import pytest

from cfa.reports.figures.strip import SHADES
from cfa.reports.generating.compute import compute_report
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from cfa.reports.model.trend_model import DurationSummary, ResponseTimes
from cfa.reports.rendering.trend_charts import weeks_chart
from cfa.reports.rendering.trend_wording import facts as facts_of
from cfa.reports.rendering.trend_wording import response_times
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import RecordedOutage, WatchedTime
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.progress import UnknownTime
from fivenines_core.wire.series import Series
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.sample_tenants import CONFIG, tenants_report
from tests.cfa.sample_company import Ledger
from tests.cfa.sample_report import outage

WEEK = Period.parse("2026-W10")


def probes(start: int, good: int, bad: int = 0, zone: str = "local") -> IntervalRow:
    series = Series(
        source=Source.CANARY, host=zone, zone=zone, check="shop", operation=OperationClass.CHECK, resource="shop"
    )
    return IntervalRow(series=series, start=start, version=0, counts={Outcome.SUCCESS: good, Outcome.SERVER_FAULT: bad})


async def after_two_outages(start: int) -> Report:
    """The shop was watched for 9 min 30 s, and was down for 20 s in each of the two intervals."""
    now = start + 570
    incidents = [outage(start + offset, 20, 20, "", service="shop") for offset in (60, 480)]
    recorded = [
        RecordedOutage(
            id=each.id,
            incident=each.id,
            service="shop",
            started_at=each.first_failure_at,
            stretches=(Stretch(each.first_failure_at, each.first_failure_at + 20, 1.0),),
        )
        for each in incidents
    ]
    record = UptimeRecord(watched=WatchedTime([(start, now)], {"shop": [(start, now)]})).with_outages(recorded)
    ledger = Ledger([probes(start, 280, 20), probes(start + 300, 250, 20)])
    reported = [ReportedIncident.of(each, CONFIG.inventory) for each in incidents]
    return await compute_report(CONFIG, WEEK, ledger, reported, now, record=record)


@pytest.mark.parametrize(
    ("start", "until"), [(WEEK.start, "2026-03-02 00:09:30"), (WEEK.end - 600, "2026-03-08 23:59:30")]
)
async def test_probes_pages_and_downtime_include_the_last_minutes(start: int, until: str) -> None:
    report = await after_two_outages(start)
    (shop,) = report.trends.services
    assert (shop.good, shop.bad, shop.downtime_seconds, shop.response.pages) == (530, 40, 40, 2)
    assert (report.figures[0].n, report.figures[0].bad) == (570, 40)
    assert f"The period is not over: counted until {until}" in render(report)
    assert f"counted until {WEEK.format_time(start + 570)}\n" in render_mail_body(report, "")[0]


@pytest.mark.parametrize("newest", [[], [probes(WEEK.start + 300, 1)]])
async def test_an_interval_that_has_just_begun_is_no_gap(newest: list[IntervalRow]) -> None:
    ledger = Ledger([probes(WEEK.start, 5), probes(WEEK.start, 5, zone="paris"), *newest])
    report = await compute_report(CONFIG, WEEK, ledger, (), WEEK.start + 302)
    assert {line.unobserved_minutes for line in (*report.coverage, *report.locations)} == {0}
    assert {line.coverage for line in (*report.figures, *report.days)} == {1}
    assert not report.unwatched_minutes
    assert not any(summary.gaps for summary in report.summaries)


def test_an_outage_that_goes_on_is_among_those_that_paged() -> None:
    facts = dict(response_times(ResponseTimes(pages=2, acknowledge=None, recover=DurationSummary(1, 32, 32))))
    assert facts["Time to recover"] == "32 s (2 pages, 1 of them not resolved yet)."


async def test_a_week_below_its_objective_has_a_short_bar_that_is_not_green() -> None:
    (shop,) = (await after_two_outages(WEEK.start)).trends.services
    (poor,) = shop.weeks
    chart = weeks_chart(replace(shop, weeks=(replace(poor, uptime=1.0), poor)), "UTC")
    bars = re.findall(r'height="([\d.]+)" fill="(#\w+)"', chart)
    assert bars == [("104.0", SHADES["good"][0]), ("20.8", SHADES["light"][0])]


async def test_a_week_without_a_verdict_names_its_unknown_time() -> None:
    trends = (await after_two_outages(WEEK.start)).trends
    (shop,) = trends.services
    stop = UnknownTime("shop", WEEK.start + 3_600, WEEK.start + 10_800, "not_watched")
    shop = replace(shop, weeks=(replace(shop.weeks[0], unknown=(stop,), most_downtime_seconds=7_240),))
    reason = "it was not monitored from 2 Mar 01:00 to 03:00 UTC"
    assert dict(facts_of(shop, trends))["No verdict: 2026-W10"] == f"2 h unknown: {reason}."
    assert f"no verdict, because {reason}" in weeks_chart(shop, "UTC")


@pytest.mark.slow
async def test_an_outage_names_its_tenants_but_not_in_the_report_of_one_of_them() -> None:
    assert "which hit customers acme and zebra" in render(await tenants_report(public=False))
    assert "zebra" not in render(await tenants_report("api/acme", public=False))

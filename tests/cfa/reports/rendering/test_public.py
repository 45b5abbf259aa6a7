"""What customers read in a report, and what only we read about them."""

import csv
import html
import re
from dataclasses import replace

import pytest

from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.generating.files import write_report
from cfa.reports.model.audience import OPERATORS
from cfa.reports.model.period import Period
from cfa.reports.model.public_fields import to_document
from cfa.reports.model.report import JobRuns, TotalLine
from cfa.reports.rendering.layout import one_line_summary
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import WatchedTime
from fivenines.config import parse
from fivenines_core.wire.exclusion import IncidentExclusion
from tests.cfa.reports import sample_tenants as sample
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.report_files import text_of
from tests.cfa.reports.sample_statement import ACME, CONTRACT, EXCLUSION, LOGO, down, report_of
from tests.cfa.reports.sample_tenants import DAY, MONTH
from tests.cfa.sample_company import Ledger
from tests.cfa.sample_requests import reading
from tests.cfa.uptime import quiet_weeks


async def eventful_report(audience=ACME):
    return await report_of(
        *sample.OUTAGES, down(3000), audience=audience, rows=sample.ROWS, windows=sample.WINDOWS, excluded=[EXCLUSION]
    )


def mail(report):
    return render_mail_body(report, "")[0]


def views(report):
    text, mail_html = render_mail_body(report, "")
    return [text, *(html.unescape(re.sub("<[^>]+>", "", page)) for page in (mail_html, render(report)))]


async def test_every_view_has_the_terms_the_outages_and_the_credit_but_nothing_internal():
    report = await eventful_report()
    expected = (
        *("Northwind Cloud", "Acme Inc.", "1 Feb 2026 to 28 Feb 2026 (UTC)", "54 min 30 s", "40 min 19 s allowed"),
        *("12 Feb 14:00 to 14:04", sample.TO_ALL, "Occasional errors", EXCLUSION.public_reason),
        "Uptime below 99.125 % (more than 5 h 52 min 48 s of downtime)",
    )
    for text in views(report):
        assert [phrase for phrase in expected if phrase not in text] == []
        assert [word for word in (*sample.MARKERS, "marker-", "bjective", "99.95") if word in text] == []
    assert "- Excluded by us, 4 Feb 09:40 to 09:50, lasted 10 min, leaves out 10 min" in mail(report)
    assert re.findall("- Planned maintenance, (.*)", mail(report)) == ["21 Feb 02:00 to 02:30, lasted 30 min"]
    assert one_line_summary(report) == "Orders API missed its target of 99.9 %; a credit of 10 % is due"


@pytest.mark.parametrize(
    ("seconds", "uptime", "downtime", "credit"),
    [
        (2419.2, "99.9000 %", "40 min 19.2 s, 40 min 19.2 s allowed", "None"),
        (2419.201, "99.8999 %", "40 min 19.201 s, 40 min 19.2 s allowed", "10 %"),
        (21_168, "99.1250 %", "5 h 52 min 48 s", "10 %"),
        (21_168.001, "99.1249 %", "5 h 52 min 48.001 s", "25 %"),
    ],
)
async def test_rounding_agrees_with_the_credit_at_the_edge_of_a_tier(seconds, uptime, downtime, credit):
    text = mail(await report_of(down(seconds)))
    assert f"Uptime: {uptime}" in text
    assert f"Downtime: {downtime}" in text
    assert f"Credit: {credit}" in text
    assert "shorter time" not in text


async def test_an_uptime_below_a_target_that_was_met_is_explained():
    vouched = quiet_weeks.recorded("api", MONTH.start, MONTH.start + 2 * DAY, "vouched")
    text = mail(await report_of(down(2400), unwatched_days=2, recorded_times=[vouched]))
    assert "Target met" in text
    assert "the uptime is below 99.9 %. What decides is the downtime, which is within the 40 min 19 s" in text


async def test_too_little_data_is_never_met_and_makes_a_credit_a_minimum():
    text = mail(await report_of(unwatched_days=28, rows=()))
    assert "Orders API: No verdict\n  Uptime: No data" in text
    assert "Credit: Not known" in text
    assert "Credit: at least 10 %" in mail(await report_of(down(3000), unwatched_days=14))


def every_ten_minutes(tenant, count):
    return [reading(f"api/{tenant}", MONTH.start + 5 * DAY + 600 * number, failed=1) for number in range(count)]


async def test_a_quiet_customer_gets_its_own_failed_requests_and_the_estimate_apart():
    report = await report_of(readings=[*every_ten_minutes("acme", 61), *every_ten_minutes("zebra", 7)])
    for text in views(report):
        assert "9 h of it estimated, 61 failed requests" in text
        assert "Of the downtime, 9 h is estimated," in text
        assert "Time without requests counts too, as an estimate" in text
    document = to_document(report)
    assert [row["failed_requests"] for row in (*document["uptime"], *document["downtime"])] == [61, 61]


async def test_an_update_for_a_quiet_customer_is_quoted_although_the_incident_does_not_list_them():
    failures = [reading("api/acme", sample.ACME_FAILS + 20 * number, failed=1) for number in range(10)]
    elsewhere = every_ten_minutes("acme", 10)
    during, other = (await report_of(readings=[*failures, *elsewhere])).downtime
    assert (during.updates, other.updates) == ((sample.TO_ACME,), ())


async def test_customers_never_get_the_failed_requests_of_a_whole_service():
    report = await report_of(readings=every_ten_minutes("zebra", 61), audience=replace(ACME, services=("api",)))
    assert report.downtime
    assert {row.failed_requests for row in (*report.uptime, *report.downtime, *report.outages)} == {None}


@pytest.mark.slow
@pytest.mark.parametrize("audience", [ACME, OPERATORS])
async def test_a_customer_without_any_success_has_missed_however_short_its_downtime(audience):
    burst = reading("api/acme", MONTH.start + DAY, failed=89)
    report = await report_of(rows=sample.ROWS[:2], readings=[burst], audience=audience)
    for text in views(report):
        assert "all 89 requests failed" in text
        assert "shorter time" not in text
    assert report.public or [row.name for row in report.customers_at_risk] == ["acme"]


async def test_a_new_customer_is_told_from_when_the_time_counts():
    text = mail(await report_of(since="2026-02-15"))
    assert "Counted: from 15 Feb 2026" in text
    assert "more than 20 min 9 s of downtime" in text
    assert "began after this period" in mail(await report_of(since="2026-04-01"))


async def test_the_outages_that_a_mail_has_no_room_for_are_summed():
    report = await report_of(*(down(60 + day, day) for day in range(12)))
    assert "- 2 shorter outages, counts as 2 min 1 s" in mail(report)
    assert "shorter outages" not in render(report)


async def test_a_report_without_a_contract_keeps_its_jobs_and_totals():
    total = TotalLine(
        vantage="canary",
        level="attempt",
        scope_kind="service",
        scope="carts",
        n=1000,
        bad=50,
        ratio=0.95,
        objective=0.99,
        verdict="breach",
    )
    report = await sample.tenants_report("shop")
    for text in views(replace(report, totals=(total,), jobs={"backup": None}, runs=(JobRuns("backup", 6, 7),))):
        assert all(phrase in text for phrase in ("6 of 7 runs on time", "95.00 %", "of 1,000", "Objective missed"))
        assert "Credit" not in text


@pytest.mark.slow
@pytest.mark.peer("pdftotext")
async def test_the_pdf_has_one_page_and_the_exports_have_neither_logo_nor_author(tmp_path):
    logo_file = tmp_path / "logo.svg"
    report = await eventful_report(replace(ACME, services=("api/acme", "shop")))
    assert "<img" not in render(report, logo_file=logo_file)
    logo_file.write_text(LOGO)
    paths = write_report(report, ["html", "pdf", "json", "csv", "xlsx"], tmp_path, logo_file)
    files = {path.name.removeprefix("fivenines-2026-02"): text_of(path) for path in paths}
    assert files[".pdf"].count("\f") == 1
    assert [name for name, text in files.items() if "data:image/svg" in text] == [".html"]
    assert [name for name, text in files.items() if "marker-" in text or sample.SHARED.id in text] == []
    (row,) = csv.DictReader(files["-exclusions.csv"].splitlines())
    assert row["public_reason"] == EXCLUSION.public_reason


@pytest.mark.slow
async def test_our_own_report_has_the_reasons_and_the_customers_who_missed():
    for view in views(await eventful_report(OPERATORS)):
        text = " ".join(view.split())
        assert f"10 min of incident {sample.SHARED.id}, excluded by marker-author: “marker-reason”" in text
        assert "54min30s40min19s10%" in text.replace(" ", "")


async def test_a_weeks_customers_at_risk_are_as_they_stood_at_its_end():
    config = parse(sample.SETTINGS + CONTRACT.replace("SINCE", "2026-01-01"), "fivenines.yaml").cfa
    outage = down(3000)
    spans = [(MONTH.start, MONTH.end)]
    record = UptimeRecord(watched=WatchedTime(spans, {"api": spans}, {"api": spans})).with_outages([outage])
    figures = CustomerFigures(config, record, MONTH.end)
    week = Period.week_of(outage.started_at)
    assert await figures.at_risk(Ledger(sample.ROWS[:3]), week)
    assert not await figures.at_risk(Ledger(sample.ROWS[:3]), Period.week_of(week.start - 1))


@pytest.mark.slow
async def test_our_own_report_shows_an_excluded_outage_as_neither_counted_nor_planned():
    exclusion = IncidentExclusion(incident=sample.OF_CHECKS.id, service=None, at=MONTH.end, by="ada", reason="A test")
    text = mail(await report_of(sample.OUTAGES[1], audience=OPERATORS, excluded=[exclusion]))
    assert "Excluded: 4 min (Orders API)" in text
    assert text.count("12 Feb 14:00") == 1
    assert "Planned" not in text

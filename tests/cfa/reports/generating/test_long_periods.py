"""The report of a quarter or a year is complete, or says what it lacks."""

import datetime as dt
import re

import pytest

from cfa.config.report import Schedule
from cfa.reports.figures.strip import strip
from cfa.reports.model.period import Period
from cfa.reports.model.report import IntervalRun
from cfa.reports.publishing.edition import delete_old_editions, edition_name
from cfa.reports.publishing.schedule import due_periods, next_due_at, period_number
from cfa.reports.rendering.wording import period_name
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.sample_tenants import ACMES_DOWNTIME, DAY, MONTH, YEAR, tenants_report


@pytest.mark.parametrize(
    ("every", "due", "name", "hours"),
    [
        ("quarter", "2026-04-01T06:00Z", "2026-Q1", 90 * 24 - 1),
        ("Quarter 09:30", "2027-01-01T08:30Z", "2026-Q4", 92 * 24 + 1),
        ("year", "2029-01-01T07:00Z", "2028", 366 * 24),
    ],
)
def test_it_is_due_on_the_first_day_after_the_period(every, due, name, hours):
    schedule = Schedule(every=every, time_zone="Europe/Berlin")
    at = dt.datetime.fromisoformat(due).timestamp()
    *_, before, last = due_periods(schedule, at)
    assert next_due_at(schedule, at - 1) == at
    assert (last.name, last.end - last.start) == (name, hours * 3600)
    assert period_number(before) < period_number(last)


def test_old_quarters_are_deleted_and_no_year_is_taken_for_a_month(tmp_path):
    kept = ["2020", "2025-12", *(f"2026-{month:02}" for month in range(1, 13))]
    kept += ["2025-Q4", "2026-Q1", "2026-Q2", "2026-Q3", "2026-Q4"]
    key = "11-freunde-0123456789ab"
    for period in ("2025-Q3", *kept):
        (tmp_path / edition_name(period, key)).mkdir()
    delete_old_editions(tmp_path)
    assert {folder.name for folder in tmp_path.iterdir()} == {edition_name(period, key) for period in kept}


@pytest.mark.slow
async def test_a_year_has_the_outages_from_before_the_weeks_of_its_trends():
    report = await tenants_report("api", "api/acme", period=YEAR, public=False)
    assert {line.service: line.downtime_seconds for line in report.uptime} == {
        "api": 30 + 7351 / 2 + 240,
        "api/acme": ACMES_DOWNTIME,
    }
    assert {line.watched_seconds for line in report.uptime} == {365 * DAY}
    (note,) = report.missing
    assert note.startswith("No requests for “acme” were counted before 01 Feb 2026")
    assert report.trends.response.pages == 0
    assert all(phrase in render(report) for phrase in ("Year 2026, ", "2 of 2 services met"))


@pytest.mark.parametrize("name", ["api", "api/acme"])
async def test_a_report_names_the_time_of_its_period_in_which_a_server_was_not_scraped(name):
    holes = [(MONTH.start - DAY, MONTH.start + 3_600), (MONTH.end + DAY, MONTH.end + 2 * DAY)]
    text, _ = render_mail_body(await tenants_report(name, public=False, unscraped=holes), "")
    assert "is unknown, because Prometheus could not scrape one of its servers: from 1 Feb 00:00 to 01:00" in text


async def test_time_whose_outages_have_expired_is_not_flawless():
    report = await tenants_report("shop", now=MONTH.start + 420 * DAY)
    (line,) = report.uptime
    assert (line.watched_seconds, line.uptime_verdict) == (8 * DAY, "not_enough_watched")
    assert "Incomplete: Outages are kept for 400 days. The time before 21 Feb 2026" in render_mail_body(report, "")[0]


@pytest.mark.parametrize("name", ["api", "api/acme"])
async def test_a_report_says_that_the_ledger_does_not_reach_back(name):
    (note,) = (await tenants_report(name, rows=())).missing
    assert note.startswith("Before 01 Mar 2026, counts of requests have expired")


def test_a_long_periods_chart_has_the_worst_shade_of_each_day_that_has_begun():
    second_day = YEAR.start + DAY
    runs = [
        IntervalRun(YEAR.start, second_day, "good", 9, 0),
        IntervalRun(second_day, second_day + 300, "dark", 1, 1),
        IntervalRun(second_day + 300, second_day + 2 * DAY, "none", 0, 0),
    ]
    cells = re.findall("<title>(.*?)</title>", strip(runs, Period.parse("2026q1")))
    assert cells == ["Thu 01 Jan: no failure", "Fri 02 Jan: > 10 %", "Sat 03 Jan: no data"]


def test_the_chart_of_a_range_across_new_year_has_a_row_for_each_month():
    chart = strip([], Period.of_days("2023-11-11", "2024-01-23"))
    rows = {month: int(y) for y, month in re.findall(r'y="(-?\d+)"[^>]*>(\w+ \d{4})<', chart)}
    height = int(re.search(r'viewBox="0 0 \d+ (-?\d+)', chart)[1])
    assert 0 < rows["Nov 2023"] < rows["Dec 2023"] < rows["Jan 2024"] < height


@pytest.mark.parametrize(
    ("period", "heading"),
    [
        ("2023-08-11-to-2024-01-23", "11 Aug 2023 to 23 Jan 2024"),
        ("2024-01-11-to-2024-01-23", "11 Jan to 23 Jan 2024"),
        ("2026-W01", "Week 1 of 2026"),
        ("2026-11-16", "Mon 16 Nov 2026"),
    ],
)
def test_a_heading_has_its_years(period, heading):
    assert period_name(Period.parse(period)) == heading

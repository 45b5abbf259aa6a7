"""The page of a customer's downtime under their contract."""

import pytest

from dashboards.console.contract_rows import ListedDowntime, Row, series_of, with_outages_joined
from dashboards.console.wording import minutes, span
from tests.dashboards import sample_traffic
from tests.dashboards.console.page_support import missing, pages
from tests.dashboards.sample_customers import DOWNTIME_PAGE, START, customer_list, report


def minute(number, cost=60.0, excuse=""):
    return Row(60 * number, 60, 100, 10, 0.0, excuse, is_counted=True, downtime_seconds=cost)


def test_a_series_ends_at_a_gap_at_an_excuse_and_at_scattered_failures():
    rows = [minute(0, 0.1), minute(1), minute(2, 30), minute(4), minute(5, 0, "Excluded"), minute(6, 0)]
    assert [(each.start, each.end, each.requests, each.downtime_seconds) for each in series_of(rows)] == [
        (0, 60, 100, 0.1),
        (60, 180, 200, 90),
        (240, 300, 100, 60),
        (300, 360, 100, 0),
        (360, 420, 100, 0),
    ]


def test_an_outage_is_one_row_as_in_the_report_and_stays_one_when_it_is_excluded():
    rows = [minute(0), minute(30), minute(33), minute(40, 0, "Excluded"), minute(45, 0, "Excluded"), minute(59)]
    outage = ListedDowntime("api/acme", "outage", 1810.5, 3590.5, 180)
    joined = with_outages_joined(rows, [outage])
    assert [(each.start, each.end, each.requests, each.has_all_requests, each.downtime_seconds) for each in joined] == [
        (0, 60, 100, True, 60),
        (1810, 3591, 300, False, 180),
        (2400, 2760, 200, False, 0),
    ]


def test_times_are_clear_across_midnight_and_a_change_of_clocks():
    change = START + 24 * 86_400 + 3_600
    assert minutes(change - 600, change + 600, "Europe/Berlin") == "Sun 25 Oct, 02:50 CEST to 02:10 CET"
    assert span(change - 600, change + 600, "Europe/Berlin") == "25 Oct 2026, 02:50:00 CEST to 02:10:00 CET"
    assert minutes(START - 60, START + 60, "UTC") == "Wed 30 Sep, 23:59 to Thu 1 Oct, 00:01 UTC"


@pytest.mark.slow
async def test_among_thousands_of_rows_the_costliest_series_comes_first():
    answers = sample_traffic.few_services() | {"customer_report": report([*range(0, 10_000, 2), 14_400, 14_401])}
    by_cost, by_time = await pages(answers, DOWNTIME_PAGE, f"{DOWNTIME_PAGE}&order=time")
    assert not missing(
        by_cost, "Not counted because Sun 11 Oct, 02:00 to 02:02 CEST 2 min 1,200 120", "1 to 60 of 5,001"
    )
    assert 'data-incident="o-20261011-000000-120s-api:acme"' in by_cost
    assert "every customer" not in by_cost
    assert not missing(by_time, "Not counted because Thu 1 Oct, 02:00 to 02:01 CEST")


@pytest.mark.slow
async def test_excluding_from_a_whole_service_is_said_to_affect_everybody():
    listed = customer_list()
    listed["customers"][0]["lines"][0]["service"] = "api"
    whole = report([0], service="api", requests=[], failed_requests=[])
    answers = sample_traffic.few_services() | {"customers": listed, "customer_report": whole}
    (page,) = await pages(answers, "/customers/downtime?customer=acme&service=api")
    assert not missing(page, "affects every customer", "Time Length Downtime")


@pytest.mark.slow
async def test_a_report_that_was_sent_without_rows_leads_to_the_outages():
    answers = sample_traffic.few_services() | {"customer_report": {"time_zone": "UTC", "accounting": []}}
    (page,) = await pages(answers, DOWNTIME_PAGE)
    assert not missing(page, "has no rows for api/acme", "See its outages")

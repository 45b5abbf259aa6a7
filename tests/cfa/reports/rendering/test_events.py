"""The report tells each event once."""

import random
from dataclasses import replace
from itertools import combinations

import pytest

from cfa.reports.figures.events import events_of
from cfa.reports.generating.compute import compute_report
from cfa.reports.model.report import ReportedDowntime
from cfa.reports.rendering.columns import tables_of
from cfa.reports.rendering.sheets import csv_bytes, table_columns
from fivenines.config import parse
from tests.cfa.reports import silent_week
from tests.cfa.reports.as_read import render_mail_body
from tests.cfa.reports.grouped_week import ODD_TITLE, down, report_of
from tests.cfa.sample_report import at
from tests.cfa.uptime.quiet_weeks import DAY, HOUR, QuietLog


def row(service, began_at, ended_at, kind="outage", **fields):
    times = {"began_at": began_at, "ended_at": ended_at, "downtime_seconds": ended_at - began_at}
    return ReportedDowntime(service=service, kind=kind, planned_downtime_seconds=0, **times, **fields)


def what_happened(report):
    return render_mail_body(report, "")[0].partition("What happened\n")[2].partition("\n\n")[0]


@pytest.mark.parametrize(
    ("first", "second", "is_one"),
    [
        (row("a", 0, 900), row("b", 300, 400), True),
        (row("a", 0, 900), row("b", 301, 400), False),
        (row("a", 0, 60), row("b", 60, 120), False),
        (row("a", 0, 60, incident="1"), row("b", 900, 960, incident="1"), True),
        (row("a", 0, 60, incident="1"), row("b", 900, 960, incident="2"), False),
        (row("a", 0, 999, "recorded", summary="x"), row("b", 900, 960, "recorded", summary="x"), True),
        (row("a", 0, 999, "recorded", summary="x"), row("b", 900, 960, "recorded", summary="y"), False),
        (row("a", 0, 60, "recorded", summary="x"), row("b", 900, 960, "recorded", summary="x"), False),
    ],
)
def test_two_outages_are_one_event_by_incident_record_or_time(first, second, is_one):
    assert events_of([second, first]) == ([[first, second]] if is_one else [[first], [second]])


@pytest.mark.parametrize("seed", range(5))
def test_events_are_those_that_a_comparison_of_all_pairs_finds(seed):
    dice = random.Random(seed)
    rows = [
        row(str(number), start, start + dice.randint(1, 600), incident=dice.choice([None] * 9 + ["1", "2"]))
        for number, start in enumerate(dice.sample(range(9000), 40))
    ]
    event_of = {each: frozenset([each]) for each in rows}
    for first, second in combinations(sorted(rows, key=lambda each: each.began_at), 2):
        is_at_one_time = second.began_at - first.began_at <= 300 and second.began_at < first.ended_at
        if is_at_one_time or (first.incident and first.incident == second.incident):
            joined = event_of[first] | event_of[second]
            event_of |= dict.fromkeys(joined, joined)
    assert set(map(frozenset, events_of(rows))) == set(event_of.values())


@pytest.mark.slow
async def test_an_outage_of_four_services_is_one_event_and_keeps_its_rows():
    report = await report_of(*(down(name, at(1, 10, 12), 3300) for name in ("shop", "cart", "api", "wiki")))
    assert what_happened(report).splitlines()[:4] == [
        "- Tue 8 Dec 10:12 to 11:07: 4 services were down for 55 min.",
        "  In Storefront: shop, cart",
        f"  In {ODD_TITLE}: api",
        "  Other services: wiki",
    ]
    text, _ = render_mail_body(report, "")
    assert text.count("10:12") == 1
    assert "Downtime: 55 min for each of 4 services (10 min 4 s allowed)." in text
    assert [outage.downtime_seconds for outage in report.outages] == [3300] * 4


@pytest.mark.slow
@pytest.mark.parametrize("service", ["shop", "wiki"])
async def test_a_tenants_long_outage_is_not_merged_into_a_short_one_of_everybody(service):
    report = await report_of(down(service, at(1, 10), 1500))
    of_tenant = row("shop/elm", at(1, 10, 2), at(1, 16), "recorded", summary="recorded by ann: certificate")
    told = what_happened(replace(report, downtime=(*report.downtime, of_tenant)))
    first, second = (line for line in told.splitlines() if line.startswith("- "))
    assert first.startswith(f"- Tue 8 Dec 10:00 to 10:25: {service}")
    assert first.endswith("was down for 25 min.")
    assert second.startswith("- Tue 8 Dec 10:02 to 16:00: shop (in Storefront) had failures for 5 h 58 min")
    assert second.endswith("elm.")


@pytest.mark.slow
async def test_an_event_that_goes_on_names_the_services_that_still_fail():
    report = await report_of(down("shop", at(1, 10), 1500), down("wiki", at(1, 10), 1400))
    rows = tuple(replace(each, is_ongoing=each.service == "shop") for each in report.downtime)
    assert "  Still failing: only shop" in what_happened(replace(report, downtime=rows)).splitlines()


@pytest.mark.slow
async def test_tenants_of_one_event_are_not_all_given_the_longest_time():
    short = row("shop/acme", at(1, 10), at(1, 10, 10), "recorded", summary="recorded by ann: a")
    long = row("cart/elm", at(1, 10, 2), at(1, 15, 2), "recorded", summary="recorded by ann: b", failed_requests=9)
    told = what_happened(replace(await report_of(), downtime=(short, long)))
    assert "2 services had failures for 10 min to 5 h," in told
    assert "adds no downtime to the service as a whole" in told
    assert ": b. In all: 9 failed requests" in told


@pytest.mark.slow
async def test_an_incident_that_reopened_is_not_told_as_one_long_outage():
    report = await report_of(down("shop", at(1, 10), 300), down("shop", at(1, 10, 25), 300))
    rows = tuple(replace(each, incident="i-1") for each in report.downtime)
    assert "10:00 to 10:30, with breaks: shop" in what_happened(replace(report, downtime=rows))


@pytest.mark.slow
async def test_the_exports_have_the_groups_with_their_titles_as_text():
    report = await report_of(down("shop", at(1, 10), 1500), groups={"shop": "=1+1", "cart": "=1+1"})
    _, line = csv_bytes(table_columns(report, "groups")).decode().splitlines()
    assert line.startswith("'=1+1,shop cart,")
    assert "groups" in tables_of(report)
    assert "groups" not in tables_of(replace(report, groups=()))


@pytest.mark.slow
async def test_the_summary_has_the_three_largest_events_and_the_others_follow():
    report = await report_of(*(down("wiki", at(day, 9), 60 * minutes) for day, minutes in enumerate((9, 1, 7, 2, 8))))
    summary, _, below = render_mail_body(report, "")[0].partition("Other outages")
    for part, minutes in ((summary, "978"), (below, "12")):
        assert "".join(rest[0] for rest in part.split("was down for ")[1:]) == minutes
    assert "Also 2 other outages; see below." in summary


@pytest.mark.slow
@pytest.mark.parametrize(("tenants", "one_in", "is_event"), [(3, 1, True), (60, 1, True), (60, 10, False)])
async def test_a_single_tenants_outage_is_an_event_however_small_the_tenant(tenants, one_in, is_event):
    week = silent_week.WEEK
    start = week.start + DAY + 14 * HOUR
    requests = []
    for second in range(start - HOUR, start + 2 * HOUR):
        has_failed = second % (tenants * one_in) == 0 and start <= second < start + HOUR
        requests.append((second, f"t{second % tenants}", not has_failed))
    log = QuietLog(requests, now=week.end + HOUR)
    config = parse("services: {api: {clients: {log: /var/log/access.log, part: tenant}}}", "fivenines.yaml").cfa
    told = what_happened(await compute_report(config, week, log.ledger, [], log.now, record=log.record))
    assert told.count("which hit customer t0.") == told.count("- Tue") == is_event

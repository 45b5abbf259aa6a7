"""Trends and the report's outages: counts against a plain recount, and incidents from the real evaluator."""

import datetime as dt
from collections import Counter
from dataclasses import replace
from zoneinfo import ZoneInfo

import numpy as np
import pytest

from cfa.reports.figures.budget_forecast import forecast_budget
from cfa.reports.figures.trend_counts import TrendCounts
from cfa.reports.figures.trend_outages import OutageTrends
from cfa.reports.figures.trends import build_trends
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import Period
from cfa.reports.rendering import trend_wording
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.record import RecordedOutage, WatchedTime
from cfa.uptime.terms import ServiceTerms
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.exclusion import IncidentExclusion
from fivenines_core.wire.totals import sum_rows
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.world import START
from tests.collector.samples import make_series

DAY, ZONE = 86_400, "Europe/Berlin"
LAST_WEEK = Period.parse("2026-W46", ZONE)


def row(service, start, good, bad):
    series = make_series(operation=OperationClass.CHECK, resource=service, check=service)
    return IntervalRow(series=series, start=start, version=1, counts={Outcome.SUCCESS: good, Outcome.TIMEOUT: bad})


def trends_of(failures, requests=lambda _: 100):
    """The trends of a service with one interval an hour for eight weeks, in which the clocks go back."""
    counts = TrendCounts(LAST_WEEK.end, 12, ZONE)
    starts = range(LAST_WEEK.weeks(8)[0].start, LAST_WEEK.end, 3600)
    rows = [row("shop", start, requests(LAST_WEEK.local(start)), failures(LAST_WEEK.local(start))) for start in starts]
    for chunk in (rows[:500], rows[500:]):
        counts.add(sum_rows("tables", chunk))
    return build_trends(counts, None, Inventory(), lambda *_: 0.999), rows


def test_weeks_and_hours_follow_the_local_clock() -> None:
    outage = dt.datetime(2026, 10, 6, 14, tzinfo=ZoneInfo(ZONE))
    trends, rows = trends_of(lambda at: 90 if at == outage else 2 * (at.weekday() == 6 and at.hour == 3))
    (shop,) = trends.services
    good = Counter(f"{LAST_WEEK.local(one.start):%G-W%V}" for one in rows)
    assert {week.week: week.good for week in shop.weeks} == {name: 100 * hours for name, hours in good.items()}
    assert good["2026-W43"] == 169
    assert [(one.weekday, one.hour, one.bad, one.weeks, one.recurring) for one in shop.hours] == [
        ("Tue", 14, 90, 1, False),
        ("Sun", 3, 16, 8, True),
    ]
    assert "Sun 03:00–04:00" in trend_wording.recurring_hours(shop)
    assert (shop.blips, shop.response, shop.weeks[0].pages) == (None, None, None), "unknown is not zero"


def test_a_nightly_failure_is_a_pattern_and_a_constant_one_is_not() -> None:
    (nightly,), (constant,) = (trends_of(rule)[0].services for rule in (lambda at: int(at.hour == 4), lambda _: 1))
    assert "every day 04:00–05:00" in trend_wording.recurring_hours(nightly)
    assert trend_wording.recurring_hours(constant) == ""


def office_requests(at):
    return 1000 if at.weekday() < 5 and 9 <= at.hour < 17 else 10


@pytest.mark.slow
@pytest.mark.parametrize("requests", [lambda _: 200, office_requests], ids=["even", "office"])
def test_random_failures_and_one_outage_are_no_pattern(requests) -> None:
    outage = dt.datetime(2026, 10, 8, 14, tzinfo=ZoneInfo(ZONE))
    random = np.random.default_rng(1)
    for _ in range(5):
        trends, _ = trends_of(lambda at: 900 if at == outage else random.binomial(requests(at), 0.0007), requests)
        assert trend_wording.recurring_hours(trends.services[0]) == ""


def test_a_weekly_failure_is_found_among_random_ones() -> None:
    random = np.random.default_rng(1)

    def failures(at):
        return 5 if (at.weekday(), at.hour) == (6, 3) else random.binomial(office_requests(at), 0.0007)

    (shop,) = trends_of(failures, office_requests)[0].services
    assert [(one.weekday, one.hour) for one in shop.hours if one.recurring] == [("Sun", 3)]


def forecast(bad, probes_per_second=1.0, days=30):
    """At 99.9 % and a probe a second, the budget is 2,592 failures."""
    failures = np.array([0] * (30 - len(bad)) + bad)
    return forecast_budget(
        np.array([np.where(np.arange(30) >= 30 - days, DAY - failures, 0), failures]), 0.999, probes_per_second, 0.0
    )


@pytest.mark.parametrize("probes_per_second", [1.0, 0.0])
def test_the_budget_runs_out_at_the_recent_rate(probes_per_second) -> None:
    outlook = forecast([200] * 7, probes_per_second)
    assert (outlook.state, outlook.left) == ("runs_out", pytest.approx(1 - 1400 / 2592))
    assert outlook.runs_out_at == pytest.approx((2592 - 1400) / 200 * DAY)


def test_old_failures_leave_the_budget_window() -> None:
    assert forecast([2000] + [0] * 22 + [70] * 7).state == "lasts"
    spent = forecast([3000] + [0] * 9)
    assert (spent.state, spent.recovers_at) == ("spent", 21 * DAY)


def test_a_few_hours_give_no_forecast() -> None:
    assert (forecast([50], days=1).state, forecast([], days=0).left) == ("unknown", None)


def timed_trends(until, now, outages, **recorded):
    """The shop and a removed service, watched for 40 days. Half of their probes failed, at one location."""
    counts, watched = TrendCounts(until, 2, ZONE), [(now - 40 * DAY, now)]
    counts.add(sum_rows("tables", [row(name, until - 300, 50, 50) for name in ("gone", "shop")]))
    record = UptimeRecord(watched=WatchedTime(watched, {"gone": watched, "shop": watched}), **recorded).with_outages(
        RecordedOutage(
            id=str(at),
            incident=str(at),
            service=name,
            started_at=at,
            stretches=(Stretch(at, at + down),),
            is_blip=down < 20,
        )
        for name, at, down in outages
    )
    inventory = Story({"shop": {}}).config.cfa.inventory
    return build_trends(counts, [], inventory, lambda *_: 0.999, calculator=UptimeCalculator(inventory, record, now))


def test_an_excluded_incident_costs_no_downtime_or_budget() -> None:
    start, end = LAST_WEEK.start, LAST_WEEK.end
    outages = [("shop", start, 1390), ("shop", start + DAY, 10)]
    excluded = [IncidentExclusion(incident=str(at), service=None, at=end, by="ada", reason="x") for _, at, _ in outages]
    assert timed_trends(end, end + 60, outages, excluded=excluded) == timed_trends(end, end + 60, [])


@pytest.mark.parametrize(("seconds_after_the_week", "has_missed"), [(30, False), (-30, True)])
def test_a_new_objective_changes_no_finished_week(seconds_after_the_week, has_missed) -> None:
    end = LAST_WEEK.end
    terms = [ServiceTerms(0, "shop", 0.99), ServiceTerms(end + seconds_after_the_week, "shop", 0.999)]
    shop, _ = timed_trends(end, end + 60, [("shop", LAST_WEEK.start, 1390)], terms=terms).services
    assert shop.weeks[-1].has_missed(shop.objective) == has_missed


def test_people_see_downtime_and_json_keeps_the_probe_counts() -> None:
    start, end = LAST_WEEK.start, LAST_WEEK.end
    outages = [("shop", start, 1390), ("shop", start + DAY, 10), ("shop", end, 50), ("gone", start, DAY)]
    trends = timed_trends(end, end + 60, outages)
    shop, gone = trends.services
    assert (gone.removed, list(trend_wording.warnings(gone, trends))) == (True, [])
    assert (shop.ratio, shop.weeks[-1].uptime_verdict) == (0.5, "missed")
    assert trend_wording.headline(shop) == "99.7685 % uptime, down 23 min 20 s"
    assert shop.downtime_budget.runs_out_at - end == pytest.approx((2592 - 1400) / 200 * DAY)
    assert trend_wording.forecast(shop, trends).startswith("19 min 52 s left of the 43 min 12 s allowed")
    assert (shop.downtime_blips.count, shop.downtime_blips.budget_burned) == (1, pytest.approx(10 / 2592))


@pytest.mark.parametrize("ahead", [0, 300], ids=["report", "command"])
def test_the_current_week_runs_up_to_now_and_has_its_whole_allowance(ahead) -> None:
    at = LAST_WEEK.start + 3600
    week = timed_trends(at + ahead, at + 90, [("shop", at, 90)]).services[0].weeks[-1]
    assert (week.downtime_seconds, week.downtime_allowed_seconds, week.has_missed(0.999)) == (90, 604.8, False)


def incidents_of(story):
    """The latest state of each incident, as the engine stores it."""
    return [ReportedIncident.of(one, story.config.cfa.inventory) for one in story.evaluator.incidents()]


def test_a_wait_that_has_yet_to_rise_is_not_called_the_present_one() -> None:
    story = Story({"shop": {}})
    story.run(5)
    story.run(8, down("shop"))
    story.run(34, step=2)
    outages = OutageTrends(incidents_of(story), START, START + story.second)
    trends, _ = trends_of(lambda _: 0)
    shop = replace(trends.services[0], page_after=outages.advise(story.config.cfa.inventory.services["shop"]))
    assert "Ten minutes after a short outage, page_after rises to 30 s" in trend_wording.page_after(shop)


def month(page_after):
    """Outages of 8 s, 25 s, twice 20 s within 80 s, and 200 s, of which the last is acknowledged."""
    story, incidents = Story({"shop": {"page_after": page_after}}), {}
    for lengths in ([8], [25], [20, 20], [200]):
        for seconds in lengths:
            story.run(5)
            story.run(seconds, down("shop"))
            if seconds == 200:
                story.act("acknowledge", story.sent[-1].incident.id)
            story.run(34, step=2)
        story.run(2600, step=4)
        incidents |= {one.id: one for one in incidents_of(story)}
    return story, OutageTrends(incidents.values(), START, START + story.second)


@pytest.mark.slow
def test_the_suggested_page_after_really_spares_the_useless_pages() -> None:
    story, outages = month("10s")
    advice = outages.advise(story.config.cfa.inventory.services["shop"])
    assert story.kinds().count("trigger") == advice.pages == 3
    assert (advice.useless_pages, advice.suggested_seconds, advice.delay_seconds) == (2, 90, 80)
    blips, times = outages.blip_cost("shop"), outages.response_times("shop")
    assert (blips.count, round(blips.seconds)) == (1, 8)
    assert blips.budget_burned == pytest.approx(8 / story.config.cfa.inventory.services["shop"].budget_failures)
    assert (times.acknowledge.count, times.acknowledge.max_seconds) == (1, pytest.approx(190, abs=2))
    assert (round(times.recover.median_seconds), round(times.recover.max_seconds)) == (25, 200)
    again, _ = month("90s")
    (paged_at,) = (second for kind, second in again.messages() if kind == "trigger")
    assert paged_at - max(second for kind, second in story.messages() if kind == "trigger") == 80
    assert outages.advise(again.config.cfa.inventory.services["shop"]).suggested_seconds is None


def test_a_page_that_was_muted_or_resolved_by_hand_is_not_useless() -> None:
    story = Story({"muted": {"page_after": "3s"}, "closed": {"page_after": "3s"}})
    story.maintain("muted", 600)
    story.run(20, down("muted", "closed"))
    story.act("resolve", story.sent[-1].incident.id)
    story.run(30)
    outages = OutageTrends(incidents_of(story), START, START + 60)
    advice = {name: outages.advise(one) for name, one in story.config.cfa.inventory.services.items()}
    assert {name: (one.pages, one.useless_pages) for name, one in advice.items()} == {"muted": (0, 0), "closed": (1, 0)}


TITLE = "=1+1 <b>Läden</b>"


@pytest.fixture(scope="module")
def grouped():
    """The database is down for 200 s, and the shop with it for the first 30 s."""
    story = Story({"db": {"page_after": "3s"}, "shop": {"page_after": "3s", "title": TITLE}}, time_zone=ZONE)
    story.run(5)
    story.run(30, down("db", "shop"))
    story.run(170, down("db"))
    story.run(30)
    return story


@pytest.mark.slow
def test_a_short_outage_in_a_page_that_was_needed_is_not_useless(grouped) -> None:
    outages = OutageTrends(incidents_of(grouped), START, START + 300)
    advice = outages.advise(grouped.config.cfa.inventory.services["shop"])
    assert (advice.pages, advice.useless_pages, outages.response_times(None).pages) == (1, 0, 1)

"""The manual's rules for downtime, from requests through the ledger's slots to each subject's figure and rows."""

import pytest
from msgspec.structs import replace

from cfa.uptime.excuses import ExclusionNote, Excuse
from cfa.uptime.record import WatchedTime
from cfa.uptime.requests.rules import intervals_of
from fivenines_core.wire.exclusion import IncidentExclusion
from tests.cfa.uptime.logged import ALL_DAY, DAY, downtime, failed, failing_time, good, steady, timelines
from tests.cfa.uptime.uptime_support import START, blip, outage, row

HOUR = 3_600
DEAD = failed("elm", range(0, 10 * HOUR + 1, 1_200))
WITH_BALANCER = {"part_labels": {"servers": "tenant", "clients": ""}}


def work(start, end, **scope):
    return [Excuse(START + start, START + end, scope)]


def listed(timeline):
    rows = timeline.outage_rows(*ALL_DAY[0])
    return [(each.kind, each.began_at - START, each.ended_at - START, each.incident) for each in rows]


@pytest.mark.parametrize(
    ("lines", "seconds"),
    [
        pytest.param(steady("elm", range(300), [5, 100, 200]), 3, id="background errors"),
        pytest.param(failed("elm", [5]), 10, id="a lone failure"),
        pytest.param(good("elm", range(0, 300, 20)) + failed("elm", [110] * 60), 15, id="a burst"),
        pytest.param(failed("elm", [0, 100]) + good("elm", [120]), 60 + 20, id="until the next request"),
        pytest.param(failed("elm", [0, 280]), 60 + 20, id="not beyond the interval"),
        pytest.param(steady("elm", range(300), range(103, 147)) + failed("elm", [120] * 500), 44, id="retries"),
        pytest.param(DEAD, 10 * HOUR + 10, id="a lasting run"),
        pytest.param(DEAD[:4], 40, id="only four failures"),
        pytest.param(DEAD[:8] + good("elm", [4_000]), 80, id="a success between"),
        pytest.param(failed("elm", range(0, 5 * HOUR, HOUR)), 4 * HOUR + 10, id="an hour apart"),
        pytest.param(failed("elm", [0, 600, 1_200, 1_800, 1_810 + HOUR]), 50, id="over an hour apart"),
        pytest.param(failed("elm", range(0, 9 * HOUR, 2 * HOUR)), 8 * HOUR + 10, id="in five different hours"),
        pytest.param(failed("elm", [0, 600, *range(2 * HOUR, 7 * HOUR, 2 * HOUR)]), 50, id="in only four hours"),
    ],
)
async def test_a_tenant_and_a_service_follow_the_same_rules(lines, seconds):
    assert await downtime([*lines, *good("elm", [11 * HOUR])]) == {"shop": seconds, "elm": seconds}


@pytest.mark.parametrize("edge", [1_500, 5 * HOUR + 300, 10 * HOUR - 300])
async def test_a_run_costs_the_same_wherever_a_period_ends(edge):
    assert await downtime(DEAD, period=(0, edge)) == {"shop": edge, "elm": edge}
    assert set((await downtime(DEAD, period=(edge, DAY))).values()) == {10 * HOUR + 10 - edge}


async def test_a_runs_silences_are_an_estimate_in_one_row():
    elm = (await timelines(DEAD))["elm"]
    assert elm.uptime(*ALL_DAY[0], 0.999).estimated_downtime_seconds == 30 * (1_200 - 60)
    assert listed(elm) == [("estimated", 0, 10 * HOUR + 10, None)]


async def test_a_silent_log_ends_no_run_but_unreadable_time_does():
    scraped = WatchedTime(traffic={"shop": [(START + line.second, START + line.second + 10) for line in DEAD[:6]]})
    logged = replace(scraped, logged_until={"shop": START + DAY})
    unreadable = replace(logged, unreadable={"shop": [(START + 3_000, START + 3_010)]})
    assert [(await downtime(DEAD[:6], watched=each))["elm"] for each in (scraped, logged, unreadable)] == [
        60,
        6_010,
        60,
    ]


@pytest.mark.parametrize(("successes", "verdict"), [([], "missed"), ([DAY - 1], "met")])
async def test_a_subject_that_never_worked_has_missed(successes, verdict):
    for timeline in (
        await timelines(failed("elm", [0, 600, 5 * HOUR, 10 * HOUR, 15 * HOUR]) + good("elm", successes))
    ).values():
        figures = timeline.uptime(*ALL_DAY[0], 0.99)
        assert (figures.uptime_verdict, figures.has_only_failures, figures.failed_requests) == (
            verdict,
            not successes,
            5,
        )


def total_outage(worked_at, until=3 * HOUR):
    lines = good("idle", [DAY - 1])
    for tenant, second in zip("abc", worked_at, strict=True):
        lines += good(tenant, [second]) + failed(tenant, range(2 * HOUR + 100, until, 600))
    return lines


@pytest.mark.parametrize(("worked_at", "seconds"), [(HOUR, 3_010), (2 * HOUR + 90, 3_010), (HOUR - 1, 0)])
async def test_a_total_outage_needs_three_tenants_that_had_worked(worked_at, seconds):
    assert (await downtime(total_outage([HOUR, HOUR, worked_at])))["idle"] == seconds


@pytest.mark.slow
async def test_a_total_outage_that_began_long_before_the_period_counts():
    assert (await downtime(total_outage([HOUR] * 3, until=21 * HOUR), period=(20 * HOUR, DAY)))["idle"] == 3_110


async def test_excluding_a_tenant_changes_nothing_for_the_others():
    seconds = await downtime(total_outage([HOUR] * 3), windows=work(0, DAY, table="shop/a"))
    assert (seconds["a"], seconds["b"], seconds["idle"]) == (0, 3_010, 3_010)


async def test_what_a_balancer_loses_counts_for_an_idle_tenant():
    lines = steady("requests", range(600), range(200, 260), source="clients") + good("idle", [DAY - 1])
    lines += good("acme", [*range(200), *range(260, 600)])
    assert await downtime(lines, settings=WITH_BALANCER) == {"shop": 60, "acme": 60, "idle": 60}


async def test_a_tenants_failures_that_a_balancer_dates_later_count_once_and_can_be_excluded():
    lines = steady("requests", range(600), range(130, 190), source="clients") + good("idle", [DAY - 1])
    lines += steady("acme", range(600), range(100, 160))
    assert await downtime(lines, settings=WITH_BALANCER) == {"shop": 60, "acme": 60, "idle": 0}
    assert set((await downtime(lines, settings=WITH_BALANCER, windows=work(100, 160, table="shop/acme"))).values()) == {
        0
    }


@pytest.mark.parametrize("lag", [-10, 10])
async def test_a_balancers_outage_is_not_dated_back_into_a_tenants_fault(lag):
    lines = steady("requests", range(600), [*range(100 + lag, 200 + lag), *range(300, 360)], source="clients")
    lines += steady("acme", [*range(300), *range(360, 600)], range(100, 200)) + good("idle", [DAY - 1])
    idle = (await timelines(lines, settings=WITH_BALANCER))["idle"]
    assert idle.uptime(START + 300, START + 360, 0.999).downtime_seconds == 60
    assert idle.uptime(*ALL_DAY[0], 0.999).downtime_seconds == 60


async def test_failed_probes_and_failed_requests_measure_the_same_loss():
    lines = steady("acme", range(300), range(0, 300, 10))
    assert (await downtime(lines, outages=[blip(at, at + 1) for at in range(5, 300, 10)]))["shop"] == 30


async def test_own_probes_that_succeed_do_not_hide_an_outage():
    lines = good("cart", range(300)) + steady("cart", range(0, 300, 5), range(100, 200))
    seconds = await downtime(lines, rows=[row(0, 300, 0)], settings={"probed_parts": {"shop": "cart"}})
    assert seconds == {"shop": 100, "cart": 100}


async def test_planned_work_covers_the_slots_that_it_touches_and_ends_a_run():
    assert (await downtime(steady("elm", range(300), range(100, 200)), windows=work(95, 151)))["elm"] == 40
    assert (await downtime(DEAD[:8], windows=work(4_000, 4_010)))["elm"] == 80


async def test_work_on_a_zone_leaves_the_other_zones_failures():
    lines = steady("acme", range(300), range(100, 160)) + steady("acme", range(300), range(200, 240), zone="az2")
    assert await downtime(lines, windows=work(0, 170, zone="az1")) == {"shop": 20, "acme": 20}


async def test_a_lone_client_is_excused_only_its_own_failures():
    lines = failed("acme", range(0, 300, 20), source="clients")
    lines += steady("acme", range(285), [7, 99, 200], source="clients", zone="az2")
    lone = failing_time(0, 300, source="clients", lone_client="host-az1")
    assert await downtime(lines, times=[lone]) == {"shop": 3, "acme": 3}


async def test_an_excluded_incident_is_its_times_and_its_tenants():
    lines = steady("acme", range(600), [*range(100, 200), *range(500, 520)]) + steady(
        "elm", range(600), range(150, 160)
    )
    options = {"times": [failing_time(100, 200, "acme")]}
    options["excluded"] = [IncidentExclusion(incident="i-1", service=None, at=START + 600, by="ops", reason="a test")]
    assert await downtime(lines, **options) == {"shop": 15, "acme": 20, "elm": 10}
    (exclusion,) = (await timelines(lines, **options))["acme"].exclusions(*ALL_DAY[0])
    assert (exclusion.began_at, exclusion.ended_at, exclusion.downtime_seconds) == (START + 100, START + 200, 100)


async def test_an_outage_is_one_row_to_the_second_and_names_its_incident_only_for_those_it_hit():
    lines = steady("acme", range(900), [60, *range(203, 647)]) + steady("elm", range(900), [400])
    assert listed((await timelines(lines))["acme"]) == [("outage", 203, 647, None)]
    paged = await timelines(lines, times=[failing_time(300, 650, share=0.5)])
    assert (listed(paged["acme"]), listed(paged["elm"])) == ([("outage", 203, 647, "i-1")], [])


async def test_an_exclusion_that_ends_a_run_is_listed_with_all_the_time_that_it_takes():
    excuse = Excuse(START + 11_900, START + 12_100, {}, note=ExclusionNote(by="ops", reason="a test"))
    elm = (await timelines(DEAD, windows=[excuse]))["elm"]
    (exclusion,) = elm.exclusions(*ALL_DAY[0])
    assert exclusion.ended_at - exclusion.began_at == exclusion.downtime_seconds == 2_390
    assert [each.summary for each in elm.rows(*ALL_DAY[0])] == ["100 % of requests failed"]


async def test_a_row_states_no_share_if_the_counts_of_its_healthy_minutes_are_not_at_hand():
    lines = steady("elm", range(0, 900, 10), [*range(200, 300), *range(600, 700)])
    for timeline in (await timelines(lines)).values():
        (only,) = timeline.rows(*ALL_DAY[0])
        assert (only.summary, only.failed_requests) == ("some requests failed", 20)


async def test_a_lone_failure_minutes_before_an_outage_is_no_part_of_its_row():
    lines = steady("elm", range(0, 1_500, 10), [100, *range(500, 1_100)])
    assert listed((await timelines(lines))["elm"]) == [("outage", 500, 1_100, None)]


async def test_a_short_outage_of_checks_does_not_lower_a_long_one_of_requests():
    lines = steady("acme", range(300), range(199))
    assert await downtime(lines, outages=[outage("checks", 100, 110)]) == {"shop": 199, "acme": 199}


@pytest.mark.parametrize(
    ("spans", "starts"),
    [
        ([], []),
        ([(0, 300), (600.5, 900.5)], [0, 600, 900]),
        ([(900, 901), (10, 20), (30, 310)], [0, 300, 900]),
        ([(-1, 1), (600, 600)], [-300, 0]),
    ],
)
def test_the_intervals_that_some_times_touch_come_once_and_in_order(spans, starts):
    assert intervals_of(spans).tolist() == starts


async def test_an_outage_that_begins_just_before_an_interval_states_its_own_share():
    lines = steady("acme", range(900), [298, 299, *range(300, 390)]) + good("birch", range(900))
    (outage_row,) = [each for each in (await timelines(lines))["shop"].rows(START, START + 900) if each.summary]
    assert outage_row.summary == "50 % of requests failed"

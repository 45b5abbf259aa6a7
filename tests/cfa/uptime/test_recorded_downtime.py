"""Downtime that an operator records counts like an outage of the checks, whichever sources count."""

import random

import pytest

from cfa.uptime.excuses import ExclusionNote, Excuse
from cfa.uptime.record import WatchedTime
from fivenines_core.wire.exclusion import IncidentExclusion
from tests.cfa.uptime.logged import ALL_DAY, downtime, failing_time, steady, timelines
from tests.cfa.uptime.quiet_weeks import DAY, MONDAY, WEEK, QuietLog, random_requests, recorded
from tests.cfa.uptime.uptime_support import START, outage, row

LINES = steady("acme", range(0, 600, 10)) + steady("elm", [5])


def for_(name, start, end):
    return [recorded(name, START + start, START + end)]


@pytest.mark.parametrize("sources", [("checks",), ("servers",), ("checks", "servers")])
async def test_it_counts_for_the_service_and_every_tenant_whatever_the_sources(sources):
    figures = await downtime(LINES, recorded_times=for_("shop", 1_000, 1_100), settings={"uptime_from": sources})
    assert figures == {"shop": 100, "acme": 100, "elm": 100}


async def test_that_of_one_tenant_counts_for_it_alone_even_without_a_request():
    times = [*for_("shop/elm", 1_000, 1_100), *for_("shop/fir", 1_000, 1_200)]
    assert await downtime(LINES, recorded_times=times) == {"shop": 0, "acme": 0, "elm": 100, "fir": 200}


async def test_it_is_watched_and_no_estimate_and_has_a_row():
    early = [(START, START + 600)]
    by_name = await timelines(
        LINES, watched=WatchedTime(traffic={"shop": early}), recorded_times=for_("shop", 900, 1_000)
    )
    for timeline in by_name.values():
        figures = timeline.uptime(*ALL_DAY[0], 0.999)
        assert (figures.watched_seconds, figures.downtime_seconds, figures.uptime_estimated) == (700, 100, False)
        (only,) = timeline.rows(*ALL_DAY[0])
        assert (only.kind, only.summary, only.seen_by) == ("recorded", "recorded by ada: nginx was dead", ())


async def test_no_moment_counts_twice():
    lines = steady("acme", range(900), range(100, 200))
    times = [*for_("shop", 0, 300), *for_("shop", 250, 400), *for_("shop/acme", 350, 450)]
    figures = await downtime(lines, outages=[outage("checks", 50, 150)], recorded_times=times)
    assert figures == {"shop": 400, "acme": 450}


async def test_it_replaces_the_estimate_from_probes_in_its_time():
    options = {"watched": WatchedTime(), "rows": [row(1, 0, 300)]}
    assert await downtime([], **options) == {"shop": 300}
    assert await downtime([], recorded_times=for_("shop", 450, 900), **options) == {"shop": 600}


async def test_planned_work_and_exclusions_apply():
    work = Excuse(START + 1_000, START + 1_010, {})
    of_elm = Excuse(START + 1_050, START + 1_070, {"table": "shop/elm"}, note=ExclusionNote(by="ops", reason="a test"))
    figures = await downtime(LINES, recorded_times=for_("shop", 1_000, 1_100), windows=[work, of_elm])
    assert figures == {"shop": 90, "acme": 90, "elm": 70}


async def test_an_excluded_incident_covers_it_only_for_as_long_as_that_lasted():
    excluded = [IncidentExclusion(incident="i-1", service=None, at=START + 5_000, by="ops", reason="a test")]
    options = {"times": [failing_time(1_000, 1_030)], "excluded": excluded}
    assert (await downtime(LINES, recorded_times=for_("shop", 1_000, 1_100), **options))["acme"] == 70


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
async def test_recording_never_lowers_a_downtime_and_an_idle_time_changes_none(seed):
    dice = random.Random(seed)
    log = QuietLog(random_requests(seed, days=14))
    period = (MONDAY, MONDAY + 2 * WEEK)
    figures = await log.downtime(*period)
    assert await log.downtime(*period, recorded_times=[recorded("api", *period, "idle")]) == figures
    times = []
    for _ in range(4):
        start = dice.randrange(*period)
        times.append(recorded(dice.choice(["api", "api", *log.names]), start, start + dice.choice([7, 5_100, 2 * DAY])))
        before, figures = figures, await log.downtime(*period, recorded_times=times)
        assert all(figures[name] >= seconds - 0.002 for name, seconds in before.items())

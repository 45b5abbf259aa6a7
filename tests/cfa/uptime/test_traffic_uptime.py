"""One figure from checks, servers and clients: counts without slots, and outages that older releases recorded."""

import pytest
from msgspec.structs import replace

from cfa.uptime.excuses import Excuse
from cfa.uptime.record import WatchedTime
from fivenines_core.wire.categories import Level, Outcome
from fivenines_core.wire.exclusion import LedgerExclusion
from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.traffic.story import TrafficStory
from tests.cfa.uptime.uptime_support import (
    END,
    START,
    WATCHED,
    clients,
    outage,
    row,
    servers,
    timeline_of,
)


async def downtime(*evidence, **options):
    timeline = await timeline_of(*evidence, **options)
    seconds = timeline.uptime(START, END, 0.999).downtime_seconds
    assert sum(each.downtime_seconds for each in timeline.rows(START, END)) == pytest.approx(seconds, abs=0.001)
    assert sum(each.seconds for each in timeline.stretches(START, END)) == pytest.approx(seconds, abs=0.001)
    return seconds


async def test_an_outage_that_all_sources_see_is_one_row_by_the_worst_source():
    outages = [outage("clients", 90, 170, 0.5), outage("checks", 100, 160), outage("servers", 100, 160, 0.2)]
    timeline = await timeline_of([servers(0, 900, 100), clients(0, 500, 500)], outages)
    (only,) = timeline.rows(START, END)
    assert (only.downtime_seconds, only.seen_by, only.summary) == (60, ("checks", "servers", "clients"), "100% failed")


async def test_returns_and_other_incidents_keep_their_own_rows():
    returns = [outage(source, at, at + 40) for at in (100, 160) for source in ("checks", "servers")]
    timeline = await timeline_of([], [outage("checks", 0, 1000, 0.01, incident="i-0"), *returns])
    assert [(each.incident, each.downtime_seconds) for each in timeline.rows(START, END)] == [
        ("i-0", 9.2),
        ("i-1", 40),
        ("i-1", 40),
    ]


@pytest.mark.parametrize(
    ("sources", "seconds"), [(("checks",), 20), (("servers",), 43), (("clients",), 6), (("checks", "clients"), 26)]
)
async def test_only_the_chosen_sources_count(sources, seconds):
    outages = [outage("checks", 0, 20), outage("servers", 100, 140)]
    assert await downtime([servers(5, 99, 1), clients(5, 98, 2)], outages, uptime_from=sources) == seconds


async def test_each_interval_costs_the_failed_share_of_its_worse_source():
    assert await downtime([servers(0, 90, 10), clients(0, 1_000_000, 0), servers(1, 99, 1), clients(1, 80, 20)]) == 90


async def test_one_failure_at_night_costs_ten_seconds():
    assert await downtime([servers(0, 0, 1)]) == 10


@pytest.mark.parametrize(("tiny", "seconds"), [((10, 12), 150), ((0, 6000, 0.002), 161.4)])
async def test_a_tiny_outage_does_not_hide_a_large_loss(tiny, seconds):
    assert await downtime([servers(0, 500, 500)], [outage("checks", *tiny)]) == seconds


async def test_our_own_probes_neither_dilute_nor_add_failures():
    probes = [row(0, 298, 2), row(0, 2, 0, level=Level.CONFIRM)]
    counted = [servers(0, 170, 31, "shop/checkout", zone=zone) for zone in ("az1", "az2")]
    assert await downtime(probes + counted, probed_parts={"shop": "checkout"}) == 180


async def test_probes_that_the_servers_did_not_count_take_nothing_off():
    probed = {"shop": "checkout"}
    assert await downtime([row(0, 290, 10), servers(0, 90, 10, "shop/cart")], probed_parts=probed) == 30
    unanswered = replace(row(0, 0, 0), counts={Outcome.TIMEOUT: 10})
    assert await downtime([unanswered, servers(0, 90, 10, "shop/checkout")], probed_parts=probed) == 30


async def test_time_that_was_not_scraped_is_unwatched_but_an_older_past_has_figures():
    watched = WatchedTime(traffic={"shop": [(START + 700, START + 760)]})
    timeline = await timeline_of([servers(0, 90, 10), servers(2, 50, 50)], watched=watched)
    figures = timeline.uptime(START, END, 0.999)
    assert (figures.watched_seconds, figures.downtime_seconds, figures.uptime_estimated) == (360, 60, True)


async def test_a_count_that_does_not_say_what_time_it_covers_stands_for_its_interval():
    assert await downtime([servers(0, 95, 5)], watched=WatchedTime(traffic={"shop": [(START, START + 1)]})) == 15


async def test_an_estimated_outage_is_charged_once():
    rows = [row(0, 240, 60), servers(0, 240, 60)]
    assert await downtime(rows, watched=WatchedTime()) == 60
    assert await downtime(rows, [outage("servers", 100, 150)], watched=WatchedTime()) == 60


async def test_healthy_traffic_does_not_prolong_an_outage_while_no_canary_runs():
    watched = replace(WATCHED, running=[(START, START + 100), (START + 500, END)])
    assert await downtime([], [outage("checks", 80, 520)], watched=watched) == 40


async def test_a_window_takes_its_time_off_an_outage_and_scattered_failures_in_proportion():
    rows = [servers(0, 200, 100)]
    windows = [Excuse(START + 30, START + 60, {"service": "shop"})]
    assert await downtime([servers(0, 290, 10)], windows=windows) == 9
    assert await downtime(rows, windows=windows) == 70
    assert await downtime(rows, [outage("servers", 0, 100)], windows=windows) == 70


async def test_an_exclusion_of_one_part_leaves_the_other_parts_and_the_other_times():
    rows = [replace(servers(0, 0, 100), excluded=True), servers(0, 190, 10, "shop/elm")]
    exclusions = [LedgerExclusion(1, START + 30, START + 60, {"table": "shop/acme"}, in_force=True)]
    recorded = outage("servers", 0, 100, scope={"table": "shop/acme"})
    assert await downtime(rows, exclusions=exclusions) == 70 + 10
    assert await downtime(rows[:1], [recorded], exclusions=exclusions) == 70
    assert await downtime(rows) == 10  # history files have only the flag


async def test_probes_that_were_refused_erase_no_real_failures():
    watched = replace(WATCHED, refused_probes={"shop": {"checkout": [(START, START + 300)]}})
    rows = [row(0, 0, 30), servers(0, 80 + 30, 20, "shop/checkout")]
    assert await downtime(rows, watched=watched, probed_parts={"shop": "checkout"}) == 60


@pytest.mark.parametrize(("status", "is_refused"), [(401, True), (302, True), (503, False)])
def test_the_engine_notes_when_probes_are_refused(status, is_refused):
    story = TrafficStory()
    story.failure_of = lambda _: {"status": status}
    story.play(3, checks=down("api"))
    assert ("api" in story.evaluator.recorder.watched.refused_probes) == is_refused

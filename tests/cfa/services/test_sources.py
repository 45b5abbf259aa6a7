"""The uptime by checks, servers and clients alone, and the sources that cannot be read."""

import pytest

from cfa.reports.figures.sources import source_histories
from cfa.services.reading import read_shares
from cfa.services.source_views import source_figures
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.sources import sources_of
from fivenines_core.wire.categories import Source
from fivenines_core.wire.series import PUSHED_DOUBT_SECONDS, PUSHED_ROLE, FeedEntry, ScrapeState
from fivenines_core.wire.totals import sum_rows
from tests.cfa import world
from tests.cfa.detectors.traffic.story import ALL_THREE, TrafficStory, failing
from tests.cfa.migrations.old_outages import with_migrated
from tests.cfa.services.board_support import board_of
from tests.cfa.status_story import CountedStory
from tests.cfa.uptime.uptime_support import END, START, WATCHED, clients, inventory_of, outage, servers

BOTH = {"servers": "tenant", "clients": "tenant"}
HEALTHY = [counts(interval, 1000, 0) for interval in range(24) for counts in (servers, clients)]


async def calculator_of(rows=(), outages=(), **settings) -> UptimeCalculator:
    class Ledger:
        async def totals(self, kind, start, end, parts="all"):
            return sum_rows(kind, [each for each in rows if start <= each.start < end])

    calculator = UptimeCalculator(inventory_of(**settings), with_migrated(UptimeRecord(watched=WATCHED), outages), END)
    await read_shares(calculator, Ledger(), START, END)
    return calculator


def downtimes(calculator: UptimeCalculator, start: int = START, end: int = END) -> dict[str, float | None]:
    return {source.name: source.between(start, end).downtime_seconds for source in sources_of(calculator, "shop")}


async def test_each_source_has_its_own_outages_and_scattered_failures():
    outages = [outage("checks", 100, 130), outage("clients", 100, 130), outage("clients", 900, 1000, 0.2)]
    calculator = await calculator_of([*HEALTHY, servers(10, 980, 20)], outages)
    assert downtimes(calculator) == {"checks": 30, "servers": 3, "clients": 50}
    assert calculator.timeline("shop").uptime(START, END, 0.999).downtime_seconds == 53


async def test_a_service_with_only_checks_has_nothing_to_compare():
    assert downtimes(await calculator_of([], [outage("checks", 0, 30)])) == {}


async def test_a_source_that_does_not_count_for_uptime_is_shown_all_the_same():
    calculator = await calculator_of(HEALTHY, [outage("servers", 0, 30)], uptime_from=("checks",))
    assert downtimes(calculator) == {"checks": 0, "servers": 30, "clients": 0}
    assert [source.counts_for_uptime for source in sources_of(calculator, "shop")] == [True, False, False]


async def test_a_source_without_counts_is_unknown():
    calculator = await calculator_of([servers(0, 1000, 0)], [outage("clients", 0, 30)], part_labels=BOTH)
    assert downtimes(calculator) == {"checks": 0, "servers": 0, "clients": None}


async def test_readable_servers_do_not_vouch_for_silent_clients():
    calculator = await calculator_of([clients(0, 1000, 0), servers(0, 1000, 0), servers(1, 1000, 0)])
    assert downtimes(calculator, START + 300) == {"checks": 0, "servers": 0, "clients": None}


async def test_the_reports_steps_fall_only_during_the_outage():
    calculator = await calculator_of(HEALTHY, [outage("clients", 120, 180, 0.2)])
    checks, _servers, of_clients = source_histories(calculator, "shop", START, START + 7 * 86_400)
    assert (of_clients.start, of_clients.step_seconds, of_clients.steps[:4]) == (START, 60, (1, 1, 0.8, 1))
    assert checks.steps == (1,) * 120


@pytest.mark.parametrize("readable_seconds", [0, 20])
def test_an_unreadable_source_is_named_with_its_time_until_it_is_read_again(readable_seconds):
    story = TrafficStory()

    def unreadable() -> dict[str, float]:
        figures = source_figures(story.evaluator, board_of(story.evaluator).calculator, "api")
        return {each.name: each.unreadable_since - world.START for each in figures if each.unreadable_since}

    story.play(readable_seconds)
    story.unreadable.add("clients")
    story.play(40)
    assert unreadable() == {"clients": pytest.approx(readable_seconds, abs=1)}
    story.unreadable.clear()
    story.play(2)
    assert unreadable() == {}


@pytest.mark.slow
def test_a_failure_shows_from_its_start_before_it_pages_and_is_not_recorded_if_it_ends():
    story = CountedStory({"api": ALL_THREE})
    story.play(60)
    story.play(15, failing(0.5, source="clients"))
    calculator = story.situation().calculator
    figures = source_figures(story.evaluator, calculator, "api")
    assert [each.pending_since for each in figures] == [None, None, world.START + 60]
    assert calculator.timeline("api").stretches(world.START, world.START + 70) == [
        (world.START + 60, world.START + 70, 0.5)
    ]
    story.play(60)
    assert not story.sent
    assert not story.calculator().failing_times("api")


def test_a_warning_about_pushed_metrics_is_shown_for_a_while_and_is_no_target():
    story = TrafficStory()

    def of_servers():
        figures = source_figures(story.evaluator, board_of(story.evaluator).calculator, "api")
        return next((each.warnings, each.targets) for each in figures if each.name == "servers")

    story.play(20)
    at = world.START + 20 - PUSHED_DOUBT_SECONDS + 10
    state = ScrapeState(target="api/servers", zone="", role=PUSHED_ROLE, up=True, at=at, warnings=("no buckets",))
    received_at = world.START + 20
    story.evaluator.step(
        FeedEntry(cursor=0, received_at=received_at, host="collector", zone="", source=Source.SERVER, targets=(state,))
    )
    assert of_servers() == (("no buckets",), 1)
    story.play(20)
    assert of_servers() == ((), 1)

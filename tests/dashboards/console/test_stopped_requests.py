"""Graphs, reports and the incident's page do not take requests that stop for uptime or for an outage."""

import re

import pytest

from cfa.reports.figures.sources import source_histories
from cfa.services.part_graph import part_graph
from cfa.services.source_views import source_lines
from cfa.services.stops import stopped_times
from dashboards.console.recording import parse_times
from tests.cfa.detectors.traffic.story import ALL_THREE, failing
from tests.cfa.stop_story import ShownStop
from tests.cfa.world import START
from tests.dashboards.console.page_support import text_of
from tests.dashboards.real_engine import readers_of

STEPS = range(int(START), int(START) + 1_200, 60)


def _gaps(line):
    return [minute for minute, uptime in enumerate(line) if uptime is None]


@pytest.mark.slow
@pytest.mark.parametrize("silent", [("servers", "clients"), ("clients",)])
def test_graphs_have_a_gap_where_requests_stopped(silent):
    story = ShownStop(**ALL_THREE).flow(380)
    story.silent = silent
    story.flow(360).restart()
    story.silent = ()
    situation = story.flow(450).situation()
    stop = list(range(7, 13))
    for source, line in source_lines(story.evaluator, situation.calculator, "api", STEPS).items():
        assert _gaps(line) == (stop if source in silent else [])
    of_tenant = part_graph(situation.parts_of("api"), "acme", STEPS, stopped_times(situation.calculator, "api"))
    assert _gaps(of_tenant.uptime) == (stop if "servers" in silent else [])


@pytest.mark.slow
def test_the_gap_ends_when_a_stop_is_resolved_by_hand():
    story = ShownStop().stop(200)
    story.act("resolve", story.incident_id)
    assert stopped_times(story.stop(60).calculator(), "api") == [pytest.approx((START + 40, START + 240), abs=11)]


@pytest.mark.slow
def test_a_stop_is_no_part_of_a_later_outage_while_the_ledger_is_out_of_reach():
    story = ShownStop().stop(300).flow(100, fault=failing(1.0))
    story.is_ledger_reachable = False
    assert story.outages() == [("api", pytest.approx(340, abs=20), None)]


@pytest.mark.slow
def test_a_reports_graph_has_the_gap_and_no_downtime():
    calculator = ShownStop().stop(300).flow(100).situation().calculator
    _, servers = source_histories(calculator, "api", int(START), int(START) + 400)
    assert (servers.downtime_seconds, len(_gaps(servers.steps)) * servers.step_seconds) == (0, 300)


@pytest.mark.slow
def test_a_stop_of_a_day_says_why_it_is_closed():
    story = ShownStop().stop(200)
    story.second += 86_400
    assert "CLOSED api: requests have not come back" in story.stop(30).titles()


@pytest.mark.slow
async def test_the_console_says_what_is_missing(tmp_path):
    story = ShownStop().stop(200)
    async with readers_of(story.evaluator, tmp_path) as readers:
        readers.engine.now = lambda: story.evaluator.at
        page, _ = await readers.incident(story.incident_id)
        assert "Expected 360 a minute" in text_of(page)
        assert "servers 0" not in text_of(page)
        assert "Good requests missing since" in await readers.page("/services/api")


@pytest.mark.slow
@pytest.mark.parametrize(("tenants_left", "name"), [({}, "api"), ({"birch": 0.5}, "api/acme")])
async def test_the_incident_offers_to_record_its_stop_as_downtime(tmp_path, tenants_left, name):
    story = ShownStop()
    story.per_second = {"acme": 5.5, "birch": 0.5}
    story.play(320)
    story.per_second = tenants_left
    story.play(240)
    story.flow(100)
    async with readers_of(story.evaluator, tmp_path) as readers:
        readers.engine.now = lambda: story.evaluator.at
        page, _ = await readers.incident(story.incident_id)
    button = re.search(r'data-names=.\["(.*?)"\][^>]*data-start="(.*?)" data-end="(.*?)"[^>]*>Record as downtime', page)
    assert button[1] == name
    assert parse_times(button[2], button[3], "UTC") == pytest.approx((START + 360, START + 600), abs=11)

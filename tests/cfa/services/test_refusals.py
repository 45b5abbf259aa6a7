"""Refusals show beside a source's figures and in its graph, and change neither."""

import pytest
from msgspec.structs import asdict

from cfa.detectors.traffic.counts.sample_counts import SampleCounts
from cfa.detectors.traffic.model.count_table import Origin
from cfa.services.refusals import recent_refusals, refused_successes
from cfa.services.request_graph import request_graph, with_refusals
from collector.config.logs import LoggedRequests
from collector.logs.readings import series_of
from dashboards.console import graphs, sources
from fivenines_core.wire.api_history import Series
from fivenines_core.wire.api_services import Refusals, ServiceDetail, SourceFigures
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.part import Part
from fivenines_core.wire.series import PartReadings
from fivenines_core.wire.service_points import Point
from tests.cfa.detectors.traffic.stop_story import StopStory
from tests.cfa.detectors.traffic.story import failing
from tests.cfa.world import START

SERVERS, ATTEMPTS, CALLS = 1, 2, 3
STARTS = range(0, 900, 300)


@pytest.mark.slow
def test_recent_refusals_are_known_by_source():
    story = StopStory(days=0)
    assert recent_refusals(story.evaluator, "api", "servers", story.evaluator.at) is None
    story.refused = failing(1.0, part="birch")
    story.flow(320)
    refusals = recent_refusals(story.evaluator, "api", "servers", story.evaluator.at)
    assert (refusals.refused / refusals.requests, refusals.status) == (pytest.approx(1 / 3, abs=0.05), "HTTP 404")
    assert recent_refusals(story.evaluator, "api", "clients", story.evaluator.at) is None


def test_the_refusals_that_a_counter_takes_for_successes_are_known_by_part_and_step():
    story = StopStory(days=0)
    start = int(START)
    series = series_of(LoggedRequests(service="api"))
    counts = {Outcome.SUCCESS: {"acme": 40, "birch": 20}}
    parts = PartReadings(series=series, at=start, counts=counts, refused_successes={"birch": 20}, covered_seconds=10)
    sample = SampleCounts.of(parts, (start, start + 10))
    story.evaluator.traffic.history_of("api", "servers").add(sample, Origin(), is_late=True)
    starts = range(start - 300, start + 300, 300)
    by_part = {
        part: refused_successes(story.evaluator, Part("api", part), "servers", starts)
        for part in ("acme", "birch", "unknown")
    }
    assert by_part == {"acme": [0, 0], "birch": [0, 20], "unknown": [0, 0]}


def test_a_sources_card_gives_the_refused_share():
    source = SourceFigures(name="clients", refusals=Refusals(refused=25, requests=100, status="HTTP 403"))
    (card,) = sources.cards(ServiceDetail(name="api", sources=[source]))
    assert [" ".join(fact.split()) for fact in card.facts] == ["25 % refused in the last 5 minutes (mostly HTTP 403)"]


def fitted(outcomes, left_out, among_good=(0, 0, 0)):
    graph = with_refusals(request_graph("clients", STARTS, outcomes, (), (0, 900)), STARTS, left_out, among_good)
    return graphs.fit(Series(**asdict(graph), step=300))


def test_a_tenant_that_is_locked_out_has_no_gap_in_its_graph():
    left_out = [Point("api", source, start, [300]) for start in (300, 600) for source in (SERVERS, ATTEMPTS, CALLS)]
    series = fitted([Point("api", ATTEMPTS, 0, [300, 0])], left_out)
    assert (series.good, series.refused) == ([300, None, None], [None, 300, 300])
    graph = graphs.requests(series)
    assert (graph.summary, graph.bands) == ("0 of 300 failed; 600 refused or excluded", [])
    assert graph.lines["refused-requests"].count("M") == 2
    assert list(graphs.readings(series, "UTC"))[-1].endswith(": 300 refused or excluded")


def test_a_graph_of_nothing_but_refusals_is_drawn():
    series = fitted([], [Point("api", CALLS, 300, [60])])
    assert (series.first_step, graphs.requests(series).summary) == (0, "60 refused or excluded")

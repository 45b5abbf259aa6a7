"""The state of a service whose real requests fail, on the board, in the console and on the status page."""

import dataclasses

import msgspec
import pytest

from cfa.services.history import with_uptime
from cfa.uptime.timeline import Timeline
from dashboards.console import evidence
from dashboards.console.incident import card
from dashboards.console.incident_buttons import silence_scope
from fivenines_core.wire.api_history import Graph
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.categories import Source
from tests.cfa.detectors.traffic.story import ALL_THREE, failing
from tests.cfa.services.board_support import board_of, count, rows
from tests.cfa.status_story import CountedStory
from tests.cfa.world import START


@pytest.fixture
def story():
    story = CountedStory({"api": ALL_THREE})
    story.play(10)
    return story


@pytest.mark.slow
def test_a_failing_tenant_degrades_its_service_without_being_named(story):
    story.play(55, failing(1.0, part="birch", source="clients"))
    count(story.evaluator, story.second, "birch", 10, source=Source.CUSTOMER)
    row = rows(story.evaluator)["api"]
    assert (row["state"], row["is_unprobed"]) == ("failing", False)
    assert row["traffic"]["clients"]["bad"] > row["traffic"]["servers"]["bad"] == 0
    assert (story.states(), story.outages()) == ({"api": "degraded"}, [("api", 10, None)])
    assert b"birch" not in msgspec.json.encode(story.summary())

    incident = msgspec.json.decode(msgspec.json.encode(story.stored[story.incident_id]), type=Incident)
    assert "seen by clients" in card(incident, START + 65, "UTC").brief
    assert dict(evidence.build(incident).facts)["By tenant"].startswith("birch")
    assert silence_scope(incident) == {"table": "api/birch"}


@pytest.mark.slow
def test_failing_traffic_stays_a_disruption_without_canaries(story):
    story.play(55, failing(0.2))
    story.evaluator.canary_at = START - 600
    assert (story.states(), rows(story.evaluator)["api"]["is_unprobed"]) == ({"api": "disrupted"}, False)


@pytest.mark.slow
def test_the_graph_shows_no_recovery_where_counts_have_yet_to_arrive(story):
    def uptimes(calculator, step_seconds):
        starts = range(int(START) + 50, int(START) + 90, step_seconds)
        return with_uptime(Graph(), calculator.timeline("api"), starts).uptime

    story.play(50, failing(0.2))
    story.situation()
    story.play(25, failing(0.2))
    assert uptimes(story.calculator(), 10) == [pytest.approx(0.8, abs=0.01), None, None, None]
    assert uptimes(story.calculator(), 40) == [pytest.approx(0.8, abs=0.01)]
    without_ledger = board_of(story.evaluator).calculator
    assert uptimes(without_ledger, 40) == [None]


@pytest.mark.slow
def test_the_graph_shows_no_recovery_after_failures_that_only_the_counts_know(story):
    story.play(50, failing(0.2))
    story.situation()
    story.play(25, failing(0.2))
    timeline = Timeline(
        dataclasses.replace(story.calculator().evidence("api", ("checks", "servers", "clients")), failing_times=[])
    )
    starts = range(int(START) + 50, int(START) + 90, 20)
    assert with_uptime(Graph(), timeline, starts).uptime == [pytest.approx(0.8, abs=0.01), None]


@pytest.mark.slow
def test_a_lone_client_is_only_a_note(story):
    story.hosts = {"az1": 0.5, "az2": 0.45, "az3": 0.05}
    story.play(90, failing(1.0, host="az3", source="clients"))
    row = rows(story.evaluator)["api"]
    assert (row["state"], [each["is_note"] for each in row["incidents"]]) == ("ok", [True])
    assert (story.states(), story.outages()) == ({"api": "operational"}, [])

"""The engine records when, and for whom, an incident's real requests failed."""

import pytest

from cfa.engine import snapshots
from cfa.services.reading import read_record
from cfa.state.database import Commit, EngineDatabase
from cfa.uptime.record import RETENTION_SECONDS
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.categories import Source
from fivenines_core.wire.series import FeedEntry, ScrapeState, TrafficTimes
from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.traffic.busy_service import BusyService
from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory, failing
from tests.cfa.world import START

pytestmark = pytest.mark.slow
BALANCER = {"scrape": "10.0.0.2:9090", "total": "requests_total", "bad": 'code="500"'}


def times_of(story, source="servers"):
    times = story.evaluator.uptime_record(START).failing_times.get("api", {}).values()
    return sorted((each for each in times if each.source == source), key=lambda each: each.started_at)


def seen(story, source="servers"):
    return [(each.started_at - START, each.ended_at - START, *each.parts) for each in times_of(story, source)]


def test_a_relapse_beside_another_tenants_failure_is_a_new_time_and_restarts_change_nothing():
    story = TrafficStory()
    story.play(20)
    story.play(40, failing(0.2, part="acme"))
    for of_elm in (1.0, 0.0, 1.0):
        shares = {"acme": 0.2, "birch": 0.0, "elm": of_elm}
        story.play(80, lambda stream, shares=shares: shares[stream.part])
        story.restart()
    story.play(60)
    assert seen(story) == [(20, 300, "acme"), (60, 140, "elm"), (220, 300, "elm")]
    assert {(each.incident, each.is_ongoing) for each in times_of(story)} == {(story.sent[0].incident.id, False)}
    assert times_of(story)[0].share == pytest.approx(0.12, abs=0.01)


@pytest.mark.parametrize("every", [2, 60])
def test_a_balancers_echo_has_the_tenant(every):
    story = TrafficStory({"api": {"counters": COUNTED, "clients": BALANCER}})
    story.every["servers"] = every
    story.play(120)
    story.play(180, failing(1.0, part="birch"))
    assert {tuple(each.parts) for each in times_of(story, "clients")} == {("birch",)}


def test_counts_that_arrive_after_an_outage_of_the_checks_belong_to_its_incident():
    story = TrafficStory(every=60, delay=30)
    story.play(122)
    story.play(25, failing(1.0), down("api"))
    story.play(150)
    assert seen(story) == [(120, 180)]
    assert times_of(story)[0].incident == story.sent[0].incident.id


def test_a_burst_is_not_recorded():
    story = TrafficStory()
    story.play(20)
    story.play(6, failing(1.0))
    story.play(60)
    assert not seen(story)


def test_a_failure_that_goes_on_after_a_resolve_by_hand_has_a_new_time():
    story = TrafficStory()
    story.play(20)
    story.play(65, failing(1.0))
    story.act("resolve", story.sent[-1].incident.id)
    story.play(66, failing(1.0))
    assert seen(story) == [(20, 80), (80, 150)]
    assert [each.is_ongoing for each in times_of(story)] == [False, True]


def failing_tenant():
    story = BusyService()
    story.serve(60)
    story.serve(60, birch=1.0)
    return story


def test_times_are_stored_until_they_expire(tmp_path):
    recorder = failing_tenant().evaluator.recorder
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        database.apply(Commit(failing_times=recorder.take_unsaved_times()), START)
        assert (
            read_record(tmp_path / "cfa.sqlite", "local", Inventory(), START, START).failing_times
            == recorder.failing_times
            != {}
        )
        database.delete_expired(START + RETENTION_SECONDS + 121)
        assert not database.failing_times(START)


def test_a_stored_time_ends_if_its_snapshot_is_lost():
    story = BusyService()
    story.evaluator.recorder.load_failing_times(times_of(failing_tenant()))
    assert [each.is_ongoing for each in times_of(story)] == [False]


def test_a_clock_that_is_set_back_moves_no_recorded_time_and_loses_no_cost():
    story = failing_tenant()
    snapshots.set_back(story.evaluator, 1000)
    story.second -= 1000
    story.serve(60, birch=1.0)
    assert seen(story) == [(-940, -820, "birch"), (60, 120, "birch")]
    assert story.downtime() == pytest.approx(36, abs=2)


def test_a_logs_silence_is_readable_but_not_its_unreadable_lines():
    evaluator = BusyService().evaluator
    at = START + 100
    log = ScrapeState(target="api/log", zone="", role="server", up=True, at=at, is_log=True)
    times = TrafficTimes(service="api", source="servers", unreadable=((START + 10, START + 20),))
    evaluator.step(
        FeedEntry(cursor=0, received_at=at, host="", zone="", source=Source.SERVER, targets=(log,), traffic_times=times)
    )
    assert evaluator.recorder.watched.readable("api", START) == [(START, START + 10), (START + 20, at)]


def test_a_lone_client_has_the_ledgers_name():
    story = TrafficStory()
    story.hosts = {"api/clients/a": 0.48, "api/clients/b": 0.48, "api/clients/c": 0.04}
    story.play(20)
    story.play(400, failing(1.0, source="clients", host="api/clients/c"))
    story.play(60)
    assert seen(story, "clients") == [(20, 420)]
    assert times_of(story, "clients")[0].lone_client == "api/clients/c"

"""Requests that stop are "No data" on a status page, and only what really failed is an outage."""

import pytest

from cfa.customers.subscriptions.topics import topics_of
from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.traffic.story import failing
from tests.cfa.status_story import second_of
from tests.cfa.stop_story import ShownStop


def _assert_one_outage(story, start, end, *, is_end_mailed):
    for content in story.contents():
        (incident,) = content.summary.incidents
        (outage,) = incident.outages
        times = (second_of(outage.started_at), outage.ended_at and second_of(outage.ended_at))
        assert times == pytest.approx((start, end), abs=10)
        (topic,) = topics_of(content, {}).values()
        assert bool(topic.ending) == is_end_mailed


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["page", "ticket"])
def test_a_stop_is_no_data_and_is_neither_listed_nor_mailed(setting):
    story = ShownStop(when_traffic_stops=setting)
    for fraction, state in ((0, "no_data"), (1, "operational")):
        for content in story.flow(200, fraction).contents():
            (service,) = content.summary.services
            assert (service.state, service.days[-1].state, service.downtime_seconds) == (state, "operational", 0)
            assert not content.summary.incidents
            assert not topics_of(content, {})


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["page", "ticket"])
def test_checks_that_fail_during_a_stop_are_an_outage_for_their_own_time(setting):
    story = ShownStop(when_traffic_stops=setting).stop(260).stop(120, checks=down("api"))
    assert story.public_states() == {"disrupted"}
    _assert_one_outage(story, 300, None, is_end_mailed=False)
    assert story.stop(70).public_states() == {"no_data"}
    _assert_one_outage(story.stop(100).flow(100), 300, 420, is_end_mailed=True)


@pytest.mark.slow
@pytest.mark.parametrize("share", [0.5, 1.0])
def test_requests_that_failed_before_a_stop_are_an_outage_for_their_own_time(share):
    story = ShownStop().flow(100, fault=failing(share)).stop(300)
    assert story.public_states() == {"no_data"}
    # They failed until second 140, and the rule for downtime charges 50 s of the silence after them.
    _assert_one_outage(story, 40, 190, is_end_mailed=False)
    _assert_one_outage(story.flow(100), 40, 190, is_end_mailed=True)


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["page", "ticket"])
def test_requests_that_come_back_and_fail_are_an_outage_from_then(setting):
    story = ShownStop(when_traffic_stops=setting).stop(300).flow(100, fault=failing(1.0))
    assert story.public_states() == {"disrupted"}
    _assert_one_outage(story, 340, None, is_end_mailed=False)
    _assert_one_outage(story.flow(100), 340, 440, is_end_mailed=True)


@pytest.mark.slow
def test_a_stop_in_maintenance_is_maintenance():
    story = ShownStop()
    story.plan(600, scope={"service": "api"})
    assert story.stop(300).public_states() == {"maintenance"}

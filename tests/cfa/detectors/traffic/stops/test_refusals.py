"""4xx that take the place of the good requests page, and are no recovery."""

import pytest

from tests.cfa.detectors.traffic.stop_story import API, StopStory
from tests.cfa.detectors.traffic.story import failing

pytestmark = pytest.mark.slow


def first_week(services=None):
    return StopStory(services, days=0).flow(120)


def refuse(story, seconds, share, fraction=1.0, **where):
    story.refused = failing(share, **where)
    return story.flow(seconds, fraction)


def test_a_refusal_pages_within_four_minutes_in_the_first_week():
    story = refuse(first_week(), 230, 0.8)
    assert story.titles() == ["PAGE api: HTTP 404 for 80 % of requests"]
    assert refuse(story, 70, 0.0).headings() == ["PAGE", "RESOLVED"]
    assert story.downtime() == 0


@pytest.mark.parametrize(("seconds", "share"), [(130, 1.0), (400, 0.35)])
def test_a_short_or_mild_refusal_sends_nothing(seconds, share):
    assert refuse(refuse(first_week(), seconds, share), 120, 0.0).headings() == []


def test_a_scanners_flood_sends_nothing():
    assert refuse(first_week(), 400, 0.9, fraction=10).headings() == []


def test_a_scanner_that_begins_in_a_lull_sends_nothing():
    assert refuse(first_week().flow(120, 0.4), 400, 0.9, fraction=4).headings() == []


def test_one_large_tenants_expired_key_is_a_ticket():
    story = refuse(first_week(), 230, 1.0, part="acme")
    assert story.titles() == ["TICKET api: requests of tenant acme are refused"]


def test_counts_that_come_part_by_part_show_a_small_tenants_lock_out():
    story = refuse(first_week(), 260, 1.0, part="birch")
    assert story.titles() == ["TICKET api: HTTP 404 for tenant birch"]


def test_errors_that_turn_into_refusals_are_no_recovery():
    story = refuse(first_week().flow(60, fault=failing(0.8)), 600, 0.8)
    assert story.headings() == ["PAGE"]
    assert refuse(story, 70, 0.0).headings() == ["PAGE", "RESOLVED"]


def test_errors_that_give_way_to_a_trickle_are_closed_with_what_is_missing():
    story = first_week().flow(60, fault=failing(1.0)).flow(380, 0.3)
    assert story.titles()[1:] == ["CLOSED api: errors have ceased, but 70 % of good requests are missing"]


def test_the_all_clear_does_not_wait_if_the_service_may_lose_its_requests():
    story = first_week({"api": API | {"when_traffic_stops": "ticket"}})
    assert story.flow(60, fault=failing(1.0)).flow(60, 0.3).headings() == ["PAGE", "RESOLVED"]

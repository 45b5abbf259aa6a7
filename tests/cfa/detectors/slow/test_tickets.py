"""The one ticket for slow responses: when it comes, what it names, and when it is updated."""

import pytest

from tests.cfa.detectors.slow.story import API, SlowStory
from tests.cfa.detectors.traffic.story import ALL_THREE

pytestmark = pytest.mark.slow


def fast_story(services=None, **sections) -> SlowStory:
    story = SlowStory(services, **sections)
    story.version_of = lambda stream: {"az1": "v1", "az2": "v2"}[stream.host]
    story.recover(60)
    return story


def test_all_slow_parts_and_sources_share_one_ticket_until_the_last_is_fast():
    story = fast_story({"api": ALL_THREE | {"slow": "500 ms"}})
    story.crawl(90)
    (ticket,) = story.to()
    assert (ticket.incident.category, ticket.incident.scope) == ("latency", {"service": "api"})
    assert story.lines() == ["TICKET api: slow responses"]
    assert "tenant acme typically 1 s to 2 s; tenant birch" in story.text(ticket)
    story.restart()
    story.crawl(90, part="birch", source="clients")
    assert len(story.to()) == 1
    story.recover(90)
    assert story.lines()[1:] == ["RESOLVED api: fast again after 3 min"]


def test_less_than_a_minute_gets_no_ticket():
    story = fast_story()
    story.crawl(40)
    story.recover(600)
    assert story.sent == []


def test_the_ticket_names_the_tenant_the_zone_and_the_version():
    story = fast_story()
    story.crawl(90, part="birch", host="az2")
    assert story.lines() == ["TICKET api: slow responses for tenant birch in az2 with version v2"]


@pytest.mark.parametrize(("key", "pattern"), [("table", "api/birch"), ("zone", "az2")])
def test_slowness_that_spreads_beyond_a_silence_is_announced(key, pattern):
    story = fast_story()
    story.maintain(pattern, 3_600, key)
    story.crawl(90, part="birch", host="az2")
    assert story.sent == []
    story.crawl(30)
    assert story.lines() == ["TICKET api: slow responses"]


def test_the_mute_of_one_slow_service_does_not_hide_another():
    story = fast_story({"api": API, "shop": API})
    story.maintain("api", 3_600)
    story.crawl(90)
    assert story.lines() == ["TICKET shop: slow responses"]


def test_a_share_that_triples_is_an_update_and_one_that_doubles_is_not():
    story = fast_story()
    story.crawl(200, 0.03)
    story.crawl(200, 0.06)
    assert len(story.to()) == 1
    story.crawl(90, 0.3)
    _, update = story.to()
    assert "has at least tripled" in story.text(update)
    assert update.incident.evidence.share == pytest.approx(0.3, abs=0.05)


def test_slow_checks_turn_the_ticket_into_a_page():
    story = fast_story()
    story.crawl(90, 0.1)
    story.crawl(45, source="checks")
    assert story.kinds() == ["ticket", "trigger"]
    assert len(story.incident_ids()) == 1


def test_a_part_may_have_a_limit_of_its_own():
    story = fast_story(
        {"api": {"counters": API["counters"]}}, cfa={"objectives": {"slow": {"api/elm": {"limit_ms": 500}}}}
    )
    story.crawl(90)
    assert story.lines() == ["TICKET api: slow responses for tenant elm"]


def test_soon_after_a_recovery_another_ticket_takes_ten_minutes():
    story = fast_story()
    story.crawl(90, 0.2)
    story.recover(100)
    story.crawl(500, 0.2)
    assert [line.split()[0] for line in story.lines()] == ["TICKET", "RESOLVED"]
    story.crawl(130, 0.2)
    assert story.lines()[2:] == ["TICKET api: slow responses"]

"""Slow responses beside outages, mutes, routes and ``needs``."""

import pytest

from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.slow.story import API, SlowStory
from tests.cfa.detectors.traffic.story import failing

pytestmark = pytest.mark.slow

OUTAGES = {"checks": (failing(1), down("api")), "requests": (failing(0.6),)}


def paged_as_slow(services=None, **sections) -> SlowStory:
    story = SlowStory(services, **sections)
    story.recover(60)
    story.crawl(450)
    return story


def headings(story: SlowStory) -> list[str]:
    return [line.split()[0] for line in story.lines()]


@pytest.mark.parametrize("outage", OUTAGES.values(), ids=OUTAGES)
def test_a_hang_that_pages_as_slow_and_then_fails_is_one_incident_whose_downtime_is_the_failure(outage):
    story = paged_as_slow()
    story.acknowledge()
    story.play(200, *outage)
    story.restart()
    assert [sent.incident.category for sent in story.to() if sent.notify == "trigger"] == ["latency", "availability"]
    story.recover(400)
    assert len(story.incident_ids()) == 1
    assert headings(story).count("RESOLVED") == 1
    assert not any("still slow" in line for line in story.lines())
    assert story.to()[-1].incident.category == "availability"
    assert 100 <= story.downtime() <= 201


def test_the_all_clear_waits_while_the_service_responds_again_but_slowly():
    story = paged_as_slow()
    story.play(200, *OUTAGES["checks"])
    story.crawl(600)
    assert story.lines()[-1] == "UPDATE api: slow responses (still slow)"
    story.play(200, *OUTAGES["checks"])
    assert story.kinds()[-1] == "trigger"
    story.crawl(300)
    fast_again_at = story.evaluator.at
    story.recover(400)
    assert story.to()[-1].incident.ended_at == pytest.approx(fast_again_at, abs=15)
    assert headings(story).count("RESOLVED") == 1
    assert story.downtime() == pytest.approx(400, abs=5)


def test_resolving_a_hang_by_hand_closes_all_of_it():
    story = paged_as_slow()
    story.play(100, *OUTAGES["checks"])
    story.act("resolve", story.sent[-1].incident.id)
    assert [incident.state for incident in story.evaluator.incidents()] == ["closed"]


def test_an_outage_under_a_ticket_has_its_own_start_page_and_all_clear():
    story = SlowStory()
    story.crawl(200, 0.1)
    story.play(2_000, *OUTAGES["checks"])
    story.crawl(200, 0.1)
    ticket, page, *_, all_clear = story.to()
    assert (page.notify, all_clear.notify) == ("trigger", "resolve")
    assert page.incident.id == all_clear.incident.id != ticket.incident.id
    assert all_clear.incident.duration_seconds == pytest.approx(2_000, abs=2)
    assert [each.id for each in story.evaluator.incidents() if each.state == "open"] == [ticket.incident.id]


def test_slowness_that_comes_with_an_outage_pages_only_if_it_outlasts_it():
    story = SlowStory()
    story.recover(60)
    story.slow = lambda stream: float(stream.source == "servers")
    story.play(600, failing(0.3))
    assert len(story.pages()) == 1
    story.crawl(200)
    assert story.lines()[-1] == "PAGE api: slow responses"


def test_a_muted_outage_of_one_tenant_hides_no_page_for_slowness():
    story = SlowStory()
    story.maintain("api/elm", 3_600, "table")
    story.recover(60)
    story.slow = lambda stream: float(stream.source == "servers")
    story.play(450, failing(1, part="elm"))
    assert story.lines()[-1] == "PAGE api: slow responses"


def test_a_muted_page_comes_when_its_window_ends():
    story = SlowStory()
    story.maintain("api", 500)
    story.crawl(490)
    assert story.sent == []
    story.crawl(50)
    assert story.kinds() == ["trigger"]


def test_a_route_for_outages_gets_the_hang_once_it_fails():
    categories = ("latency", "availability")
    destinations = [{"kind": "webhook", "name": name, "url": f"http://{name}.test/"} for name in categories]
    routes = [{"categories": [name], "to": [name]} for name in categories]
    story = paged_as_slow(cfa={"destinations": destinations, "routes": routes})
    assert (len(story.pages("latency")), story.pages("availability")) == (1, [])
    story.play(60, *OUTAGES["checks"])
    assert len(story.pages("availability")) == 1


def test_a_slow_database_pages_for_the_slow_service_that_needs_it_but_not_for_its_outage():
    story = paged_as_slow({"api": API | {"needs": ["db"]}, "db": API})
    assert [sent.incident.services for sent in story.to() if sent.notify == "trigger"] == [("db",)]
    story.play(200, failing(1, service="api"), down("api"))
    assert [sent.incident.services for sent in story.to() if sent.notify == "trigger"] == [("db",), ("api",)]


def test_a_service_that_stays_slow_after_the_outage_of_its_database_pages_only_then():
    story = SlowStory({"api": API | {"needs": ["db"]}, "db": {}})
    story.recover(60)
    story.slow = lambda stream: float(stream.source == "servers")
    story.play(500, checks=down("db"))
    assert len(story.pages()) == 1
    story.crawl(120)
    assert story.lines()[-1].startswith("PAGE api: slow responses")

"""An overload that grows from single failures into an outage is one incident, with one all-clear."""

import pytest

from tests.cfa.detectors.checks.story import Story, down

pytestmark = pytest.mark.slow


def one_in(count):
    return lambda probe: probe.second % count == 0


def overloaded(services=None):
    """Return a story in which a chronic failure has just paged."""
    story = Story(services or {"api": {}})
    story.run(75, lambda probe: probe.service == "api" and one_in(8)(probe))
    assert [news[:2] for news in story.news()] == [("trigger", "chronic_failures")]
    return story


def open_incidents(story):
    return [incident.id for incident in story.evaluator.incidents() if incident.state == "open"]


def test_a_few_failures_in_half_a_minute_are_not_chronic():
    story = Story({"api": {}})
    story.run(30, one_in(5))
    story.run(120)
    assert story.sent == []


@pytest.mark.parametrize("worse", [one_in(2), down("api")], ids=["half", "all"])
@pytest.mark.parametrize("restarts", [False, True])
def test_it_is_one_incident_with_one_all_clear(worse, restarts):
    story = overloaded()
    if restarts:
        story.restart()
    story.run(40, worse)
    story.run(75)
    assert [news[:2] for news in story.news()[1:]] == [("update", "worse"), ("resolve", "recovered")]
    assert len({sent.incident.id for sent in story.sent}) == 1
    assert open_incidents(story) == []


@pytest.mark.parametrize("worse", [one_in(2), down("api")], ids=["half", "all"])
def test_an_acknowledged_page_does_not_cover_the_outage(worse):
    story = overloaded()
    story.act("acknowledge", story.sent[0].incident.id)
    story.run(15, worse)
    assert story.news()[-1][:2] == ("trigger", "worse")


def test_the_all_clear_waits_for_the_single_failures_and_their_downtime_counts():
    story = overloaded()
    story.run(20, down("api"))
    story.run(160, one_in(8))
    assert "resolve" not in story.kinds()
    story.run(75)
    assert story.kinds().count("resolve") == 1
    [affected] = story.sent[-1].incident.affected
    assert affected.downtime_seconds == pytest.approx(75 / 8 + 20 + 160 / 8, abs=2)


def test_the_cost_includes_single_failures_from_well_before_the_outage():
    story = overloaded()
    story.run(200)
    story.run(20, down("api"))
    story.run(75)
    [affected] = story.sent[-1].incident.affected
    assert affected.downtime_seconds == pytest.approx(75 / 8 + 20, abs=2)


def test_a_ticket_that_grows_is_paged_in_its_incident():
    story = Story({"api": {"objective": 99.9}})
    story.run(2000, one_in(120))
    assert story.kinds() == ["ticket"]
    story.run(60, down("api"))
    story.run(200)
    assert story.kinds()[:2] == ["ticket", "trigger"]
    assert len({sent.incident.id for sent in story.sent}) == 1
    assert open_incidents(story) == []


def test_it_ends_with_an_outage_that_has_joined_another_services_page():
    story = overloaded({"api": {"page_after": "6s"}, "db": {}})
    story.run(20, down("api", "db"))
    story.run(75)
    assert open_incidents(story) == []


def test_a_chronic_failure_of_long_standing_outlasts_an_outage():
    story = Story({"api": {"remind": "off"}})
    story.run(4000, one_in(50))
    story.run(20, down("api"))
    story.run(20)
    assert story.kinds() == ["trigger", "trigger", "resolve"]
    assert open_incidents(story) == [story.sent[0].incident.id]

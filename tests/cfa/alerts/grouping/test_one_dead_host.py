"""Services that die together are one page, although each is probed at its own time."""

import pytest

from tests.cfa.detectors.checks.story import Story, team

pytestmark = pytest.mark.slow


def host(intervals, page_after):
    """Return a story of one service for each interval. They alternate between two teams, and share no address."""
    services = {
        f"app-{number}": {"every": f"{every}s", "page_after": page_after, **team(("red", "blue")[number % 2])}
        for number, every in enumerate(intervals)
    }
    story = Story(services)
    story.phases = {name: number * 60 // len(intervals) for number, name in enumerate(services)}
    return story


def pages_and_all_clears(story):
    """Return what each team was sent, apart from updates."""
    teams = {sent.destination for sent in story.sent} - {"log"}
    return [[kind for kind in story.kinds(destination) if kind != "update"] for destination in teams]


@pytest.mark.parametrize("page_after", ["3s", "2m"])
@pytest.mark.parametrize("intervals", [[60] * 20, [60, 30, 2, 15] * 4], ids=["every minute", "mixed"])
def test_a_dead_host_is_one_page_and_one_all_clear_for_each_team(intervals, page_after):
    story = host(intervals, page_after)
    story.run(520, lambda probe: 85 <= probe.second < 400)
    assert pages_and_all_clears(story) == [["trigger", "resolve"]] * 2
    assert len({sent.incident.id for sent in story.sent}) == 1


def test_services_that_the_page_has_listed_need_no_update_when_their_wait_is_over():
    story = host([60] * 20, "2m")
    story.run(300, lambda probe: probe.second >= 85)
    assert story.kinds() == ["trigger"]
    assert len(story.sent[0].incident.services) == 20


def test_an_early_acknowledgement_covers_only_what_its_team_knew_and_does_not_wake_the_other():
    story = host([60] * 20, "3s")
    story.run(165, lambda probe: probe.second >= 85)
    red = tuple(name for name in story.sent[-1].incident.services if int(name.removeprefix("app-")) % 2 == 0)
    story.act("acknowledge", story.sent[0].incident.id, services=red)
    story.run(355, lambda probe: probe.second < 400)
    assert sorted(pages_and_all_clears(story)) == [["trigger", "resolve"], ["trigger", "trigger", "resolve"]]


def test_two_outages_that_begin_five_minutes_apart_are_two_pages():
    story = Story({name: {"every": "1m", "page_after": "10m"} for name in ("blog", "shop")})
    story.run(1100, lambda probe: probe.second >= {"blog": 70, "shop": 370}[probe.service], step=10)
    assert [sent.incident.services for sent in story.sent] == [("blog",), ("shop",)]
    assert story.kinds() == ["trigger", "trigger"]


def test_a_service_that_worked_after_the_first_failure_has_a_page_of_its_own():
    story = Story({name: {"every": "1m", "page_after": "2m"} for name in ("blog", "shop")})
    story.phases = {"shop": 20}
    story.run(300, lambda probe: probe.second >= {"blog": 60, "shop": 100}[probe.service], step=10)
    assert story.kinds() == ["trigger", "trigger"]


def test_a_rare_check_does_not_fail_together_with_every_outage_since_its_last_probe():
    story = Story({"blog": {"every": "10s", "page_after": "30m"}, "shop": {"every": "10m"}})
    story.run(1300, lambda probe: probe.second >= 100, step=10)
    assert [sent.incident.services for sent in story.sent] == [("shop",)]

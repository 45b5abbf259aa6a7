"""A partial failure that probes and real requests both see costs its downtime once, in the uptime and in messages."""

import random

import pytest

from cfa.uptime.book import UptimeBook
from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory, failing
from tests.cfa.world import START


@pytest.fixture
def story():
    story = TrafficStory({"api": {"counters": COUNTED}})
    story.play(20)
    return story


def by_chance(share):
    chance = random.Random(1)
    return lambda _: chance.random() < share


def final_downtime(story):
    story.play(120)
    now = START + story.second
    book = UptimeBook(story.config.cfa.inventory, story.evaluator.uptime_record(since=START), now)
    return book.timeline("api").uptime(START, now, objective=0.9999).downtime_seconds


@pytest.mark.slow
@pytest.mark.parametrize("share", [0.02, 0.1, 0.3, 0.6])
def test_probes_that_fail_as_often_as_the_requests_add_nothing(story, share):
    story.play(180, failing(share), by_chance(share))
    assert final_downtime(story) == pytest.approx(180 * share, rel=0.1)


@pytest.mark.slow
def test_the_all_clear_gives_the_same_downtime(story):
    story.play(180, failing(0.3), by_chance(0.3))
    seconds = final_downtime(story)
    (affected,) = story.sent[-1].incident.affected
    assert affected.downtime_seconds == pytest.approx(seconds, abs=1)


@pytest.mark.slow
def test_probes_that_fail_much_more_often_are_charged_instead(story):
    story.play(180, failing(0.2), lambda _: story.second % 2 == 0)
    assert final_downtime(story) == pytest.approx(90, abs=3)


@pytest.mark.slow
def test_an_outage_that_only_checks_see_is_charged_within_a_partial_failure(story):
    story.play(90, failing(0.1))
    story.play(15, failing(0.1), down("api"))
    story.play(90, failing(0.1))
    assert final_downtime(story) == pytest.approx(18 + 15, abs=2)

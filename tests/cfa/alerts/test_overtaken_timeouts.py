"""A hang that is shorter than the timeout is over before its first failure is reported, and is an outage all the same."""

import pytest

from tests.cfa.detectors.checks.story import Story
from tests.cfa.world import START

TIMEOUT = 30
pytestmark = pytest.mark.slow


def hanging(hangs, locations=("az1",), page_after="10s"):
    """Return a story in which the probes for which ``hangs`` is true fail at their timeout."""
    story = Story({"shop": {"page_after": page_after, "every": "2s", "within": f"{TIMEOUT}s"}}, locations=locations)
    story.failure_of = lambda _: {"reason": "deadline", "status": None, "total_ms": TIMEOUT * 1000.0}
    for second in range(200):
        for location in locations:
            readings = story.readings(second, location, lambda probe: None if hangs(probe) else False)
            if second >= TIMEOUT:
                readings += story.readings(second - TIMEOUT, location, lambda probe: hangs(probe) or None)
            story.deliver(location, readings)
        story.second += 1
    return story


def downtime(story):
    """Return the start and end of each recorded outage."""
    outages = story.evaluator.recorder.outages.get("shop", {}).values()
    return [(each.start - START, each.end - START) for outage in outages for each in outage.stretches]


@pytest.mark.parametrize("locations", [("az1",), ("az1", "az2", "az3")])
@pytest.mark.parametrize("page_after", ["4s", "10s"])
@pytest.mark.parametrize("seconds", [12, 24, 30, 32])
def test_it_costs_its_length_and_is_announced_once(seconds, page_after, locations):
    story = hanging(lambda probe: 10 <= probe.second < 10 + seconds, locations, page_after)
    [message] = story.sent
    assert f"shop was down for {seconds} s" in story.text(message)
    assert downtime(story) == [(10, 10 + seconds)]


def test_one_that_is_shorter_than_page_after_costs_its_length_without_a_message():
    story = hanging(lambda probe: 10 <= probe.second < 16)
    assert downtime(story) == [(10, 16)]
    assert story.sent == []


def test_the_successes_between_two_hangs_are_no_downtime():
    story = hanging(lambda probe: 10 <= probe.second < 16 or 18 <= probe.second < 24)
    assert downtime(story) == [(10, 16), (18, 24)]


def test_timeouts_that_alternate_with_successes_are_no_outage():
    story = hanging(lambda probe: probe.second in (10, 14, 18, 22))
    assert downtime(story) == []


def test_hangs_that_keep_returning_page_while_they_last():
    story = hanging(lambda probe: probe.second >= 10 and probe.second % 10 != 0, ("az1", "az2", "az3"))
    assert story.text(story.sent[0]).startswith("PAGE shop")


def test_a_hang_that_one_of_three_locations_sees_is_no_outage():
    story = hanging(lambda probe: probe.location == "az1" and 10 <= probe.second < 34, ("az1", "az2", "az3"))
    assert downtime(story) == []
    assert story.sent == []

"""Time in which fivenines was off gives a ticket, and is no outage on the status page."""

import pytest

from tests.cfa.detectors.checks.story import down
from tests.cfa.status_story import StatusStory
from tests.cfa.world import START

DAYS = 3 * 86_400


def pause(story, seconds):
    story.second += seconds
    story.restart()
    story.evaluator.started_at = START + story.second


@pytest.mark.parametrize("failing_seconds", [0, 20])
def test_days_in_which_nothing_was_probed_are_cut_out_of_an_outage(failing_seconds):
    story = StatusStory({"shop": {}})
    story.run(20, down("shop"))
    pause(story, DAYS)
    story.run(failing_seconds, down("shop"))
    story.run(120)
    after = [("shop", DAYS + 20, DAYS + 40)] if failing_seconds else []
    assert story.outages() == [("shop", 0, 20), *after]
    assert [day.state for day in story.summary().services[0].days[-4:-1]] == ["disrupted", "no_data", "no_data"]
    tickets = [sent.notify for sent in story.sent if sent.incident.finding == "monitoring_blind"]
    assert len(tickets) == 2


def test_a_reboot_is_no_downtime():
    story = StatusStory({"shop": {}})
    story.run(20, down("shop"))
    pause(story, 180)
    story.run(20, down("shop"))
    story.run(120)
    assert story.outages() == [("shop", 0, 20), ("shop", 200, 220)]

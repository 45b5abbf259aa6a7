"""A message has the facts of one moment, although counts arrive later than probes."""

import pytest

from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory, failing

pytestmark = pytest.mark.slow


def partly_failing():
    story = TrafficStory({"api": {"counters": COUNTED}}, every=5, delay=5)
    story.play(20)
    story.play(150, failing(0.15))
    story.acknowledge()
    return story


def test_the_page_about_a_dead_check_leaves_out_the_share_from_before():
    story = partly_failing()
    assert "15 % of" in story.text(story.to()[0])
    story.play(6, failing(1.0), down("api"))
    assert story.kinds()[-1] == "trigger"
    text = story.text(story.to()[-1])
    assert "Down since 16:02:50 UTC" in text
    assert "of requests fail" not in text


def test_a_later_message_has_the_new_share():
    story = partly_failing()
    story.play(60, failing(1.0), down("api"))
    story.acknowledge()
    assert "100 % of requests fail" in story.text(story.to()[-1])


def test_a_share_of_probes_is_dated_by_the_probes():
    story = partly_failing()
    story.play(90, failing(0.5), lambda probe: probe.second % 2 == 0)
    page = [sent for sent in story.to() if sent.notify == "trigger"][-1]
    assert "of probes have failed since 16:02:50 UTC" in story.text(page)
    assert "The first failure was at 16:00:2" in story.text(page)

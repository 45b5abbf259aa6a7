"""No probes come off servers whose routes show that they do not count them."""

from dataclasses import replace

import pytest
from msgspec import structs

from tests.cfa.detectors.slow.story import UNSPLIT
from tests.cfa.detectors.traffic.story import TrafficStory, failing
from tests.cfa.uptime.uptime_support import END, START, WATCHED, row, servers, timeline_of
from tests.cfa.world import START as STORY_START


class RoutedStory(TrafficStory):
    """A quiet service. Each host's routes have room for so many probes a second."""

    def __init__(self, **room: float) -> None:
        super().__init__({"api": {"counters": UNSPLIT}}, every=10)
        self.per_second = {"acme": 1.2}
        self.room = room

    def _sample(self, stream, source):
        return replace(super()._sample(stream, source), probes_max=int(10 * self.room.get(stream.host, 0)))

    def uncounted_seconds(self) -> list[float]:
        """Return the length of each time in which no probes come off."""
        return [end - start for start, end in self.evaluator.recorder.watched.uncounted_probes["api"]]


async def test_the_downtime_is_a_share_of_all_their_requests():
    rows = [row(0, 300, 0), servers(0, 360, 40, "shop/requests")]
    watched = structs.replace(WATCHED, uncounted_probes={"shop": [(START, START + 300)]})
    timeline = await timeline_of(rows, watched=watched, probed_parts={"shop": "requests"})
    assert timeline.uptime(START, END, 0.999).downtime_seconds == 30


def test_a_page_has_the_true_share():
    story = RoutedStory()
    story.play(120)
    story.play(400, failing(0.2))
    (affected,) = story.sent[0].incident.affected
    assert affected.traffic.share == pytest.approx(0.2, abs=0.05)


def test_a_few_requests_to_a_route_that_may_be_probed_and_a_silent_night_leave_one_time():
    story = RoutedStory(az1=0.1)
    story.play(int(-STORY_START % 300) + 300)
    (before,) = story.uncounted_seconds()
    story.unreadable = {"servers"}
    story.play(600)
    story.unreadable = set()
    story.play(300)
    assert story.uncounted_seconds() == [before + 900]


def test_the_time_ends_when_any_server_begins_to_count_them():
    story = RoutedStory()
    story.play(int(-STORY_START % 300) + 300)
    before = story.uncounted_seconds()
    story.room = {"az2": 1}
    story.play(600)
    assert story.uncounted_seconds() == before

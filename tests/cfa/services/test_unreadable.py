"""A service that nothing watches is unknown after a minute, and reported after two."""

import pytest

from cfa.incidents.silence import Mute
from cfa.services.unreadable import unwatched_services
from tests.cfa.detectors.traffic.story import ALL_THREE, TrafficStory
from tests.cfa.services.board_support import rows
from tests.cfa.world import START

pytestmark = pytest.mark.slow
WITHOUT_CHECKS = ALL_THREE | {"url": None}


def story_of(settings, unreadable):
    story = TrafficStory({"api": settings})
    story.play(20)
    story.unreadable = unreadable
    return story


def after(story, seconds):
    story.play(seconds)
    return rows(story.evaluator)["api"]["state"], unwatched_services(story.evaluator)


def test_a_service_without_a_readable_source_is_unknown_and_then_unwatched():
    story = story_of(WITHOUT_CHECKS, {"servers", "clients"})
    assert after(story, 55) == ("ok", [])
    assert after(story, 10) == ("unknown", [])
    assert after(story, 60) == ("unknown", ["api"])
    story.unreadable.clear()
    assert after(story, 4) == ("ok", [])


@pytest.mark.parametrize(
    ("settings", "unreadable"), [(WITHOUT_CHECKS, {"servers"}), (ALL_THREE, {"servers", "clients"})]
)
def test_checks_or_another_source_still_watch_it(settings, unreadable):
    assert after(story_of(settings, unreadable), 135) == ("ok", [])


def test_a_server_that_is_stopped_for_maintenance_is_reported_when_the_window_ends():
    story = story_of(WITHOUT_CHECKS, {"servers", "clients"})
    story.evaluator.triage.mutes["m"] = Mute(
        id="m", kind="maintenance", scope={"service": "api"}, starts_at=START, ends_at=START + 160, author="ann"
    )
    assert after(story, 135) == ("maintenance", [])
    assert after(story, 10) == ("unknown", ["api"])

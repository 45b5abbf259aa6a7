"""A source that is only later, or counts other requests too, is no news. What only that source sees still is."""

import pytest

from tests.cfa.detectors.traffic.story import ALL_THREE, Stream, TrafficStory, failing

pytestmark = pytest.mark.slow


def with_late_clients(*, part="tenant", uncounted=("anonymous",)) -> TrafficStory:
    """Return a story whose clients are ten seconds behind the servers, and lack some of their parts."""
    clients = {key: value for key, value in (ALL_THREE["clients"] | {"part": part}).items() if value}
    story = TrafficStory({"api": ALL_THREE | {"clients": clients}}, every=5)
    story.per_second = {"acme": 12, "birch": 6, "cedar": 1, "anonymous": 9}
    story.is_counted = lambda stream: stream.source == "servers" or stream.part not in uncounted
    story.further_delay["clients"] = 10
    story.play(40)
    return story


def half_of_each_tenant(stream: Stream) -> float:
    return 0.0 if stream.part == "anonymous" else 0.5


@pytest.mark.parametrize("part", ["tenant", None])
def test_a_steady_fault_pages_once_and_again_when_it_grows(part):
    story = with_late_clients(part=part)
    story.play(200, half_of_each_tenant)
    assert len(story.pages()) == 1
    assert "worse" not in [reason for _, reason, _ in story.news()]
    story.acknowledge()
    story.play(80, lambda stream: 1.0 if stream.source == "clients" else half_of_each_tenant(stream))
    assert len(story.pages()) == 2


@pytest.mark.parametrize(
    ("part", "uncounted", "seconds_later"),
    [
        pytest.param(None, ["anonymous"], 0, id="more failed requests"),
        pytest.param("tenant", ["anonymous", "acme"], 0, id="other tenants"),
        pytest.param(None, ["anonymous", "acme"], 60, id="a later start"),
    ],
)
def test_a_fault_that_only_the_later_source_sees_pages_again(part, uncounted, seconds_later):
    story = with_late_clients(part=part, uncounted=uncounted)
    story.play(seconds_later, failing(1.0, part="acme"))
    story.play(190, lambda stream: float(stream.part == "acme" or stream.source == "clients"))
    assert len(story.pages()) == 2

"""An upgrade from 0.5.0 in the middle of an outage wakes nobody again, and ends with one true all-clear.

``traffic_outages.16`` has what that release's code had stored at the end of each story's first half.
"""

import zlib

import msgspec
import pytest

from cfa.incidents.notification import Notification
from cfa.uptime.record import FailingTime
from tests.cfa.detectors.traffic.stop_story import StopStory
from tests.cfa.detectors.traffic.story import TrafficStory, failing
from tests.cfa.detectors.traffic.writers import Server, WritersStory
from tests.cfa.engine.stored_snapshots import SNAPSHOTS, restore_old


def with_a_small_client():
    story = TrafficStory()
    story.hosts = {"web": 0.5, "app": 0.45, "batch": 0.05}
    return story


def with_a_muted_tenant():
    story = TrafficStory()
    story.maintain("api/birch", 3_600, key="table")
    return story


def serve(fault):
    return lambda story, seconds: story.play(seconds, fault)


OUTAGES = {
    "everybody": (TrafficStory, serve(failing(0.3))),
    "a tenant": (TrafficStory, serve(failing(1.0, part="birch"))),
    "a lone client": (with_a_small_client, serve(failing(1.0, source="clients", host="batch"))),
    "beside a muted tenant": (with_a_muted_tenant, serve(lambda stream: float(stream.part != "acme"))),
    "a stop": (StopStory, StopStory.stop),
    "a slow clock": (lambda: WritersStory(Server(behind=120), Server()), serve(lambda number: float(number == 0))),
}
"""Each has a story, and what lets it fail for some seconds. Its first half is 60 healthy seconds and 240 such."""


@pytest.mark.slow
@pytest.mark.parametrize("name", OUTAGES)
def test_an_open_alert_goes_on_and_ends_once(name):
    stored = msgspec.msgpack.decode(zlib.decompress((SNAPSHOTS / "traffic_outages.16").read_bytes()))[name]
    new_story, fail = OUTAGES[name]
    story = new_story()
    story.evaluator = restore_old(story.config.cfa, stored["snapshot"])
    times = msgspec.convert(stored["failing_times"], dict[str, dict[str, FailingTime]])
    story.evaluator.recorder.failing_times = times
    sent = msgspec.convert(stored["sent"], list[Notification])
    story.upgrade(stored["second"], sent)

    fail(story, 200)
    assert story.kinds() == []
    (story.flow if isinstance(story, StopStory) else story.play)(90)
    (all_clear,) = story.sent
    assert story.text(all_clear).startswith("RESOLVED")
    incident = all_clear.incident
    assert (incident.id, incident.closed_reason) == (sent[-1].incident.id, "recovered")
    assert incident.duration_seconds == pytest.approx(440, abs=20)

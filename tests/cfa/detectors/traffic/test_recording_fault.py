"""A fault in the uptime record costs no page."""

import pytest

from cfa.detectors.traffic.recording import Recording
from tests.cfa.detectors.traffic.story import TrafficStory, failing


@pytest.mark.slow
def test_failing_requests_page_before_and_after_a_resolve_by_hand(monkeypatch):
    def fail(*_):
        raise RuntimeError("the record is broken")

    story = TrafficStory()
    monkeypatch.setattr(Recording, "take_records", fail)
    monkeypatch.setattr(type(story.evaluator.faults), "handle", lambda *_: None)
    story.play(20)
    story.play(65, failing(1.0))
    assert len(story.pages()) == 1
    story.act("resolve", story.sent[-1].incident.id)
    story.play(65, failing(1.0))
    assert len(story.pages()) == 2

"""The incidents about slow services that 0.7.0 had open go on after the upgrade."""

import zlib

import msgspec
import pytest

from tests.cfa.detectors.slow.story import SlowStory
from tests.cfa.engine.stored_snapshots import SNAPSHOTS, restore_old
from tests.promises.fixtures.make_slow_snapshot import NOTIFY, SERVICES, UPGRADED_AT, slow

pytestmark = pytest.mark.slow


def upgraded() -> tuple[SlowStory, dict[str, str]]:
    """Return the story, and the ids of its incidents by their severity."""
    story = SlowStory(SERVICES, notify=NOTIFY)
    snapshot, sent = (zlib.decompress((SNAPSHOTS / f"slow_services.{end}").read_bytes()) for end in ("18", "18.sent"))
    messages = msgspec.json.decode(sent)
    story.evaluator = restore_old(story.config.cfa, snapshot)
    story.upgrade(UPGRADED_AT, messages)
    story.slow = slow
    return story, {message["incident"]["severity"]: message["incident"]["id"] for message in messages}


def test_a_ticket_and_a_page_keep_their_ids_and_acknowledgements_until_they_are_resolved():
    story, ids = upgraded()
    story.play(200)
    assert story.sent == []
    incidents = {each.severity: (each.id, each.acknowledged_by) for each in story.evaluator.incidents()}
    assert incidents == {"ticket": (ids["ticket"], "ada"), "page": (ids["page"], "ada")}
    story.recover(100)
    assert {(sent.incident.id, sent.incident.closed_reason) for sent in story.to()} == {
        (name, "recovered") for name in ids.values()
    }
    assert [action for action, _ in story.pager_events("pagerduty")] == ["resolve"] * len(story.to("pagerduty"))


def test_the_ticket_becomes_the_page_when_all_requests_are_slow():
    story, ids = upgraded()
    story.crawl(330, service="api")
    assert [sent.incident.id for sent in story.to() if sent.notify == "trigger"] == [ids["ticket"]]

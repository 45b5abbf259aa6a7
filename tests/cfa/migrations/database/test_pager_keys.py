"""A page that release 85ce5e7f has open in a pager ends under its old key and labels, and wakes nobody again.

The snapshot and the messages were written by that release. In its story, blog and shop have shared a page for a
minute. Only the sitemap of shop fails, and somebody has acknowledged that.
"""

import zlib

import msgspec
import pytest

from tests.cfa.detectors.checks.story import Story
from tests.cfa.engine.stored_snapshots import SNAPSHOTS, restore_old

SERVICES = {
    "blog": {},
    "shop": {"checks": [{"name": name, "url": f"http://shop.example/{name}"} for name in ("sitemap", "pay")]},
}
NOTIFY = [{"pagerduty": {"routing_key": "a" * 32}}, {"alertmanager": "http://alertmanager.test/"}]


def upgraded():
    """Return the story after the upgrade, and the labels that Alertmanager has."""
    story = Story(SERVICES, notify=NOTIFY)
    snapshot, sent = (zlib.decompress((SNAPSHOTS / f"shared_page.{end}").read_bytes()) for end in ("13", "13.sent"))
    story.evaluator = restore_old(story.config.cfa, snapshot)
    messages = msgspec.json.decode(sent)
    story.upgrade(60, messages)
    return story, next(message["labels"] for message in messages if message["destination"] == "alertmanager")


@pytest.mark.slow
def test_the_shared_alert_is_kept_until_its_last_service_recovers():
    story, labels = upgraded()
    story.run(200, lambda probe: probe.check in ("blog", "sitemap"))
    assert story.sent == []
    story.run(30, lambda probe: probe.check == "sitemap")
    update = story.to("alertmanager")[-1]
    assert update.ended == ()
    assert [entry.labels for told in update.told for entry in told.entries] == [labels]
    story.run(30)
    assert [entry.labels for entry in story.to("alertmanager")[-1].ended] == [labels]
    assert [event for sent in story.to("pagerduty") for event in sent.events] == [("update", ""), ("resolve", "")]


def test_a_worse_outage_after_the_upgrade_gets_a_new_key():
    story, _ = upgraded()
    story.run(10, lambda probe: probe.check in ("blog", "sitemap"))
    story.run(10, lambda _: True)
    assert story.to("pagerduty")[-1].events == (("trigger", ".page-2"),)

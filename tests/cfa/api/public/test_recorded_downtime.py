"""What status pages show of recorded downtime, and that their subscribers are not mailed."""

import msgspec
import pytest

from cfa.api.public.summary import page_content
from cfa.customers.subscriptions.topics import topics_of
from fivenines_core.model.status_page import main_page
from tests.cfa.detectors.traffic.story import COUNTED
from tests.cfa.status_story import CountedStory, second_of

pytestmark = pytest.mark.slow

NAMES = ("api", "api/acme", "api/birch")


@pytest.fixture
def story():
    story = CountedStory({"api": {"counters": COUNTED}}, status_pages={"acme": {"services": "api/acme"}})
    story.per_second = dict.fromkeys(("acme", "birch", "cedar"), 20)
    story.play(60)
    return story


def content_of(story, name):
    return page_content(main_page([name]), story.situation(), {})


def test_it_is_a_row_that_disrupts_its_day_however_short_and_can_be_undone(story):
    before = [content_of(story, name) for name in NAMES]
    record_id = story.record("api", 10, seconds=20)
    for name in (*NAMES, "api/idle"):
        content = content_of(story, name)
        (line,) = content.summary.services
        (row,) = line.recorded_downtime
        assert (second_of(row.started_at), second_of(row.ended_at), row.public_reason) == (10, 30, "Our proxy was down")
        assert (row.downtime_seconds, line.downtime_seconds, line.days[-1].state) == (20, 20, "disrupted")
        assert line.state != "disrupted"
        assert b"marker-" not in msgspec.json.encode(content.summary)
        assert b'"ada"' not in msgspec.json.encode(content.summary)
        assert topics_of(content, {}) == {}, "subscribers have no news"
    story.act("undo_record", record_id)
    assert [content_of(story, name) for name in NAMES] == before


def test_that_of_one_tenant_changes_no_other_page(story):
    before = {name: content_of(story, name) for name in NAMES}
    story.record("api/acme", 10, seconds=20)
    assert [name for name in NAMES if content_of(story, name) != before[name]] == ["api/acme"]


def test_it_is_listed_for_as_long_as_its_day_is_shown(story):
    story.record("api", -60 * 86_400, seconds=600)
    story.record("api", -95 * 86_400, seconds=600)
    (line,) = content_of(story, "api").summary.services
    assert [second_of(row.started_at) for row in line.recorded_downtime] == [-60 * 86_400]
    assert (line.days[-61].state, line.downtime_seconds) == ("disrupted", 0)

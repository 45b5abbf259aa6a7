"""After earlier downtime, a page says how much of the budget is left."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from cfa.services.earlier_downtime import look_up
from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.traffic.story import ALL_THREE, failing
from tests.cfa.status_story import CountedStory, StatusStory


def looked_up(story, before):
    uptime = SimpleNamespace(read_ledger=AsyncMock(), calculator=story.calculator)
    return asyncio.run(look_up(story.evaluator, uptime, before))


@pytest.mark.parametrize(
    ("earlier_seconds", "words"),
    [
        (0, "down 40 s; 30 days allow 43 min 12 s"),
        (41 * 60, "down 40 s; 30-day budget: 1 min 32 s left"),
        (43 * 60, "down 40 s; 30-day budget used up"),
    ],
)
def test_the_cost_is_set_against_what_was_left(earlier_seconds, words):
    story = StatusStory({"shop": {"objective": "99.9 %", "page_after": "30s"}})
    story.run(5)
    if earlier_seconds:
        story.record("shop", -86_400, earlier_seconds)
    story.run(20, down("shop"))
    starts = looked_up(story, {})
    story.run(20, down("shop"))
    story.run(120)
    assert f"Cost: {words}" in story.text(story.sent[-1])
    assert looked_up(story, starts) == story.evaluator.recorder.earlier_downtime == {}


@pytest.mark.slow
def test_the_first_page_about_requests_knows_of_earlier_ones():
    story = CountedStory({"api": ALL_THREE})
    story.play(60)
    story.play(300, failing(1, source="servers"))
    story.play(2000)
    story.play(25, failing(1, source="servers"))
    story.situation()
    looked_up(story, {})
    sent = len(story.sent)
    story.play(60, failing(1, source="servers"))
    assert "30-day budget used up" in story.text(story.sent[sent])

"""A message says so if its tenant is over its budget."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from cfa.services.live_parts import LiveParts
from cfa.services.parts_over_budget import OverBudgetReader
from tests.cfa.detectors.traffic.story import ALL_THREE, TrafficStory, failing
from tests.cfa.status_story import CountedStory

pytestmark = pytest.mark.slow


def reader_of(story):
    def parts_of(service):
        uptime = SimpleNamespace(
            refresh=AsyncMock(),
            read_ledger=AsyncMock(return_value=story._ledger),
            calculator=story.calculator,
            known_corrections=(),
        )
        return LiveParts(uptime, service)

    return OverBudgetReader(story.evaluator, parts_of)


@pytest.mark.parametrize(
    ("part", "words"), [("birch", "s (30-day budget used up)"), ("acme", "s (30-day budget: 4 min 19 s)")]
)
def test_the_first_page_knows_of_earlier_outages(part, words):
    story = CountedStory({"api": ALL_THREE})
    story.play(60)
    story.play(300, failing(1, part="birch", source="servers"))
    story.play(100)
    story.play(25, failing(1, part=part))
    story.situation()
    asyncio.run(reader_of(story).poll(0))
    story.play(20, failing(1, part=part))
    assert story.kinds()[-1] == "trigger"
    assert words in story.text(story.sent[-1])


def test_a_second_outage_uses_up_what_the_first_has_left():
    story = CountedStory({"api": ALL_THREE})
    reader = reader_of(story)

    def over_budget_after(seconds, share):
        for _ in range(seconds // 10):
            story.play(10, failing(share, part="birch", source="servers"))
            story.situation()
            asyncio.run(reader.poll(story.second))
        return story.evaluator.recorder.parts_over_budget.get("api")

    story.play(60)
    assert not over_budget_after(220, share=1)
    assert not over_budget_after(180, share=0)
    assert over_budget_after(90, share=1) == {"birch"}


def test_an_outage_that_alone_is_over_the_budget_needs_no_ledger():
    story = TrafficStory()
    story.play(60)
    story.play(300, failing(1, part="birch"))
    story.play(60)
    assert "birch 5 min (30-day budget used up)" in story.text(story.sent[-1])

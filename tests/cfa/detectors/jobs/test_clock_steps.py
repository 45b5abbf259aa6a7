"""A job's interval keeps its length when the clock is set."""

import asyncio

import pytest

from cfa.engine.pings import PingQueue
from fivenines_core.wire.ping import Ping
from tests.cfa.detectors.jobs.story import DAILY, HOUR, NIGHTLY, after_first_run


async def step_the_clock(story, seconds):
    """Let the engine's queue of pings see the clock before and after a step, in which no time passes."""

    async def save(*_):
        pass

    queue = PingQueue(story.evaluator, asyncio.Event(), lambda: story.now, monotonic=lambda: 0.0)
    await queue.step(save)
    story.second += seconds
    await queue.step(save)


@pytest.mark.parametrize("seconds", [-5 * HOUR, -600, 10, 2 * HOUR])
async def test_the_time_until_a_page_stays_the_same(seconds):
    story = after_first_run(DAILY)
    story.wait(HOUR)
    await step_the_clock(story, seconds)
    assert story.job().pages_at - story.now == 24 * HOUR


@pytest.mark.parametrize("seconds", [-600, 2 * HOUR])
async def test_a_cron_job_stays_due_at_its_time_of_day(seconds):
    story = after_first_run(NIGHTLY)
    story.wait(HOUR)
    due_at = story.job().next_due_at
    await step_the_clock(story, seconds)
    assert story.job().next_due_at == due_at


@pytest.mark.parametrize("seconds", [-600, 2 * HOUR])
async def test_a_started_run_keeps_its_grace(seconds):
    story = after_first_run(NIGHTLY)
    story.wait(HOUR)
    story.evaluator.step_jobs([("backup", Ping(kind="start"))], story.now)
    await step_the_clock(story, seconds)
    assert story.job().pages_at - story.now == HOUR


async def test_a_run_that_was_due_in_the_skipped_time_is_excused():
    """The machine may have slept, and the job's ping is then lost."""
    story = after_first_run(DAILY)
    story.wait(20 * HOUR)
    await step_the_clock(story, 8 * HOUR)
    story.wait(20 * HOUR)
    assert story.pages() == []

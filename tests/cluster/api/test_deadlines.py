"""Many requests share one timer, and each has its own deadline."""

import asyncio

import pytest

from cluster.api import deadlines
from cluster.api.deadlines import Deadlines


@pytest.fixture(autouse=True)
def quick(monkeypatch):
    """Looks follow each other at once."""
    monkeypatch.setattr(deadlines, "_CHECK_SECONDS", 0.001)


async def served(limits, seconds, work):
    """As the front runs an operation."""
    task = limits.begin(seconds)
    try:
        return await work
    except asyncio.CancelledError:
        if limits.ran_out(task):
            raise TimeoutError from None
        raise
    finally:
        limits.end(task)


async def test_a_request_past_its_deadline_times_out():
    """Its task continues, and other requests are unaffected."""
    limits, released = Deadlines(), asyncio.Event()
    patient = asyncio.create_task(served(limits, 60.0, released.wait()))
    with pytest.raises(TimeoutError):
        await served(limits, 0.0, asyncio.Event().wait())
    assert asyncio.current_task().cancelling() == 0
    released.set()
    assert await patient


async def test_an_outside_cancellation_is_passed_on():
    """A connection that is closed cancels its request, whatever its deadline says."""
    limits = Deadlines()
    task = asyncio.create_task(served(limits, 60.0, asyncio.Event().wait()))
    await asyncio.sleep(0)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task


async def test_the_timer_runs_only_while_there_are_requests():
    limits = Deadlines()
    for _ in range(2):
        assert await served(limits, 60.0, asyncio.sleep(0, "done")) == "done"
        async with asyncio.timeout(5):
            while limits._timer_is_set:
                await asyncio.sleep(0.001)

"""The timing helpers distinguish real waiting from a stalled machine."""

import asyncio
import time

import pytest

from tests.timing import at_once, stopwatch
from tests.virtual_time import run_virtually


async def test_the_shortest_sleep_counts_as_waiting() -> None:
    """So polling is noticed, whatever its interval."""
    with pytest.raises(AssertionError, match="timer"), at_once(patience_seconds=0.1):
        await asyncio.sleep(0.001)


async def test_a_stall_does_not_count_as_waiting() -> None:
    """This holds for both timers."""
    waited = stopwatch()
    with at_once():
        time.sleep(0.1)  # noqa: ASYNC251 (the stall is the point)
    assert waited() < 0.02


def test_a_wait_counts_in_full() -> None:
    """Where nothing stalls, the stopwatch agrees with the clock."""

    async def story() -> float:
        waited = stopwatch()
        await asyncio.sleep(1.234)
        return waited()

    assert run_virtually(story) == pytest.approx(1.234)

"""Running a component on its own event loop in the same process."""

import asyncio
import threading
import time

import pytest

from fivenines.embedded.loop_thread import run_in_own_loop


async def test_it_keeps_running_while_others_compute_and_ends_when_cancelled() -> None:
    """It says when it is ready, and cleans up before whoever cancelled it goes on."""
    beats: list[float] = []
    ended = threading.Event()

    async def beating(ready: asyncio.Event) -> None:
        ready.set()
        try:
            while True:
                beats.append(time.monotonic())
                await asyncio.sleep(0.001)
        finally:
            ended.set()

    ready = asyncio.Event()
    task = asyncio.create_task(run_in_own_loop(beating, ready))
    await asyncio.wait_for(ready.wait(), 60)
    before = len(beats)
    while len(beats) < before + 10:  # this loop does nothing else meanwhile
        time.sleep(0.001)  # noqa: ASYNC251 (it is blocked on purpose)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert ended.is_set()


async def test_its_error_is_raised_where_it_was_started() -> None:
    async def failing(_: asyncio.Event) -> None:
        raise OSError("address in use")

    with pytest.raises(OSError, match="address in use"):
        await run_in_own_loop(failing, asyncio.Event())

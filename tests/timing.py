"""Timing assertions that hold on a busy machine, where wall time includes waiting for the CPU."""

import asyncio
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from unittest.mock import patch

TICK_SECONDS = 0.005


@contextmanager
def at_once(patience_seconds: float = 20.0) -> Iterator[None]:
    """Assert that the block waits for no timer, however short.

    The loop's clock is stopped, so a wait fails at the timeout.
    """
    loop = asyncio.get_running_loop()
    clock, stopped_at, give_up_at = loop.time, loop.time(), time.monotonic() + patience_seconds
    with patch.object(loop, "time", lambda: stopped_at if time.monotonic() < give_up_at else clock()):
        yield
    assert time.monotonic() < give_up_at, "it waited for a timer"


def stopwatch() -> Callable[[], float]:
    """Start a stopwatch, and return a function that stops it and gives the seconds.

    Time in which the loop was stalled is left out, so it shows waits for a timeout or a peer, but not code that blocks
    the loop.
    """
    loop = asyncio.get_running_loop()
    seconds, last = 0.0, loop.time()

    def count() -> None:
        nonlocal seconds, last
        now = loop.time()
        seconds, last = seconds + min(now - last, 2 * TICK_SECONDS), now

    def tick() -> None:
        nonlocal timer
        count()
        timer = loop.call_later(TICK_SECONDS, tick)

    def stop() -> float:
        timer.cancel()
        count()
        return seconds

    timer = loop.call_later(TICK_SECONDS, tick)
    return stop

"""Spread the work on many responses over iterations of the event loop, so that it adds up to no stall (shell).

Work is added up in a *turn*. Once it reaches ``TURN_STEPS``, further callers wait until the loop's next iteration has
reset the count, so that other tasks run in between.

Work is counted in the steps of :mod:`canary.patterns.cost` rather than timed, which keeps simulations repeatable.
"""

import asyncio
from dataclasses import dataclass
from functools import lru_cache

TURN_STEPS = 1_000_000
"""A few milliseconds."""


@dataclass(slots=True)
class _Turn:
    steps: float = 0

    def end(self) -> None:
        self.steps = 0


@lru_cache(maxsize=1)
def _turn_of(_loop: asyncio.AbstractEventLoop) -> _Turn:
    """Return the loop's one counter. The cache keeps it, and replaces it when another loop asks."""
    return _Turn()


async def take_turn(steps: float) -> None:
    """Return when the caller may do that much work, which is at once unless this iteration has had its share."""
    while _turn_of(asyncio.get_running_loop()).steps >= TURN_STEPS:
        await asyncio.sleep(0)
    count_steps(steps)


def count_steps(steps: float) -> None:
    """Add work to the current turn."""
    loop = asyncio.get_running_loop()
    turn = _turn_of(loop)
    turn.steps += steps
    if turn.steps >= TURN_STEPS:
        loop.call_soon(turn.end)

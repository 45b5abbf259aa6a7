"""Limit the share of time that goes into work for visitors (shell).

Anybody may open a status page, and in ``fivenines up`` the console shares its event loop with the alarm engine.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterator

SHARE = 0.2
SAVED_SECONDS = 2.0
"""Up to this much idle time is saved as credit for later work, so that the visitors of a quiet console never wait."""
LONGEST_PAUSE_SECONDS = 2.0
"""Without this limit, one request that timed out would hold up all pages long after the alarm engine is back."""


class TimeBudget:
    """A queue for one kind of work, which pauses whenever that work has taken more than :data:`SHARE` of the time."""

    def __init__(self) -> None:
        self._lock = asyncio.Lock()
        self._paused_until = float("-inf")

    @contextlib.asynccontextmanager
    async def turn(self) -> AsyncIterator[None]:
        """Wait for those who came earlier, and for the end of the pause."""
        async with self._lock:
            await asyncio.sleep(max(0.0, self._paused_until - now()))
            yield

    def spend(self, seconds: float) -> None:
        """Record work that has just been done.

        With a share of 0.2, work of 0.1 s uses up 0.5 s, so the end of the pause moves on by that much. After a quiet
        time, that end lies in the past and nobody waits.
        """
        start = max(self._paused_until, now() - SAVED_SECONDS)
        self._paused_until = min(start + seconds / SHARE, now() + LONGEST_PAUSE_SECONDS)

    @contextlib.contextmanager
    def spending(self) -> Iterator[None]:
        """Record the time that the block takes."""
        started_at = now()
        try:
            yield
        finally:
            self.spend(now() - started_at)


def now() -> float:
    """Return the event loop's time."""
    return asyncio.get_running_loop().time()

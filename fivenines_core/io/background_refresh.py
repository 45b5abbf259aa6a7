"""Refresh a value in the background, so that a slow source delays no request for long (shell)."""

import asyncio
import time
from collections.abc import Coroutine
from math import inf
from typing import Any


class BackgroundRefresh:
    """Runs one refresh at a time. Its owner keeps the latest result, and serves that while a refresh takes long.

    The owner calls :meth:`start` when a refresh is due, and :meth:`rest` to set the pause before the next one.
    ``wait_seconds`` is the limit of :meth:`wait_briefly`.
    """

    def __init__(self, wait_seconds: float = 0.0) -> None:
        self._wait_seconds = wait_seconds
        self._task: asyncio.Task[None] | None = None
        self._started_at = -inf
        self._due_at = -inf

    @property
    def is_due(self) -> bool:
        """True if no refresh is running, and the rest is over."""
        return self.has_been_due_for(0.0)

    def has_been_due_for(self, seconds: float) -> bool:
        """Return True if no refresh is running, and the rest ended at least so many seconds ago."""
        is_running = self._task is not None and not self._task.done()
        return not is_running and time.monotonic() >= self._due_at + seconds

    def start(self, refresh: Coroutine[Any, Any, None]) -> None:
        """Start a refresh, which must be due."""
        self._started_at = time.monotonic()
        self._task = asyncio.create_task(refresh)

    def rest(self, seconds: float) -> None:
        """Let no further refresh be due for so many seconds from now."""
        self._due_at = time.monotonic() + seconds

    async def wait_briefly(self) -> None:
        """Wait for a running refresh. The limit counts from its start, so that it does not delay every later request."""
        await self.wait(self._started_at + self._wait_seconds - time.monotonic())

    async def wait(self, seconds: float | None = None) -> None:
        """Wait for a running refresh, by default however long it takes."""
        if self._task is not None and not self._task.done():
            await asyncio.wait({self._task}, timeout=seconds)

    async def close(self) -> None:
        """Cancel a running refresh."""
        if self._task is not None:
            self._task.cancel()
        await self.wait()

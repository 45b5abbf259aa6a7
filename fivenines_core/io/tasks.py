"""Wait for asyncio's tasks, and end them (shell)."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from typing import Any


async def wait_at_most(seconds: float | None, awaited: Awaitable[object]) -> None:
    """Wait for ``awaited``, but cancel it and return after ``seconds``. None sets no limit."""
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await awaited


async def repeat_forever(work: Callable[[], Awaitable[object]], pause_seconds: float) -> None:
    """Do ``work`` now, and again after each pause, until cancelled."""
    while True:
        await work()
        await asyncio.sleep(pause_seconds)


async def cancel_and_wait(*tasks: asyncio.Future[Any]) -> None:
    """Cancel the tasks and wait until they have ended. Their errors are dropped."""
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


@asynccontextmanager
async def in_background(work: Coroutine[Any, Any, object], name: str) -> AsyncIterator[None]:
    """Run ``work`` as a task during the block, then cancel it and wait until it has ended."""
    task = asyncio.create_task(work, name=name)
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task])


class Signal:
    """Wakes all tasks that are waiting at the moment."""

    def __init__(self) -> None:
        self._event = asyncio.Event()

    def fire(self) -> None:
        """Wake the waiting tasks."""
        event, self._event = self._event, asyncio.Event()
        event.set()

    async def wait(self, seconds: float | None = None) -> None:
        """Wait for the signal, or for ``seconds``. None sets no limit."""
        await wait_at_most(seconds, self._event.wait())

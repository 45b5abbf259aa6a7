"""Run a component on its own event loop in a thread, so that other components' computation cannot delay it (shell)."""

import asyncio
import contextlib
from collections.abc import Callable, Coroutine
from typing import Any

type Run = Callable[[asyncio.Event], Coroutine[Any, Any, None]]


async def run_in_own_loop(run: Run, ready: asyncio.Event) -> None:
    """Run ``run`` on a new event loop in a thread, until it ends or this call is cancelled.

    An error from ``run`` is raised here. When ``run`` sets the event that it is passed, ``ready`` is set.
    """
    caller_loop = asyncio.get_running_loop()
    thread_loop = type(caller_loop)()
    task = thread_loop.create_task(run(_CrossThreadEvent(caller_loop, ready)))

    def run_loop() -> None:
        try:
            with contextlib.suppress(asyncio.CancelledError):
                thread_loop.run_until_complete(task)
            thread_loop.run_until_complete(thread_loop.shutdown_default_executor())
        finally:
            thread_loop.close()

    thread = caller_loop.run_in_executor(None, run_loop)
    try:
        await asyncio.shield(thread)
    except asyncio.CancelledError:
        with contextlib.suppress(RuntimeError):  # the loop has just closed
            thread_loop.call_soon_threadsafe(task.cancel)
        await thread
        raise


class _CrossThreadEvent(asyncio.Event):
    """An event whose ``set`` is forwarded to an event on another thread's loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop, ready: asyncio.Event) -> None:
        super().__init__()
        self._waiter_loop, self._ready = loop, ready

    def set(self) -> None:
        """Set the other thread's event."""
        self._waiter_loop.call_soon_threadsafe(self._ready.set)

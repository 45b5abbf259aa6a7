"""Enforce the deadlines of many requests with one shared timer (shell).

A timer for each request would cost more than checking its signature.
"""

import asyncio

_CHECK_SECONDS = 0.25


class Deadlines:
    """Cancels each task within a quarter of a second of its deadline. It may be created before the loop runs."""

    def __init__(self) -> None:
        self._deadlines: dict[asyncio.Task[object], float] = {}
        self._cancelled: set[asyncio.Task[object]] = set()
        self._timer_is_set = False
        self._loop: asyncio.AbstractEventLoop | None = None

    def begin(self, seconds: float) -> asyncio.Task[object]:
        """Give the current task a deadline, and return the task. The caller must pass it to :meth:`end`."""
        if self._loop is None:
            self._loop = asyncio.get_running_loop()
        loop = self._loop
        task = asyncio.current_task(loop)
        assert task is not None
        self._deadlines[task] = loop.time() + seconds
        if not self._timer_is_set:
            self._timer_is_set = True
            loop.call_later(_CHECK_SECONDS, self._cancel_overdue, loop)
        return task

    def end(self, task: asyncio.Task[object]) -> None:
        """Remove the task's deadline."""
        self._deadlines.pop(task, None)
        self._cancelled.discard(task)

    def ran_out(self, task: asyncio.Task[object]) -> bool:
        """Return True, and withdraw the cancellation, if this deadline alone cancelled ``task``."""
        # ``uncancel`` returns how many cancellations remain, such as one from a shutdown.
        return task in self._cancelled and task.uncancel() <= 0

    def _cancel_overdue(self, loop: asyncio.AbstractEventLoop) -> None:
        now = loop.time()
        for task, deadline in self._deadlines.items():
            if deadline < now and task not in self._cancelled:
                self._cancelled.add(task)
                task.cancel()
        self._timer_is_set = bool(self._deadlines)
        if self._timer_is_set:
            loop.call_later(_CHECK_SECONDS, self._cancel_overdue, loop)

"""Processes that share one virtual event loop, and can each be stopped and continued as by a signal."""

import asyncio
from collections.abc import Callable, Coroutine
from contextvars import ContextVar, copy_context
from heapq import heappop

from fivenines.practice.simulated_store.networked_loop import NetworkedLoop

PROCESS: ContextVar[str] = ContextVar("process", default="")
"""The name of the process to which a task or a timer belongs. Whatever it starts inherits the name."""


class PausableLoop(NetworkedLoop):
    """A loop that holds back the callbacks of stopped processes, while their clocks go on."""

    def __init__(self) -> None:
        super().__init__()
        self.held: dict[str, list] = {}

    def _run_once(self) -> None:
        if self.held:
            ready, timers = self._ready, self._timers
            if not ready and not self._stopping:
                self._advance_to_next_timer()
            while timers and timers[0][0] <= self._now:
                ready.append(heappop(timers)[2])
            for _ in range(len(ready)):
                handle = ready.popleft()
                self.held.get(handle.context.get(PROCESS), ready).append(handle)
            if not ready:
                return
        super()._run_once()


class Process:
    """One program through all of its runs. Whoever stops or pauses it holds ``lock``."""

    def __init__(self, name: str) -> None:
        self.name, self.lock = name, asyncio.Lock()
        self._loop = asyncio.get_running_loop()
        self._context = copy_context()
        self._context.run(PROCESS.set, name)
        self._task: asyncio.Task | None = None
        self._unpaused = asyncio.Event()
        self._unpaused.set()

    @property
    def is_running(self) -> bool:
        """False from the end of a run until the next start."""
        return self._task is not None

    def pause(self) -> None:
        """Stop as by SIGSTOP."""
        self._loop.held[self.name] = []
        self._unpaused.clear()

    def resume(self) -> None:
        """Go on as by SIGCONT."""
        self._loop._ready.extend(self._loop.held.pop(self.name))
        self._unpaused.set()

    async def unpaused(self) -> None:
        """Wait as a request in the socket of a stopped process does."""
        await self._unpaused.wait()

    def _spawn(self, work: Coroutine) -> None:
        self._task = self._loop.create_task(work, context=self._context.copy())

    def _call(self, function: Callable, *args, after: float = 0.0) -> None:
        self._loop.call_later(after, function, *args, context=self._context.copy())

    async def _cancel(self) -> None:
        """End the run in an orderly way. Raises what ended it earlier."""
        task, self._task = self._task, None
        task.cancel()
        await asyncio.wait([task])
        if not task.cancelled():
            task.result()

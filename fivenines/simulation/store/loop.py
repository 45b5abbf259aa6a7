"""Virtual time: an asyncio event loop that never waits (shell).

When nothing is ready, the clock jumps to the next timer: an hour of sleeping costs nothing, and the same program runs the same
way every time, timers that are due together in the order in which they were asked for. Nothing real may get in: threads and
sockets are refused, and a loop in which nothing can ever happen again says so instead of hanging.

Of asyncio's loop the core is replaced (``call_soon``, ``call_at``, one turn), because half of a run's time is spent in it: a heap
of plain tuples instead of handles that are compared in Python, no selector, no debugging.
"""

import asyncio
import contextvars
import itertools
from collections import deque
from collections.abc import Callable
from heapq import heappop, heappush
from typing import Any, Never

import msgspec

STARTS_AT = 1000.0
"""Virtual seconds at which a loop begins: zero is what careless code takes for "never"."""


class NothingWillHappen(Exception):
    """Every task waits for something that nobody can bring about."""


class _Handle(msgspec.Struct, eq=False):
    """What asyncio's handles do, at a fraction of their cost."""

    callback: Callable[..., object] | None
    args: tuple[Any, ...]
    context: contextvars.Context

    def cancel(self) -> None:
        self.callback, self.args = None, ()

    def cancelled(self) -> bool:
        return self.callback is None


class VirtualLoop(asyncio.BaseEventLoop):
    """An event loop on a counter; ``loop.time()`` is virtual seconds."""

    _ready: deque[_Handle]
    _stopping: bool

    def __init__(self) -> None:
        super().__init__()
        self._now = STARTS_AT
        self._timers: list[tuple[float, int, _Handle]] = []
        self._order = itertools.count()

    def time(self) -> float:
        """Virtual seconds since an arbitrary beginning."""
        return self._now

    def call_soon(  # type: ignore[override]  # its arguments are not checked here
        self, callback: Callable[..., object], *args: Any, context: contextvars.Context | None = None
    ) -> _Handle:
        """See asyncio."""
        handle = _Handle(callback, args, contextvars.copy_context() if context is None else context)
        self._ready.append(handle)
        return handle

    def call_at(  # type: ignore[override]
        self, when: float, callback: Callable[..., object], *args: Any, context: contextvars.Context | None = None
    ) -> _Handle:
        """See asyncio."""
        timer = _Handle(callback, args, contextvars.copy_context() if context is None else context)
        heappush(self._timers, (when, next(self._order), timer))
        return timer

    def call_later(  # type: ignore[override]
        self, delay: float, callback: Callable[..., object], *args: Any, context: contextvars.Context | None = None
    ) -> _Handle:
        """See asyncio."""
        return self.call_at(self._now + delay, callback, *args, context=context)

    def _run_once(self) -> None:
        """One turn: what is ready; or else what is due next, whenever that is."""
        ready, timers = self._ready, self._timers
        if not ready and not self._stopping:
            self._jump()
        while timers and timers[0][0] <= self._now:
            ready.append(heappop(timers)[2])
        for _ in range(len(ready)):
            handle = ready.popleft()
            if handle.callback is None:
                continue
            try:
                handle.context.run(handle.callback, *handle.args)
            except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001 (as asyncio does)
                self.call_exception_handler(
                    {"message": f"Exception in callback {handle.callback!r}", "exception": error}
                )

    def _jump(self) -> None:
        timers = self._timers
        while timers and timers[0][2].callback is None:
            heappop(timers)
        if not timers:
            raise NothingWillHappen(f"at {self._now:.3f} s nothing is due, and nobody else is there to wake anyone")
        self._now = max(self._now, timers[0][0])

    def call_soon_threadsafe(self, callback: Callable[..., object], *args: Any) -> _Handle:  # type: ignore[override]
        """Only an interrupt from the keyboard asks for this, and nobody sleeps who would have to be woken."""
        return self.call_soon(callback, *args)

    def run_in_executor(self, executor: Any, func: Callable[..., Any], *args: Any) -> Never:  # type: ignore[override]  # noqa: ARG002
        """Refused: a thread would bring real time in."""
        raise RuntimeError(f"{func!r} wants a thread; a simulation has none (give the node a simulated Worker)")


def run_virtually(main: Callable[[], Any]) -> Any:
    """Run the coroutine that ``main`` makes to its end on a loop of its own; its result."""
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        return runner.run(main())

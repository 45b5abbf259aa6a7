"""An asyncio event loop that runs in virtual time and never sleeps (shell).

When nothing is ready, the clock jumps to the next timer, so an hour of sleeping costs nothing. Runs are deterministic:
timers that are due together fire in the order in which they were set. Threads and real sockets are rejected, and a
deadlock raises an exception instead of hanging.

The core of asyncio's loop (``call_soon``, ``call_at`` and one iteration) is replaced, because half of a run's time is
spent there. This one uses a heap of plain tuples instead of handles compared in Python, and has no selector and no
debug mode.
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
"""The virtual time at which a loop starts. It is not zero, which careless code treats as "never"."""


class DeadlockError(Exception):
    """Every task is waiting, and no timer is pending that could wake one."""


class _Handle(msgspec.Struct, eq=False):
    """A much cheaper replacement for asyncio's callback handles."""

    callback: Callable[..., object] | None
    args: tuple[Any, ...]
    context: contextvars.Context

    def cancel(self) -> None:
        self.callback, self.args = None, ()

    def cancelled(self) -> bool:
        return self.callback is None


class VirtualLoop(asyncio.BaseEventLoop):
    """An event loop whose ``time()`` is a counter of virtual seconds."""

    _ready: deque[_Handle]
    _stopping: bool

    def __init__(self) -> None:
        super().__init__()
        self._now = STARTS_AT
        self._timers: list[tuple[float, int, _Handle]] = []
        """A heap of (due time, sequence number, handle)."""
        self._order = itertools.count()

    def time(self) -> float:
        """Return the virtual seconds since an arbitrary origin."""
        return self._now

    def call_soon(  # type: ignore[override]  # its arguments are not checked here
        self, callback: Callable[..., object], *args: Any, context: contextvars.Context | None = None
    ) -> _Handle:
        """Schedule the callback for the next iteration."""
        handle = _Handle(callback, args, contextvars.copy_context() if context is None else context)
        self._ready.append(handle)
        return handle

    def call_at(  # type: ignore[override]
        self, when: float, callback: Callable[..., object], *args: Any, context: contextvars.Context | None = None
    ) -> _Handle:
        """Schedule the callback at the virtual time ``when``."""
        timer = _Handle(callback, args, contextvars.copy_context() if context is None else context)
        heappush(self._timers, (when, next(self._order), timer))
        return timer

    def call_later(  # type: ignore[override]
        self, delay: float, callback: Callable[..., object], *args: Any, context: contextvars.Context | None = None
    ) -> _Handle:
        """Schedule the callback after ``delay`` virtual seconds."""
        return self.call_at(self._now + delay, callback, *args, context=context)

    def _run_once(self) -> None:
        """Run the callbacks that are ready, first advancing the clock to the next timer if there are none."""
        ready, timers = self._ready, self._timers
        if not ready and not self._stopping:
            self._advance_to_next_timer()
        # ``timers[0]`` is the earliest timer: ``[0]`` of it is its due time, and ``[2]`` its handle.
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

    def _advance_to_next_timer(self) -> None:
        timers = self._timers
        while timers:
            due_at, _, handle = timers[0]
            if handle.callback is not None:
                self._now = max(self._now, due_at)
                return
            heappop(timers)  # it was cancelled
        raise DeadlockError(f"at {self._now:.3f} s no timer is due and every task is waiting, which is a deadlock")

    def call_soon_threadsafe(self, callback: Callable[..., object], *args: Any) -> _Handle:  # type: ignore[override]
        """Schedule the callback like ``call_soon``. Only Ctrl-C calls this, and the loop never needs waking."""
        return self.call_soon(callback, *args)

    def run_in_executor(self, executor: Any, func: Callable[..., Any], *args: Any) -> Never:  # type: ignore[override]  # noqa: ARG002
        """Raise RuntimeError, because a thread would let real time into the simulation."""
        raise RuntimeError(f"{func!r} wants a thread; a simulation has none (give the node a simulated Worker)")

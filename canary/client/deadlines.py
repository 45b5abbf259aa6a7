"""Enforce the deadlines of many probe attempts with a single timer (shell).

Setting and cancelling a timer per attempt would cost more than signing the request. The timer is set for the earliest
pending deadline, so deadlines are exact and never fire early. If all have the same length, it is set once per deadline
period rather than once per attempt. Each new attempt removes a few finished ones from the heap.
"""

import asyncio
import heapq
from collections.abc import Callable
from time import monotonic
from typing import Final

TIMER_MARGIN_SECONDS = 0.0005
"""uvloop rounds timers to milliseconds. Without this margin, it would wake early and spin."""
_DEADLINE: Final = 0
_GUARD: Final = 2
"""The positions in an entry of the heap."""


class DeadlineGuard:
    """One attempt's deadline. Call :meth:`end` when the attempt is over, whatever its outcome."""

    __slots__ = ("cancel", "fired", "stood_still")

    def __init__(self, cancel: Callable[[], object] | None, stood_still: float = 0.0) -> None:
        self.stood_still = stood_still
        """The time of the loop's stalls so far that the deadline already allows for."""
        self.cancel = cancel
        """The callback that cancels the attempt; None once it is over."""
        self.fired = False

    def end(self) -> None:
        """Disarm the deadline."""
        self.cancel = None

    def fire(self) -> None:
        """Cancel the attempt if it is still running."""
        cancel, self.cancel = self.cancel, None
        if cancel is not None:
            self.fired = True
            cancel()

    def ran_out(self) -> bool:
        """Return True if this deadline alone caused the cancellation that the task caught, and uncancel the task."""
        task = asyncio.current_task()
        return self.fired and task is not None and task.uncancel() <= 0


class Deadlines:
    """All deadlines of one event loop, in monotonic seconds.

    ``stood_still`` returns the time of all stalls of the loop so far. Each deadline is extended by those that it spans.
    A *stall* is a time in which the event loop did not run. The default, ``float``, always returns 0.0.
    """

    def __init__(self, stood_still: Callable[[], float] = float) -> None:
        self._stood_still = stood_still
        self._heap: list[tuple[float, int, DeadlineGuard]] = []
        """Each deadline, a sequence number that breaks ties, and the guard. Named tuples would cost too much here."""
        self._sequence = 0
        self._timer: asyncio.TimerHandle | None = None
        self._timer_at = 0.0

    def begin(self, deadline: float) -> DeadlineGuard:
        """Cancel the running task at ``deadline``, unless the returned guard is ended first."""
        task = asyncio.current_task()
        return self.call(deadline, task.cancel if task else None)

    def call(self, deadline: float, cancel: Callable[[], object] | None) -> DeadlineGuard:
        """Call ``cancel`` at ``deadline``, unless the returned guard is ended first."""
        guard, heap = DeadlineGuard(cancel, self._stood_still()), self._heap
        self._sequence += 1
        if heap and heap[0][_GUARD].cancel is None:  # the earliest attempt is over, so the new one takes its place
            heapq.heapreplace(heap, (deadline, self._sequence, guard))
            if heap[0][_GUARD].cancel is None:  # remove one more than was added, so that a stall's backlog shrinks
                heapq.heappop(heap)
        else:
            heapq.heappush(heap, (deadline, self._sequence, guard))
        if self._timer is None or deadline < self._timer_at:
            self._set(deadline)
        return guard

    def _set(self, deadline: float) -> None:
        """Set the timer to fire at ``deadline``, replacing any earlier setting."""
        if self._timer is not None:
            self._timer.cancel()
        self._timer_at = deadline
        seconds = max(0.0, deadline - monotonic()) + TIMER_MARGIN_SECONDS
        self._timer = asyncio.get_running_loop().call_later(seconds, self._fire_due)

    def _fire_due(self) -> None:
        """Cancel overdue attempts and discard finished ones."""
        self._timer = None
        heap, now, stood_still = self._heap, monotonic(), self._stood_still()
        while heap and (heap[0][_DEADLINE] <= now or heap[0][_GUARD].cancel is None):
            deadline, sequence, guard = heapq.heappop(heap)
            if guard.cancel is not None and stood_still > guard.stood_still:
                heapq.heappush(heap, (deadline + stood_still - guard.stood_still, sequence, guard))
                guard.stood_still = stood_still
            else:
                guard.fire()
        if heap:
            self._set(heap[0][_DEADLINE])

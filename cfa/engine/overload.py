"""Decide from the stalls of the alarm engine's event loop whether its machine cannot keep up (pure).

A *stall* is the time by which a timer is late. Unlike the load average, it also shows a container's CPU limit and
swapping, and it ignores load that does fivenines no harm. All times are monotonic.
"""

from collections import deque
from math import inf
from typing import NamedTuple

START_SECONDS = 30.0
"""Stalls that begin this soon after the start are those of loading code and of reading the backlog."""
MIN_STALL_SECONDS = 0.1
WINDOW_SECONDS = 30.0
BEGIN_SHARE = 0.25
"""An overload begins when stalls have taken this share of the window."""
END_SHARE = 0.1
CALM_SECONDS = 30.0
"""An overload ends when the share has been below ``END_SHARE`` for this long."""


class _Stall(NamedTuple):
    ended_at: float
    seconds: float


class OverloadRule:
    """The recent stalls of one event loop, and what follows from them."""

    def __init__(self, started_at: float) -> None:
        self._started_at = started_at
        self._stalls: deque[_Stall] = deque()
        self._last_busy_at = -inf
        self.is_overloaded = False

    def record(self, due_at: float, woke_at: float) -> None:
        """Record when a timer was due, and when it ran."""
        late_seconds = woke_at - due_at
        if late_seconds >= MIN_STALL_SECONDS and due_at >= self._started_at + START_SECONDS:
            self._stalls.append(_Stall(woke_at, late_seconds))
        # The window ends where this stall began, so that a long one does not push out those before it.
        while self._stalls and self._stalls[0].ended_at < due_at - WINDOW_SECONDS:
            self._stalls.popleft()

        share = self._stalled_share()
        if share >= END_SHARE:
            self._last_busy_at = woke_at
        if share >= BEGIN_SHARE:
            self.is_overloaded = True
        elif woke_at - self._last_busy_at >= CALM_SECONDS:
            self.is_overloaded = False

    def _stalled_share(self) -> float:
        lengths = [stall.seconds for stall in self._stalls]
        # The longest is left out, because a single pause, as of a virtual machine that is moved, is no overload.
        return (sum(lengths) - max(lengths, default=0.0)) / WINDOW_SECONDS

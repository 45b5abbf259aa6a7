"""Remember when a canary's event loop stood still, and keep that time from counting against a service (pure).

A stall spoils only the probes that it can explain. If every stall spoiled every probe in flight, a busy machine would
never report a service that hangs.
"""

from collections import deque
from typing import NamedTuple

NOTICED_SECONDS = 0.025
"""Shorter stalls are ordinary scheduling, and are not recorded."""
LONG_SECONDS = 0.25
"""A stall of this length is left out of the latency of the probes in flight."""
LAG_TICK_SECONDS = 0.1
"""The loop is watched at this interval, so a stall may have begun this long before it was noticed."""
STOOD_STILL_SECONDS = 5.0
"""After a stall of this length, the server has probably closed the connection, and any response is out of date."""
MAX_LOST_RATIO = 0.25
"""A timeout counts if stalls took at most this part of the probe's time."""
KEEP_SECONDS = 60.0


class Stall(NamedTuple):
    """A stall between two monotonic times. ``seconds`` includes any time for which the machine was suspended."""

    start: float
    end: float
    seconds: float


class StallLog:
    """The recent stalls of one event loop, oldest first."""

    def __init__(self) -> None:
        self._stalls: deque[Stall] = deque()

    def record(self, expected: float, woke: float, suspended: float = 0.0) -> None:
        """Record that the loop was due to wake at ``expected`` and woke at ``woke``.

        ``suspended`` is additional time for which the machine slept and its monotonic clock stood still.
        """
        stalls, seconds = self._stalls, woke - expected + suspended
        if seconds > NOTICED_SECONDS:
            if stalls and expected < stalls[-1].end:  # the same stall, seen again by a later probe
                earlier = stalls.pop()
                expected, woke = min(expected, earlier.start), max(woke, earlier.end)
                seconds = max(seconds, earlier.seconds)
            stalls.append(Stall(expected, woke, seconds))
        while stalls and stalls[0].end < woke - KEEP_SECONDS:
            stalls.popleft()

    def lost_seconds(self, start: float, end: float, min_seconds: float = 0.0) -> float:
        """Return how much of ``[start, end]`` may lie in stalls of at least ``min_seconds``."""
        return self._overlap(start, end, min_seconds, LAG_TICK_SECONDS)

    def _overlap(self, start: float, end: float, min_seconds: float = 0.0, unseen: float = 0.0) -> float:
        lost = 0.0
        for stall in reversed(self._stalls):
            if stall.end <= start:
                break
            if stall.seconds >= min_seconds and stall.start < end:
                lost += min(end, stall.end) - max(start, stall.start - unseen)
        return lost

    def explains_failure(self, start: float, end: float, *, is_timeout: bool) -> bool:
        """Return True if stalls may have caused the failure of a probe that ran from ``start`` to ``end``."""
        if self._overlap(start, end, STOOD_STILL_SECONDS):
            return True
        return is_timeout and self._overlap(start, end) > MAX_LOST_RATIO * (end - start)

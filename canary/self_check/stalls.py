"""Remember when a canary's event loop stood still, and keep that time from counting against a service (pure).

A check's deadline is extended by the time of each stall, so a busy machine still reports a service that hangs. A stall
never puts a check's response or refusal in doubt.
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
"""After a stall of this length, the server may have closed the connection."""
MAX_LOST_RATIO = 0.25
"""A timeout counts if the probe lost at most this part of its time to stalls."""
KEEP_SECONDS = 60.0


class Stall(NamedTuple):
    """A stall between two monotonic times. ``seconds`` includes any time for which the machine was suspended."""

    start: float
    end: float
    seconds: float

    @property
    def likely_seconds(self) -> float:
        """An estimate of its full length on the monotonic clock.

        ``start`` is when the loop was due to wake, and on average the stall began half a tick before that. At most the
        noticed length is added for this, so a noticed stall of 30 ms counts as 60 ms, and one of 200 ms as 250 ms.
        """
        noticed = self.end - self.start
        return noticed + min(noticed, LAG_TICK_SECONDS / 2)


class StallLog:
    """The recent stalls of one event loop, oldest first. ``total_seconds`` is the time of all stalls so far."""

    def __init__(self) -> None:
        self._stalls: deque[Stall] = deque()
        self.total_seconds = 0.0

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
                self.total_seconds -= earlier.likely_seconds
            stalls.append(Stall(expected, woke, seconds))
            self.total_seconds += stalls[-1].likely_seconds
        while stalls and stalls[0].end < woke - KEEP_SECONDS:
            stalls.popleft()

    def lost_seconds(self, start: float, end: float, min_seconds: float = 0.0) -> float:
        """Return how much of ``[start, end]`` may lie in stalls of at least ``min_seconds``."""
        return self._overlap(start, end, min_seconds, LAG_TICK_SECONDS)

    def _overlap(self, start: float, end: float, min_seconds: float = 0.0, unseen: float = 0.0) -> float:
        """Return the time of ``[start, end]`` in stalls, as if each had begun ``unseen`` seconds earlier."""
        lost = 0.0
        for stall in reversed(self._stalls):
            if stall.end <= start:
                break
            if stall.seconds >= min_seconds and stall.start < end:
                lost += min(end, stall.end) - max(start, stall.start - unseen)
        return lost

    def explains_failure(self, start: float, end: float, *, is_timeout: bool) -> bool:
        """Return True if stalls may have caused the failure of a request whose deadline was not extended."""
        if self.has_stood_still(start, end):
            return True
        return is_timeout and self._overlap(start, end) > MAX_LOST_RATIO * (end - start)

    def explains_timeout(self, start: float, end: float, timeout_seconds: float) -> bool:
        """Return True if stalls took too much of a check's timeout, even after its deadline was extended for them.

        Suppose that a probe with a timeout of 4 s ends after 5 s, of which 3 s were stalls. The extension has made up
        for 1 s. The other 2 s are more than a quarter of the timeout, so the stalls explain it.
        """
        planned = min(end - start, timeout_seconds)
        extension = end - start - planned
        return self._overlap(start, end) - extension > MAX_LOST_RATIO * planned

    def has_stood_still(self, start: float, end: float, seconds: float = 0.0) -> bool:
        """Return True if one stall in this time was of at least ``seconds``, and long enough to lose a connection."""
        return self._overlap(start, end, max(STOOD_STILL_SECONDS, seconds)) > 0

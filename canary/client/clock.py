"""A canary host's UTC wall clock, including any skew injected as a fault (shell).

All durations in the canary are differences of ``time.monotonic()``, because the event loop's clock may have only
millisecond resolution.
"""

import time
from collections.abc import Callable
from math import inf

MIN_STEP_SECONDS = 1.0


class Clock:
    """Converts monotonic time to UTC epoch seconds, by adding the offset between the two clocks.

    The offset is measured again each second, to follow a *step*: a jump of the system clock against the monotonic one,
    because it was set or the machine slept. A time from before the latest step is converted with the old offset if the
    step went forward. Otherwise a probe in flight would be dated in the time that was skipped, and count as downtime
    there.

    ``skew`` returns the injected error in seconds; the default, ``float``, always returns 0.0. ``utc_now`` replaces the
    system clock.
    """

    def __init__(self, skew: Callable[[], float] = float, utc_now: Callable[[], float] | None = None) -> None:
        self._skew = skew
        self._utc_now = utc_now or time.time
        self._read_at = time.monotonic()
        self._offset = self._utc_now() - self._read_at
        self._last_read_before_step, self._forward_step_seconds = -inf, 0.0

    def wall(self, monotonic: float | None = None) -> float:
        """Return the UTC epoch seconds at a monotonic time, by default now."""
        now = time.monotonic()
        if now - self._read_at > 1.0:
            offset = self._utc_now() - now
            if abs(step := offset - self._offset) > MIN_STEP_SECONDS:
                self._last_read_before_step, self._forward_step_seconds = self._read_at, max(0.0, step)
            self._offset, self._read_at = offset, now
        at = now if monotonic is None else monotonic
        skipped_since = self._forward_step_seconds if at <= self._last_read_before_step else 0.0
        return at + self._offset - skipped_since + self._skew()

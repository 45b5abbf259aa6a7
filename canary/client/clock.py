"""A canary host's UTC wall clock, including any skew injected as a fault (shell).

All durations in the canary are differences of ``time.monotonic()``, because the event loop's clock may have only
millisecond resolution.
"""

import time
from collections.abc import Callable


class Clock:
    """Converts monotonic time to UTC epoch seconds. It rereads the system clock each second to follow steps.

    ``utc_now`` replaces the system clock.
    """

    def __init__(self, skew: Callable[[], float] = float, utc_now: Callable[[], float] | None = None) -> None:
        self._skew = skew
        self._utc_now = utc_now or time.time
        self._read_at = time.monotonic()
        self._offset = self._utc_now() - self._read_at

    def wall(self, monotonic: float | None = None) -> float:
        """Return the UTC epoch seconds at a monotonic time, by default now."""
        now = time.monotonic()
        if now - self._read_at > 1.0:
            self._offset, self._read_at = self._utc_now() - now, now
        return (now if monotonic is None else monotonic) + self._offset + self._skew()

"""Tell the time by the collector's clock, which dates every result (shell).

The collector may run on another machine. Timers and operator actions use its time too, so that all are in one order.
"""

from collections.abc import Callable


class CollectorClock:
    """The collector's time of day: the last that it gave, plus the monotonic time since."""

    def __init__(self, at: float, monotonic: Callable[[], float]) -> None:
        self._monotonic = monotonic
        self.set(at)

    def set(self, at: float) -> None:
        """Record that the collector's time is ``at`` now."""
        self._at = at
        self._set_at = self._monotonic()

    def now(self) -> float:
        """Return the time in seconds since 1970 (UTC)."""
        return self._at + self._monotonic() - self._set_at

"""The clock for retention cut-offs, which ignores sudden forward jumps of the wall clock (pure).

A machine may start with a clock that is years ahead and be corrected a minute later. Data deleted in that minute would
be lost for good.
"""

JUMP_SECONDS = 86_400.0
"""An advance of more than this since the last trusted time counts as a jump."""
TRUST_AFTER_SECONDS = 3_600.0
"""After a jump, the clock must stay ahead for this long before it is trusted."""


class RetentionClock:
    """A wall clock that delays forward jumps.

    ``newest`` is the time of the last write; 0 if there is no data to lose.
    """

    def __init__(self, newest: float) -> None:
        self._trusted = newest
        self._jumped_at: float | None = None

    def now(self, wall_time: float, monotonic_time: float) -> float:
        """Return the time to use for retention: the wall time or, just after a jump, the last trusted time."""
        if self._trusted and wall_time > self._trusted + JUMP_SECONDS:
            self._jumped_at = monotonic_time if self._jumped_at is None else self._jumped_at
            if monotonic_time - self._jumped_at < TRUST_AFTER_SECONDS:
                return self._trusted
        self._trusted, self._jumped_at = wall_time, None
        return wall_time

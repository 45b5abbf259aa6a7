"""The clock for retention cut-offs, which ignores sudden forward jumps of the wall clock (pure).

A machine may start with a clock that is years ahead and be corrected a minute later. Data deleted in that minute would
be lost for good.
"""

JUMP_SECONDS = 86_400.0
"""An advance of more than this since the last trusted time counts as a jump."""
PATIENCE_SECONDS = 3_600.0
"""After a jump, the clock must stay ahead for this long before it is trusted."""


class Age:
    """A wall clock that delays forward jumps.

    ``newest`` is the time of the last write; 0 if there is no data to lose.
    """

    def __init__(self, newest: float) -> None:
        self._believed = newest
        self._jumped_at: float | None = None

    def now(self, clock: float, running: float) -> float:
        """Return the time to use for retention, given the wall ``clock`` and monotonic seconds (``running``)."""
        if self._believed and clock > self._believed + JUMP_SECONDS:
            self._jumped_at = running if self._jumped_at is None else self._jumped_at
            if running - self._jumped_at < PATIENCE_SECONDS:
                return self._believed
        self._believed, self._jumped_at = clock, None
        return clock

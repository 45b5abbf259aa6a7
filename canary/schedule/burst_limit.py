"""Decide how many due probes a canary that is short of CPU starts at once (pure).

Probes that start together share every turn of the event loop, and each needs several turns. If too many start, the
turns grow so long that none finishes in time. So the limit halves whenever the loop is behind, and recovers slowly.
"""

BEHIND_SECONDS = 0.25
MIN_BURST, MAX_BURST = 8, 128
RECOVERY_PER_SECOND = 8.0


class BurstLimit:
    """The limit of one loop. Times are monotonic seconds."""

    def __init__(self) -> None:
        self._limit, self._behind_at = float(MAX_BURST), 0.0

    def admit(self, due: int, lateness_seconds: float, at: float) -> int:
        """Return how many of ``due`` probes to start, if the oldest is ``lateness_seconds`` late."""
        if lateness_seconds <= BEHIND_SECONDS:
            return due
        limit = min(MAX_BURST, self._limit + RECOVERY_PER_SECOND * (at - self._behind_at))
        self._limit, self._behind_at = max(MIN_BURST, limit / 2), at
        return min(due, int(limit))

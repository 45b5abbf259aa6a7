"""Decide from samples of a disk's free space whether it will soon be full (pure)."""

from collections import deque
from dataclasses import dataclass
from itertools import pairwise

from fivenines_core.model.formatting import duration

LOW_RATIO = 0.05
LOW_BYTES, LOW_INODES = 1_000_000_000, 10_000
"""A disk is low below both ``LOW_RATIO`` and these amounts, so that neither a tiny nor a huge disk always warns."""
MIN_BYTES = 2_000_000
HORIZON_SECONDS = 86_400.0
STEP_SECONDS, STEPS = 900.0, 4
"""The rate is the slowest of the last few steps, so that one large download predicts nothing."""
RECOVERY_FACTOR = 1.5
"""A warning ends only this far beyond its threshold."""


@dataclass(frozen=True, slots=True)
class DiskUsage:
    """The space on a file system. One without a fixed number of inodes reports 0 of them."""

    free_bytes: int
    total_bytes: int
    free_inodes: int
    total_inodes: int


class DiskForecast:
    """The recent history of one disk."""

    def __init__(self) -> None:
        self._samples: deque[tuple[float, DiskUsage]] = deque(maxlen=STEPS + 1)
        self._warning: str | None = None

    def step(self, usage: DiskUsage, at: float) -> str | None:
        """Add a sample taken at the monotonic time ``at``, and return a warning if one is due."""
        if not self._samples or at - self._samples[-1][0] >= STEP_SECONDS:
            self._samples.append((at, usage))
        self._warning = self._assess(usage, RECOVERY_FACTOR if self._warning else 1.0)
        return self._warning

    def _assess(self, usage: DiskUsage, margin: float) -> str | None:
        low_bytes = max(MIN_BYTES, min(LOW_BYTES, LOW_RATIO * usage.total_bytes))
        low_inodes = min(LOW_INODES, LOW_RATIO * usage.total_inodes)
        for field, total, low, text in (
            ("free_bytes", usage.total_bytes, low_bytes, f"{usage.free_bytes / 1e6:,.0f} MB free"),
            ("free_inodes", usage.total_inodes, low_inodes, f"{usage.free_inodes:,} inodes free"),
        ):
            free, rate = getattr(usage, field), self._rate(field)
            if total and free < rate * HORIZON_SECONDS * margin:
                return f"{text}, full in about {duration(free / rate)}"
            if total and free < low * margin:
                return text
        return None

    def _rate(self, field: str) -> float:
        """Return the steady loss per second, or 0 if there is none or the history is too short."""
        if len(self._samples) <= STEPS:
            return 0.0
        rates: list[float] = [
            (getattr(before, field) - getattr(after, field)) / (end - start)
            for (start, before), (end, after) in pairwise(self._samples)
        ]
        return max(0.0, min(rates))

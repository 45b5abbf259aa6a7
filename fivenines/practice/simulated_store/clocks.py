"""A simulated machine's monotonic clock, which has an arbitrary origin and runs slightly fast or slow (pure)."""

from collections.abc import Callable
from dataclasses import dataclass

RATE_BOUND = 0.03
"""The maximum drift: clocks run at a rate of 1 ± this.

The store's leader leases tolerate a limited drift, set by ``drift_bound_seconds`` (``bound`` below). A leader relies on
its lease for ``lease - bound`` seconds of its own clock, and a follower waits ``lease + bound`` seconds of its own.
This is safe while ``(1 + RATE_BOUND) / (1 - RATE_BOUND)`` is less than ``(lease + bound) / (lease - bound)``, which
holds for both timing configurations of the simulation.
"""


@dataclass(slots=True)
class DriftingClock:
    """A callable clock that showed ``reading`` at the true time ``since``, and has run at ``rate`` from then on."""

    true_time: Callable[[], float]
    reading: float
    since: float
    rate: float = 1.0

    def __call__(self) -> float:
        """Return the machine's current monotonic time in seconds."""
        return self.reading + self.rate * (self.true_time() - self.since)

"""Cheap per-probe counters and histograms, which :mod:`canary.reporting.metrics` exports to Prometheus (pure).

They are plain integers, because a metrics library's lock, labels and float would cost more per probe than signing the
request.
"""

from bisect import bisect_left
from collections.abc import Sequence
from itertools import accumulate

from fivenines_core.wire.categories import Outcome


class DurationHistogram:
    """A histogram of durations. ``bounds`` are the buckets' upper limits in seconds; a last bucket holds the rest."""

    __slots__ = ("bounds", "buckets", "seconds")

    def __init__(self, bounds: Sequence[float]) -> None:
        self.bounds = tuple(bounds)
        self.buckets = [0] * (len(self.bounds) + 1)
        self.seconds = 0.0

    def observe(self, seconds: float) -> None:
        """Add one duration."""
        self.observe_in(bisect_left(self.bounds, seconds), seconds)

    def observe_in(self, bucket: int, seconds: float) -> None:
        """Add one duration whose bucket is already known."""
        self.buckets[bucket] += 1
        self.seconds += seconds

    def cumulative(self) -> list[int]:
        """Return the cumulative count at each bound, followed by the total."""
        return list(accumulate(self.buckets))


class ProbeStats:
    """Outcome counts and success latencies for one check, operation and connection type."""

    __slots__ = ("good", "others")

    def __init__(self, bounds: Sequence[float]) -> None:
        self.good = DurationHistogram(bounds)
        self.others: dict[Outcome, int] = {}
        """The counts of all outcomes other than success."""

    @property
    def outcomes(self) -> dict[Outcome, int]:
        """The count of each outcome that has occurred."""
        good = sum(self.good.buckets)
        return {Outcome.SUCCESS: good, **self.others} if good else dict(self.others)

    def success(self, bucket: int, seconds: float) -> None:
        """Count a success that ended ``seconds`` after its intended start, in the latency bucket ``bucket``."""
        self.good.observe_in(bucket, seconds)

    def failure(self, outcome: Outcome) -> None:
        """Count a bad or excluded attempt."""
        self.others[outcome] = self.others.get(outcome, 0) + 1

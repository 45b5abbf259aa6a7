"""Decide whether a split would help a partition, and where to cut it (pure).

A *position* is the hash of a partition key. A partition is *hot* while it throttles requests. DynamoDB chooses the cut
from the distribution of the keys that it has observed. It does not split for a single hot item, or for keys that are
used in sequence (Elhemali et al., USENIX ATC 2022, §4.4).
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from enum import StrEnum
from itertools import accumulate

SMALLEST_SHARE = 0.2
"""Each half must get at least this share of the load or of the bytes."""
COOL_SECONDS = 3.0
"""A partition is no longer hot after this long without throttling."""
FEWEST_SAMPLES = 50
MOST_SAMPLES = 2000
RUNS = 80
RUN_SAMPLES = 10
"""A sample is cut into about ``RUNS`` runs of at least ``RUN_SAMPLES``. The requests of one run count as simultaneous."""
_GOLDEN = (5**0.5 - 1) / 2
"""The step between ranks. Its multiples modulo 1 are spread evenly, and do not align with a client's access pattern."""


class Cause(StrEnum):
    """The reason to consider a split."""

    CONSUMPTION = "consumption"
    SIZE = "size"


class NoSplit(StrEnum):
    """The reason why a hot or large partition is not split."""

    SINGLE_KEY = "single_key"
    SEQUENTIAL = "sequential"
    DISABLED = "disabled"
    PARTITION_LIMIT = "partition_limit"
    FORMAT_NOT_RECORDED = "older_version"
    ZONE_UNAVAILABLE = "zone_unavailable"
    CATALOGUE_BUSY = "catalogue_busy"


class Heat:
    """An even sample of a partition's reads, or of its writes, taken only while it throttles them. Times are monotonic seconds.

    Each request gets a pseudo-random *rank* between 0 and 1, and is kept if that is below the sampled *share*. The
    share is halved whenever the sample grows too large.
    """

    def __init__(self) -> None:
        self.hot = False
        self._since = self._throttled_at = self._rank = 0.0
        self._share = 1.0
        self._kept: list[tuple[float, int]] = []
        """Rank and ring position of the requests whose rank is below the share, oldest first."""

    def throttled(self, at: float) -> None:
        """Record a throttled request, and start a new sample if the partition was not hot."""
        if not self.hot or at - self._throttled_at > COOL_SECONDS:
            self.hot = True
            self._since = at
            self._share = 1.0
            self._kept = []
        self._throttled_at = at

    def saw(self, positions: Sequence[int]) -> None:
        """Sample the positions of a request that arrived while the partition is hot, admitted or not."""
        for position in positions:
            self._rank = (self._rank + _GOLDEN) % 1.0
            if self._rank < self._share:
                self._kept.append((self._rank, position))
        if len(self._kept) > MOST_SAMPLES:
            self._share /= 2
            self._kept = [kept for kept in self._kept if kept[0] < self._share]

    def take(self, hot_seconds: float, at: float) -> list[int]:
        """Return the sample and reset, once throttling has lasted ``hot_seconds``. Until then, return an empty list."""
        self.hot = self.hot and at - self._throttled_at <= COOL_SECONDS
        if not self.hot or len(self._kept) < FEWEST_SAMPLES or self._throttled_at - self._since < hot_seconds:
            return []
        self.hot = False
        return [position for _, position in self._kept]


def by_weight(weights: Mapping[int, int]) -> int | NoSplit:
    """Return the split point that divides the weight most evenly, or SINGLE_KEY if one half would get too little.

    ``weights`` gives the requests or bytes at each position. The point is the first position of the upper half, and
    lies midway between two neighbouring positions of ``weights``.
    """
    positions, total = sorted(weights), sum(weights.values())
    # For a cut after each position, the weight of the smaller half.
    smaller = [min(below, total - below) for below in accumulate(weights[position] for position in positions)]
    if not total or max(smaller) < SMALLEST_SHARE * total:
        return NoSplit.SINGLE_KEY
    last = smaller.index(max(smaller))
    return (positions[last] + positions[last + 1] + 1) // 2


def by_heat(positions: Sequence[int]) -> int | NoSplit:
    """Return a split point as :func:`by_weight` does, but only if both halves are busy at the same time.

    Load that moves from key to key would still be throttled after a split.
    """
    point = by_weight(Counter(positions))
    if isinstance(point, NoSplit):
        return point
    lower = [position < point for position in positions]
    length = max(RUN_SAMPLES, len(lower) // RUNS)
    runs = (lower[start : start + length] for start in range(0, len(lower), length))
    # In each run, a split takes the requests of the quieter half away from the busier one.
    relieved = sum(min(sum(run), len(run) - sum(run)) for run in runs)
    return point if relieved >= SMALLEST_SHARE * len(positions) else NoSplit.SEQUENTIAL

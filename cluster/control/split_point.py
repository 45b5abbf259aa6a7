"""Whether a split would help a partition, and where to cut it (pure).

DynamoDB cuts where the observed keys say, and splits neither for a single hot item nor for keys that are used in sequence (Elhemali
et al., USENIX ATC 2022, §4.4).
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from itertools import accumulate

SMALLEST_SHARE = 0.2
"""Each half must get at least this share of the load or of the bytes."""
COOL_SECONDS = 3.0
"""A partition that throttles nothing for so long is no longer hot."""
SAMPLE_GAP_SECONDS = 0.02
FEWEST_SAMPLES = 50
RUN_SAMPLES = 10
"""So many consecutive samples count as simultaneous."""


class Cause(StrEnum):
    """Why a split is considered."""

    CONSUMPTION = "consumption"
    SIZE = "size"


class NoSplit(StrEnum):
    """Why a hot or large partition stays whole."""

    SINGLE_KEY = "single_key"
    SEQUENTIAL = "sequential"
    DISABLED = "disabled"
    PARTITION_LIMIT = "partition_limit"
    OLDER_VERSION = "older_version"
    ZONE_UNAVAILABLE = "zone_unavailable"
    CATALOGUE_BUSY = "catalogue_busy"


@dataclass(slots=True)
class Heat:
    """A sample of the ring positions of throttled requests, oldest first. Times are monotonic seconds."""

    positions: list[int] = field(default_factory=list)
    since: float = 0.0
    last_at: float = float("-inf")

    def throttled(self, positions: Sequence[int], at: float) -> None:
        """A request for these positions was throttled."""
        if not positions or at - self.last_at < SAMPLE_GAP_SECONDS:
            return
        if at - self.last_at > COOL_SECONDS or not self.positions:
            self.positions, self.since = [], at
        self.positions.append(positions[len(self.positions) % len(positions)])
        self.last_at = at

    def take(self, hot_seconds: float) -> list[int]:
        """The sample, once it covers ``hot_seconds``; then a new one begins. Empty before that."""
        if len(self.positions) < FEWEST_SAMPLES or self.last_at - self.since < hot_seconds:
            return []
        taken, self.positions = self.positions, []
        return taken


def by_weight(weights: Mapping[int, int]) -> int | NoSplit:
    """The first position of the upper half, midway between the two positions that divide the weight most evenly."""
    positions, total = sorted(weights), sum(weights.values())
    smaller = [min(below, total - below) for below in accumulate(weights[position] for position in positions)]
    if not total or max(smaller) < SMALLEST_SHARE * total:
        return NoSplit.SINGLE_KEY
    last = smaller.index(max(smaller))
    return (positions[last] + positions[last + 1] + 1) // 2


def by_heat(positions: Sequence[int]) -> int | NoSplit:
    """As :func:`by_weight`, but both halves must be busy at the same time: load that moves from key to key would stay throttled."""
    point = by_weight(Counter(positions))
    if isinstance(point, NoSplit):
        return point
    lower = [position < point for position in positions]
    runs = (lower[start : start + RUN_SAMPLES] for start in range(0, len(lower), RUN_SAMPLES))
    relieved = sum(min(sum(run), len(run) - sum(run)) for run in runs)
    return point if relieved >= SMALLEST_SHARE * len(positions) else NoSplit.SEQUENTIAL

"""Token buckets that limit a partition's reads and writes per second (pure).

Units are DynamoDB's: a write unit pays for 1 KB, and a read unit for 4 KB. An eventually consistent read costs half.

The cost of a read is known only afterwards. So a request is admitted if there is anything in the bucket, and is charged
later, which may leave the bucket in debt.
"""

import math
from dataclasses import dataclass

WRITE_UNIT_BYTES = 1024
READ_UNIT_BYTES = 4096
RESERVE_SECONDS = 8.0
"""The size of a :class:`ReserveBucket`'s reserve, in seconds of its rate.

At 1,000 write units a second, the bucket and its reserve together cover the largest transaction: 4 MB at double cost.
"""


@dataclass(slots=True)
class Bucket:
    """A token bucket, refilled at ``rate`` units a second up to ``rate × burst_seconds``.

    ``level`` is its content at the time ``at``. It is None until the first request, which finds the bucket full.
    """

    rate: float
    burst_seconds: float = 1.0
    level: float | None = None
    at: float = 0.0

    def admits(self, at: float) -> bool:
        """Return True if a request may begin now."""
        capacity = self.rate * self.burst_seconds
        if self.level is None:
            self.level = capacity
        else:
            self.level = min(capacity, self.level + (at - self.at) * self.rate)
        self.at = at
        return self.level > 0

    def take(self, units: float) -> None:
        """Charge the cost of an admitted request."""
        if self.level is not None:
            self.level -= units


@dataclass(slots=True)
class ReserveBucket:
    """A bucket of one second, and a reserve of ``RESERVE_SECONDS`` for short bursts. Both start full.

    The reserve gains the units that overflow the bucket, and loses two for each unit that refills the bucket. So only a
    mostly idle partition keeps a reserve. One large bucket would absorb bursts too, but it would hide a slight, lasting
    overload, and so delay the split that the partition needs.
    """

    rate: float
    level: float = 0.0
    reserve: float = 0.0
    at: float | None = None

    def admits(self, at: float) -> bool:
        """Return True if a request may begin now."""
        # The first request finds both the bucket and the reserve full.
        gained = math.inf if self.at is None else (at - self.at) * self.rate
        refill = min(gained, self.rate - self.level)
        shrunk_reserve = max(0.0, self.reserve - 2 * refill)
        self.reserve = min(RESERVE_SECONDS * self.rate, shrunk_reserve + gained - refill)
        self.level += refill
        self.at = at
        return self.level + self.reserve > 0

    def take(self, units: float) -> None:
        """Charge an admitted request: first to the bucket, then to the reserve, and the rest as debt."""
        from_reserve = min(self.reserve, max(0.0, units - self.level))
        self.reserve -= from_reserve
        self.level -= units - from_reserve


def write_units(size_bytes: int) -> float:
    """Return the cost of writing an item of this size (the larger of before and after)."""
    return math.ceil(size_bytes / WRITE_UNIT_BYTES) or 1


def read_units(size_bytes: int, *, strong: bool) -> float:
    """Return the cost of reading this many bytes in one request."""
    units = math.ceil(size_bytes / READ_UNIT_BYTES) or 1
    return units if strong else units / 2

"""Divide a late count among the five-minute intervals that it covers (pure).

A count normally belongs to the interval in which it ends. But after twelve unreadable minutes, that would turn twelve
minutes of failures into at most five. Nobody knows when its requests were made, so they are spread evenly.
"""

from collections.abc import Iterator
from dataclasses import replace
from math import ceil
from typing import NamedTuple

from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of, intervals_between
from fivenines_core.wire.series import Reading

FRESH_SECONDS = 90.0
"""A count that ended longer ago than this is no evidence, so that a past failure pages nobody."""
GAP_SECONDS = 70.0
"""A count that covers more than this follows missed samples."""
LATE_SECONDS = 60.0
"""A failure may be counted this much later than it happened, and a check may notice it this much later too."""
MAX_UNREAD_SECONDS = 3600.0
"""The downtime of a failure may lie this far outside the times that the alarm engine has seen of it."""


class Portion(NamedTuple):
    """The piece of a count that belongs to the interval that starts at ``interval``.

    ``before_start`` and ``before_end`` are the fractions of the count that lie before the interval's start and end. A
    count that covers three whole intervals has 1/3 and 2/3 for the second.
    """

    interval: int
    before_start: float
    before_end: float

    def of(self, count: float) -> int:
        """Return its piece of a count. The pieces of all portions add up exactly."""
        return round(count * self.before_end) - round(count * self.before_start)


def portions(since: float, until: float) -> list[Portion]:
    """Return a portion for each interval that gets some of a count made from ``since`` to ``until``."""
    last_interval = interval_of(ceil(until) - 1)
    # A count that reaches back into the interval before no further than an ordinary sample does is not divided.
    if last_interval - since <= GAP_SECONDS:
        return [Portion(last_interval, before_start=0.0, before_end=1.0)]
    seconds = until - since
    return [
        Portion(start, max(0.0, (start - since) / seconds), min(1.0, (start + INTERVAL_SECONDS - since) / seconds))
        for start in intervals_between(since, until)
    ]


def by_interval(reading: Reading) -> Iterator[Reading]:
    """Yield a reading's counts for each interval that gets some."""
    if reading.covered_seconds <= GAP_SECONDS:
        yield reading
        return
    until = reading.at + 1
    for portion in portions(until - reading.covered_seconds, until):
        counts = {outcome: portion.of(count) for outcome, count in reading.counts.items()}
        latency = tuple(map(portion.of, reading.latency))
        if any(counts.values()) or any(latency):
            yield replace(reading, at=portion.interval, counts=counts, latency=latency, covered_seconds=1)

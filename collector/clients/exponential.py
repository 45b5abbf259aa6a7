"""Sort the buckets of OpenTelemetry's exponential histograms into the ledger's latency buckets (pure).

A stream changes its scale and offset as it goes, so its points can be compared only after this conversion. A lower
scale merges buckets, which can move earlier requests to a faster bucket of the ledger, but never to a slower one. The
count of requests stays the same, so the worst that follows is one report without durations.

Source: the OpenTelemetry metrics data model, "ExponentialHistogram".
"""

from collections.abc import Sequence
from itertools import pairwise
from math import ceil, log2
from typing import NamedTuple

from fivenines_core.wire.latency_limit import latency_bounds

EXPONENTIAL_BUCKETS_MAX = 16_384
"""SDKs send 160 by default. Further ones are not read, so that the point's requests count without durations."""
_SCALES = range(-10, 21)
"""The scales that SDKs use. Any other could overflow a float."""


class ExponentialBuckets(NamedTuple):
    """The buckets of one point. Bucket number ``n`` begins above ``2 ** (n / 2**scale)``, and the first is ``offset``."""

    scale: int
    zero_count: int
    offset: int
    counts: Sequence[int]


def with_fixed_bounds(
    buckets: ExponentialBuckets, unit_ms: float, slow_ms: float | None
) -> tuple[list[int], tuple[float, ...]]:
    """Return the counts in the ledger's buckets, and their bounds in the histogram's unit. Both may be empty.

    A bucket that spans a bound counts as below it, so that a request is slow only if it surely was.
    """
    if buckets.scale not in _SCALES:
        return [], ()
    bounds = tuple(bound_ms / unit_ms for bound_ms in latency_bounds(slow_ms))
    # For each bound, the position in ``buckets.counts`` of the first bucket that lies wholly above it. This solves
    # ``2 ** (n / 2**scale) >= bound`` for the bucket's number ``n``.
    first_above = [max(0, ceil(log2(bound) * 2.0**buckets.scale) - buckets.offset) for bound in bounds]
    counts = [sum(buckets.counts[start:end]) for start, end in pairwise((0, *first_above, len(buckets.counts)))]
    counts[0] += buckets.zero_count
    return counts, bounds

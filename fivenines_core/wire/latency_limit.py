"""Count a service's responses against any latency limit, in a histogram with a fixed number of buckets (pure).

If a service's limit is not a standard bound, it takes the place of the next higher bound, or of the highest.
No response is then in a bucket that lies on both sides of the limit.
"""

from bisect import bisect_left
from collections.abc import Iterable
from functools import lru_cache
from math import inf

from fivenines_core.wire.categories import LATENCY_BOUNDS_MS


def buckets_within(limit_ms: float) -> int:
    """Return the number of leading buckets that hold the responses within the limit."""
    return min(bisect_left(LATENCY_BOUNDS_MS, limit_ms) + 1, len(LATENCY_BOUNDS_MS))


@lru_cache(maxsize=256)
def latency_bounds(limit_ms: float | None) -> tuple[float, ...]:
    """Return the upper bounds of the buckets for a service with this limit, or with none."""
    if limit_ms is None:
        return LATENCY_BOUNDS_MS
    count = buckets_within(limit_ms)
    return (*LATENCY_BOUNDS_MS[: count - 1], limit_ms, *LATENCY_BOUNDS_MS[count:])


def stand_in_bound(bounds_ms: Iterable[float], limit_ms: float) -> float | None:
    """Return the bound of somebody's histogram above which requests count as slow, or None if it is the limit itself.

    If all its bounds are below the limit, so that none can count, it is the highest of them.
    """
    finite = [round(bound, 6) for bound in bounds_ms if bound < inf]
    bound = min((each for each in finite if each >= limit_ms), default=max(finite, default=limit_ms))
    return None if bound == limit_ms else bound

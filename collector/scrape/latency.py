"""Convert the increase of a Prometheus histogram to the latency buckets that the collector stores (pure)."""

import re
from bisect import bisect_right
from collections.abc import Collection, Iterable, Mapping
from itertools import pairwise
from math import inf

from collector.config.scrape import CountedRequests, ServiceCounters
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.latency_limit import latency_bounds, stand_in_bound

_UNITS_MS = {"s": 1000.0, "ms": 1.0, "us": 0.001, "ns": 0.000001}
_UNIT_BY_NAME = {
    r".*_seconds(_.*)?": "s",
    r".*_(milliseconds|millis|ms)(_.*)?|envoy_.*_time": "ms",
    r".*_(microseconds|micros|us)": "us",
    r".*_(nanoseconds|nanos|ns)": "ns",
}
_SECONDS_BOUND_MAX = 1000
"""A histogram whose name has no unit is taken to be in seconds, as is usual, only if its bounds stay below this."""
NATIVE_HINT = "a native histogram cannot be read, so the service must expose classic buckets and Prometheus keep them"


def histogram_problem(counters: ServiceCounters, bounds: Collection[float]) -> str:
    """Return why the configured histogram, which has these bounds, gives no durations or no slow ones, or ""."""
    if not counters.duration:
        return ""
    if not any(bound < inf for bound in bounds):
        return f"durations are not counted: {counters.duration} has no buckets with bounds; {NATIVE_HINT}"
    unit = unit_ms(counters, bounds)
    if unit is None:
        return f"durations are not counted: the unit of {counters.duration} is unknown; set duration_unit"
    highest_ms = round(unit * max(bound for bound in bounds if bound < inf), 6)
    if counters.slow_ms and highest_ms < counters.slow_ms:
        return f"no request can count as slow; give {counters.duration} a bound at {counters.slow_ms:g} ms"
    return ""


def slow_bound_ms(counters: ServiceCounters, bounds: Collection[float]) -> float | None:
    """Return the bound that stands in for the service's latency limit, if the histogram has none that is equal."""
    if not counters.slow_ms or not (unit := unit_ms(counters, bounds)):
        return None
    return stand_in_bound((bound * unit for bound in bounds), counters.slow_ms)


def is_countable(cumulative: Mapping[float, int]) -> bool:
    """Return True if the counts by upper bound say how long requests took.

    A native histogram shows only the bound +Inf. Counts that fall are a sum of histograms with different bounds.
    """
    counts = [cumulative[bound] for bound in sorted(cumulative)]
    return min(cumulative) < inf and all(lower <= higher for lower, higher in pairwise(counts))


def unit_ms(counters: CountedRequests, bounds: Iterable[float]) -> float | None:
    """Return the milliseconds in one unit of the histogram that has these bounds, or None if the unit is unknown."""
    if counters.duration_unit:
        return _UNITS_MS[counters.duration_unit]
    for pattern, unit in _UNIT_BY_NAME.items():
        if re.fullmatch(pattern, counters.duration or ""):
            return _UNITS_MS[unit]
    return None if any(_SECONDS_BOUND_MAX <= bound < inf for bound in bounds) else _UNITS_MS["s"]


def to_ledger_buckets(cumulative: Mapping[float, int], slow_ms: float | None = None) -> tuple[int, ...]:
    """Return the number of requests in each of the collector's latency buckets, of which one ends at ``slow_ms``.

    ``cumulative`` maps upper bounds of the Prometheus histogram, in milliseconds, to the number of requests that took
    at most that long. It must include the bounds without requests. If one Prometheus bucket spans several of the
    collector's, its requests are put in the fastest of them, so that a request counts as slow only if it surely was.
    """
    buckets, already_counted, lower_bound = [0] * BUCKETS, 0, 0.0
    for bound in sorted(cumulative):
        count = max(already_counted, cumulative[bound])
        buckets[bisect_right(latency_bounds(slow_ms), round(lower_bound, 6))] += count - already_counted
        already_counted, lower_bound = count, bound
    return tuple(buckets)

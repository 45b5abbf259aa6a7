"""Convert the increase of a Prometheus histogram to the fixed latency buckets that the collector stores (pure)."""

from collections.abc import Mapping

from collector.customers.vocabulary import bucket_of
from fivenines_core.wire.counts import BUCKETS


def to_ledger_buckets(cumulative: Mapping[float, int]) -> tuple[int, ...]:
    """Return the number of requests in each of the collector's latency buckets.

    ``cumulative`` maps each upper bound of the Prometheus histogram, in milliseconds, to the number of requests that
    took at most that long. If one Prometheus bucket spans several of the collector's buckets, its requests are put in
    the slowest of them.
    """
    buckets, already_counted = [0] * BUCKETS, 0
    for bound, count in sorted(cumulative.items()):
        buckets[bucket_of(bound)] += max(0, count - already_counted)
        already_counted = max(already_counted, count)
    return tuple(buckets)

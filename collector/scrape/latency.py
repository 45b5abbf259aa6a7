"""Convert the increase of a Prometheus histogram to the ledger's latency buckets (pure)."""

from collections.abc import Mapping

from collector.customers.vocabulary import bucket_of
from fivenines_core.wire.counts import BUCKETS


def to_ledger_buckets(cumulative: Mapping[float, int]) -> tuple[int, ...]:
    """Return counts per ledger bucket, given cumulative increases by upper bound in milliseconds.

    A source bucket that spans several ledger buckets counts for the slowest of them.
    """
    buckets, faster = [0] * BUCKETS, 0
    for bound, count in sorted(cumulative.items()):
        buckets[bucket_of(bound)] += max(0, count - faster)
        faster = max(faster, count)
    return tuple(buckets)

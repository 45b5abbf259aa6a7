"""A Prometheus histogram's growth, in the buckets of the ledger (pure)."""

from collections.abc import Mapping

from collector.customers.vocabulary import bucket_of
from fivenines_core.wire.counts import BUCKETS


def latency_of(grown: Mapping[float, int]) -> tuple[int, ...]:
    """``grown``: upper bound in milliseconds → how many more took no longer. A bucket that covers several of ours counts for the slowest."""
    found, faster = [0] * BUCKETS, 0
    for bound, count in sorted(grown.items()):
        found[bucket_of(bound)] += max(0, count - faster)
        faster = max(faster, count)
    return tuple(found)

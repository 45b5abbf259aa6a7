"""Count the requests that were *lost* between a balancer and the servers (pure).

Two sources that have the same number of successes count the same requests. Their numbers of failures can then be
compared too. Unlike shares, these depend neither on when the samples were taken, nor on retries.
"""

from collections.abc import Iterable
from math import isclose
from typing import NamedTuple

from cfa.uptime.ledger.estimate import MIN_REQUESTS, SourceCounts
from cfa.uptime.ledger.interval_shares import columns_between, value_at
from fivenines_core.model.spans import Span
from fivenines_core.wire.interval import INTERVAL_SECONDS

SAME_SUCCESSES_TOLERANCE = 0.25
"""One source may be a minute behind the other, which is a fifth of an interval."""
STRAY_SECONDS = 1.0
"""The usual errors may differ by this much downtime for the same reason."""


class _Interval(NamedTuple):
    good: float
    bad: float


def max_lost_seconds(balancer: Iterable[SourceCounts], servers: Iterable[SourceCounts], time: Span) -> float | None:
    """Return the most downtime that lost requests amount to, or None unless both sources count the same requests."""
    at_balancer = _failed_intervals(balancer, time)
    at_servers = _failed_intervals(servers, time)
    shared = at_balancer.keys() & at_servers.keys()
    good_at_balancer = sum(at_balancer[start].good for start in shared)
    good_at_servers = sum(at_servers[start].good for start in shared)
    if not shared or not isclose(good_at_balancer, good_at_servers, rel_tol=SAME_SUCCESSES_TOLERANCE):
        return None
    lost = sum(each.bad for each in at_balancer.values()) - sum(each.bad for each in at_servers.values())
    lowest_per_second = min(each.good + each.bad for each in at_balancer.values()) / INTERVAL_SECONDS
    seconds = lost / lowest_per_second
    # If the servers have clearly more failures, some requests reach them by another way.
    return max(0.0, seconds) if seconds > -STRAY_SECONDS else None


def _failed_intervals(of_source: Iterable[SourceCounts], time: Span) -> dict[float, _Interval]:
    """Return the intervals with failures, by their start. Of the clients' attempts and calls, the worse count."""
    intervals: dict[float, _Interval] = {}
    for counts in of_source:
        for column in columns_between(counts.requests, *time):
            start, requests = counts.requests[:, column].tolist()
            bad = value_at(counts.failures, start) * max(requests, MIN_REQUESTS)
            if start not in intervals or bad > intervals[start].bad:
                intervals[start] = _Interval(requests - bad, bad)
    return intervals

"""Keep the scattered failures from before an upgrade as release 86820ba9 has reported them (pure).

It let every outage, however mild, explain the intervals near it, and so charged no standing errors there.
"""

from collections.abc import Sequence

import numpy as np

from cfa.uptime.ledger.interval_shares import START, Failures, IntervalShares
from cfa.uptime.scattered import less_charged, without_explained
from fivenines_core.model.spans import Stretch


def with_earlier_figures(
    today: Failures, revised_at: float, counted: IntervalShares, outages: Sequence[Stretch], charged: Sequence[Stretch]
) -> Failures:
    """Return ``today``'s failures from the upgrade on, and before it those that the older rules leave of ``counted``."""
    earlier = IntervalShares(counted.watched, counted.failures[:, counted.failures[START] < revised_at])
    if not earlier.failures.size:
        return today
    as_reported = less_charged(without_explained(earlier, outages), charged).failures
    return np.concatenate([as_reported, today[:, today[START] >= revised_at]], axis=1)

"""Test the parts that had failures in a tick, and choose those whose failure is followed from now on (pure).

Following a failure costs far more than testing a part. If 10,000 tenants fail together, following each of them would
delay every other service's pages, and tell nobody more. So only a few hundred are followed, and the whole.
"""

from collections.abc import Sequence

import numpy as np

from cfa.detectors.traffic.part import WAITING_TALLIES, Limits, PartTraffic
from cfa.detectors.traffic.tally import Tally, total
from cfa.statistics.count_evidence import log_threshold, update_tests

MAX_FAILURES = 256
"""The limit on a source's open failures. As many again are kept free for parts that stand out."""
MIN_STILL_FAILING = 4
"""There is always room while fewer of the open failures go on. Otherwise their end would be a false all-clear."""
DOWN_SHARE = 0.5
DOWN_FACTOR = 1.5
MUCH_WORSE_FACTOR = 10
"""A part stands out at this many times the failed share of the whole, or at ``DOWN_FACTOR`` times if it is down."""


def proven_to_fail(suspects: Sequence[PartTraffic], limits: Limits) -> list[PartTraffic]:
    """Add the latest tick to each part's test, and return the parts whose evidence now suffices."""
    if not suspects:
        return []
    scores = update_tests(
        [part.test for part in suspects],
        bad=[part.history[-1].bad for part in suspects],
        good=[part.history[-1].good for part in suspects],
        allowed=limits.allowed,
    )
    # More requests are more chances for a false alarm, so the threshold rises with their rate.
    rates = np.array([total(part.history).per_second for part in suspects])
    are_proven = scores >= log_threshold(rates, 1, limits.false_pages_per_year)
    return [part for part, is_proven in zip(suspects, are_proven, strict=True) if is_proven]


def open_worst_failures(
    proven: Sequence[PartTraffic], followed: Sequence[PartTraffic], whole: Tally, limits: Limits, now: float
) -> None:
    """Open a failure for as many parts as there is room for, the worst first.

    The ``followed`` parts have one already, and ``whole`` is the tick of all parts together.
    """
    open_count = len(followed)
    failing_count = sum(part.failed_at == now for part in followed)
    latest = [(total(part.history[-WAITING_TALLIES:]), part) for part in proven]
    latest.sort(key=lambda pair: (pair[0].share, pair[0].bad), reverse=True)
    for tally, part in latest:
        # The latest tick must stand out too. In the tick in which an outage ends, the earlier ones of all parts do.
        stands_out = _stands_out(tally, whole) and _stands_out(part.history[-1], whole)
        limit = 2 * MAX_FAILURES if stands_out else MAX_FAILURES
        if open_count < limit or failing_count < MIN_STILL_FAILING:
            part.open_failure(limits, now)
            open_count += 1
            failing_count += 1
        else:
            part.wait(limits.allowed, now)


def _stands_out(part: Tally, whole: Tally) -> bool:
    factor = DOWN_FACTOR if part.share >= DOWN_SHARE else MUCH_WORSE_FACTOR
    return part.share >= factor * whole.share

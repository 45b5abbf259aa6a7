"""Find the times in which every request of a quiet part has failed (pure).

A *run* is a sequence of intervals with failures and without a success, at most 15 minutes apart. It is given as a range
of indexes into the part's failing intervals. Those do not show whether the part was idle or healthy in the *gaps*.
"""

from itertools import pairwise

import numpy as np

from cfa.uptime.ledger.estimate import MIN_REQUESTS
from cfa.uptime.ledger.part_counts import PartRequests
from fivenines_core.wire.interval import INTERVAL_SECONDS

MIN_FAILURES = 10
MAX_PAUSE_SECONDS = 900


def dead_runs(own: PartRequests, since: float) -> list[range]:
    """Return the runs from ``since`` on that have ten failures, and no gap in which the part is known to have worked."""
    is_dead = (own.failed == own.requests) & (own.starts >= since)
    if own.failed[is_dead].sum() < MIN_FAILURES:
        return []
    has_worked_before = np.isin(own.starts[1:], own.worked_before)
    joins_next = is_dead[:-1] & is_dead[1:] & (np.diff(own.starts) <= MAX_PAUSE_SECONDS) & ~has_worked_before
    # A single interval is no run, since its failures may all be from one second.
    firsts_and_lasts = np.flatnonzero(np.diff(joins_next, prepend=False, append=False)).reshape(-1, 2)
    # ``joins_next`` changes its value at a run's first interval and at its last, so the changes come in pairs.
    runs = [range(first, last + 1) for first, last in firsts_and_lasts.tolist()]
    return [run for run in runs if own.failed[run].sum() >= MIN_FAILURES and _is_quiet(own, run)]


def _is_quiet(own: PartRequests, run: range) -> bool:
    """Return whether scattered failures would understate the run."""
    return bool(own.requests[run].min() < MIN_REQUESTS or gaps_in(own, run))


def gaps_in(own: PartRequests, run: range) -> list[tuple[int, int]]:
    """Return the times between a run's intervals."""
    between = ((before + INTERVAL_SECONDS, after) for before, after in pairwise(own.starts[run].tolist()))
    return [(start, end) for start, end in between if start < end]

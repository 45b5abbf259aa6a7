"""Find the parts that need a failure of their own, apart from that of the whole (pure). Masks have a column for each."""

from math import inf, log

import numpy as np

from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.failures.tracked_parts import TrackedParts
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import Array, CountTable, RequestSums
from cfa.statistics.paging_limits import SHORTEST, WINDOWS
from cfa.statistics.shares import evidence_of_difference

MIN_FAILURES_TO_OUTLAST = 2


def parts_leaving_whole(whole: OpenFailure, tracked: TrackedParts, tick: Tick) -> list[str]:
    """Return the parts that have been muted, that account for the whole's failure, or that have not recovered with it."""
    table = tick.table
    mask = tracked.history.mask
    in_whole = tracked.in_whole(table)
    is_leaving = mask(tracked.muted) & _is_failure(table.between(whole.began_after, inf), whole)

    # Two small tenants may make the whole meet the rule while each is still only a suspect.
    is_suspected = mask(tracked.suspects)
    if is_suspected.any():
        others = table.together(in_whole & ~is_suspected).between(whole.began_after, whole.failed_by)
        if not _is_failure(others, whole):
            is_leaving |= is_suspected

    if whole.have_errors_ceased:
        is_leaving |= mask(whole.parts) & _have_failed_after(whole, table, in_whole)
        is_leaving |= _have_given_up(whole, table, in_whole)
    return tracked.history.parts_in(is_leaving & ~mask(tracked.failures))


def spared_parts(whole: OpenFailure, tick: Tick) -> Array:
    """Return a mask of the parts that have had too few failed requests in the last minute to share the whole's failure."""
    table = tick.aligned(tick.table, tick.end)
    sums = table.between(max(whole.began_after, tick.end - thresholds.MAX_SAMPLE_SECONDS), inf)
    missing = sums.requests * whole.recent_share - sums.failed
    are_spared: Array = (sums.share <= whole.healthy_share) & (missing >= thresholds.MISSING_TO_SEEM_WELL)
    return are_spared


def _is_failure(sums: RequestSums, whole: OpenFailure) -> Array:
    return np.asarray((sums.failed >= thresholds.TELLING_FAILURES) & (sums.share > whole.healthy_share))


def _have_failed_after(whole: OpenFailure, table: CountTable, in_whole: Array) -> Array:
    """Return a mask of the parts that have had more than the usual errors since the whole has recovered."""
    own = table.between(whole.failed_by, inf)
    # For each part, the sums of the whole without it.
    others = RequestSums(*(np.maximum(0, by_part[in_whole].sum() - by_part) for by_part in own))
    evidence = evidence_of_difference(own.share, own.requests, others.share, others.requests)
    # The more parts there are, the more evidence is needed, because one of many may look bad by chance.
    is_beyond_chance = evidence >= thresholds.OUTLASTING_EVIDENCE + log(max(1, len(whole.parts)))
    is_unhealthy = own.share > WINDOWS[SHORTEST].least_part_share / 2
    have_failed: Array = is_unhealthy & is_beyond_chance & (own.failed >= MIN_FAILURES_TO_OUTLAST)
    return have_failed


def _have_given_up(whole: OpenFailure, table: CountTable, in_whole: Array) -> Array:
    """Return a mask of the failing parts whose successes have not come back, if they had most of the whole's failures.

    The whole then looks healthy only because they are silent.
    """
    during = table.between(whole.began_after, whole.failed_by)
    seconds_since = table.until[-1] - whole.failed_by
    expected_failures = during.failed * seconds_since / (whole.failed_by - whole.began_after)
    has_no_requests = table.between(whole.failed_by, inf).failed + table.good_between(whole.failed_by, inf) == 0
    is_silent: Array = in_whole & has_no_requests & (expected_failures >= thresholds.MISSING_TO_SEEM_WELL)
    had_most_failures = 2 * during.failed[is_silent].sum() > during.failed[in_whole].sum()
    return is_silent if had_most_failures else np.zeros_like(is_silent)

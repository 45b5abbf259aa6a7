"""Find the outages that were over before their counts arrived, and would have paged (pure).

The paging rule looks only at windows that end now. So it is applied again at each time where the late counts stop
failing, as if that were the present. An outage that is found is *settled*: its counts are left out from then on.
"""

from collections.abc import Iterator
from copy import deepcopy
from math import inf

import numpy as np
from msgspec.structs import replace

from cfa.detectors.traffic.failures import course
from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.search import Search
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.failures.tracked_parts import TrackedParts
from cfa.detectors.traffic.model.report import WHOLE
from cfa.detectors.traffic.model.thresholds import LATE_SECONDS, TELLING_FAILURES
from cfa.statistics.paging_limits import DOWN_SHARE, SHORTEST, WINDOWS, serious_share

MAX_SEARCHES = 40
"""A day's backlog must not hold up the other services for long."""

Outage = dict[str, OpenFailure]
"""The failures of one outage, by part or under ``WHOLE``."""


def late_outages(tracked: TrackedParts, late_since: float, tick: Tick) -> list[Outage]:
    """Return the outages after ``late_since`` that are over, the oldest first, and settle them.

    This clears ``tracked.late_since``, unless an outage may still go on, or a backlog may bring more.
    """
    # Beyond a backlog, the other writers' good requests would pass for a recovery.
    backlog_until = tick.writers.backlog_until(tick.at)
    tick = tick.up_to(backlog_until)
    is_all_judged = backlog_until == inf
    outages: list[Outage] = []
    # The search goes back in time. This is the start of the outage that it has found last.
    later_outage_at = tick.end
    search_count = 0
    has_settled = False
    for end in sorted(set(_ends_of_failing(tracked, late_since, tick)), reverse=True):
        if end > later_outage_at:  # it belongs to the outage that was just found
            continue
        if search_count >= MAX_SEARCHES:
            # The next tick skips the settled outages, and so gets further. Without any it would only repeat these
            # searches, so the earlier times are given up.
            if has_settled:
                is_all_judged = False
            break
        search_count += 1
        # The failures of the later outage must not continue this one.
        outage = _outage_at(end, tracked, tick.up_to(later_outage_at))
        if not outage:
            continue
        later_outage_at = min(failure.traced_to for failure in outage.values())
        if all(failure.have_errors_ceased for failure in outage.values()):
            # One writer's backlog may add to an outage that another's has shown already.
            if not all(tracked.settled.touches(part, failure.padded_span) for part, failure in outage.items()):
                outages.insert(0, outage)
            tracked.settle(outage)
            has_settled = True
        else:
            is_all_judged = False
    tracked.late_since = None if is_all_judged else max(late_since, tick.end - LATE_SECONDS)
    return outages


def _outage_at(end: float, tracked: TrackedParts, tick: Tick) -> Outage:
    """Return the new failures that the paging rule finds at a past time, followed through the counts after it."""
    past = replace(tracked, failures=dict(tracked.failures), suspects={})
    if WHOLE in past.failures:  # a search changes it, and the past must not change an open failure
        past.failures[WHOLE] = deepcopy(past.failures[WHOLE])
    Search(past, tick.up_to(end), is_over=True).run()
    outage = {part: failure for part, failure in past.failures.items() if part not in tracked.failures}
    in_whole = past.in_whole(tick.table)
    for part, failure in outage.items():
        course.follow(failure, past.counts_of(part, tick.table, in_whole), tick)
    return outage


def _ends_of_failing(tracked: TrackedParts, late_since: float, tick: Tick) -> Iterator[float]:
    """Yield the times at which the whole, or a part, stopped failing more than is healthy.

    Each series has a bucket. A count adds its *surplus*: the failed requests beyond a healthy share, which is negative
    for a good count. The series fails while its bucket is full, and has stopped when that is half empty again.
    """
    table = tick.table.rows(tick.table.until > late_since)
    whole = table.together(tracked.in_whole(tick.table))
    # Half of a limit counts as healthy. For the whole, it is that of the second window, which needs the fewest failures.
    healthy_share = serious_share(tick.policy.allowed, WINDOWS[SHORTEST + 1].seconds) / 2
    is_judged = ~tracked.history.mask(tracked.failures) & (table.failed.sum(axis=0) >= TELLING_FAILURES)
    of_parts = table.failed[:, is_judged] - DOWN_SHARE / 2 * table.requests[:, is_judged]
    surpluses = np.column_stack([whole.failed - healthy_share * whole.requests, of_parts])

    buckets = np.zeros(surpluses.shape[1])
    full_at = np.zeros(surpluses.shape[1])  # zero for a series that does not fail
    for until, surplus in zip(table.until.tolist(), surpluses, strict=True):
        buckets = np.clip(buckets + surplus, 0, TELLING_FAILURES)
        full_at[(buckets == TELLING_FAILURES) & (surplus > 0)] = until
        has_stopped = (buckets < TELLING_FAILURES / 2) & (full_at > 0)
        yield from set(full_at[has_stopped].tolist())
        full_at[has_stopped] = 0
    yield from set(full_at[full_at > 0].tolist())

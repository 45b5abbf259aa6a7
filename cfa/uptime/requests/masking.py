"""Take excused failures off the requests of a line (a service or part), before any rule applies (pure).

They become successes, so that the failures of everybody else keep their share. All times here are whole slots, and
arrays are indexed by ``[interval, slot]``.

A time is ``masked`` if an excuse covers it. An excuse for only some tenants, zones or hosts, called *places*, takes off
only the failures that they had.

The ledger has ``slots`` for some intervals, and only ``sums`` for the others. ``Requests.by_slot`` spreads those sums
over the slots, so for them it is not known when the requests really failed.
"""

from collections.abc import Sequence
from math import ceil

import numpy as np

from cfa.uptime.requests.counts import IntervalSums, Requests, Slots, are_among, common_rows, divided, rows_of
from cfa.uptime.requests.downtime import Array, overlap_seconds, slot_times
from cfa.uptime.requests.rules import intervals_of
from fivenines_core.model.late_counts import GAP_SECONDS
from fivenines_core.model.spans import Span, union
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.slots import SLOT_SECONDS, has_bad_minute

MAX_SLOTS_APART = ceil(GAP_SECONDS / SLOT_SECONDS)
"""Two sources can date the same request this differently."""


def without_times(requests: Requests, masked: Sequence[Span], readable: Sequence[Span]) -> Requests:
    """Return the requests without any failure in the ``masked`` times."""
    slots = requests.by_slot(np.intersect1d(intervals_of(masked), requests.intervals), readable)
    return _less(requests, slots, _failed_in(masked, slots, requests))


def without_places(
    requests: Requests, places: Sequence[tuple[Requests, Sequence[Span]]], readable: Sequence[Span]
) -> Requests:
    """Return the requests without the failures that some tenants, zones or hosts had, each in its own masked times."""
    times = union(span for _, masked in places for span in masked)
    intervals = intervals_of((start - INTERVAL_SECONDS, end + INTERVAL_SECONDS) for start, end in times)
    slots = requests.by_slot(intervals, readable)
    excused = np.zeros(slots.failed.shape)
    for place, masked in places:
        # Where the place has slots, its failures in the masked ones are excused.
        rows, place_rows = common_rows(intervals, place.slots.starts)
        excused[rows] += place.slots.failed[place_rows] * _is_in(masked, intervals[rows])

        # Where it has only a sum, its failures are assumed to be among the line's in the masked time. If it had 3
        # and the line had 12 there, a quarter of the line's failures in each masked slot is excused.
        rows, place_rows = common_rows(intervals, place.sums.starts)
        possible = _failed_in(masked, rows_of(slots, rows), requests)
        fraction = divided(place.sums.failed[place_rows], possible.sum(axis=1)).clip(max=1)
        excused[rows] += possible * fraction[:, None]

    # Where the line has slots, the excused failures must be matched with its own. Elsewhere only their sum matters.
    has_slots = are_among(intervals, requests.slots.starts)[:, None]
    nearest = _nearest_failures(slots.failed, wanted=excused * has_slots)
    return _less(requests, slots, nearest + excused * ~has_slots)


def _is_in(masked: Sequence[Span], intervals: Array) -> Array:
    times = slot_times(intervals)
    return overlap_seconds(masked, times, times + SLOT_SECONDS) > 0


def _failed_in(masked: Sequence[Span], slots: Slots, requests: Requests) -> Array:
    """Return the most requests that can have failed in each masked slot, and 0 for the other slots.

    If an interval has a bad minute but no stored slots, its failures may all lie in the masked time. Every request
    there may then have failed.
    """
    is_undated = has_bad_minute(slots.good, slots.failed) & ~are_among(slots.starts, requests.slots.starts)
    most = np.where(is_undated[:, None], slots.good + slots.failed, slots.failed)
    return np.asarray(most * _is_in(masked, slots.starts))


def _nearest_failures(failed: Array, wanted: Array) -> Array:
    """Return how many of each slot's ``failed`` requests to excuse, so as to match the ``wanted`` ones.

    The two may come from different sources, such as a load balancer and the servers, which date a request differently.
    So what is not found in the same slot is taken from the same *burst*: the adjacent slots that lie near a wanted
    failure. For example, wanted failures of 4, 4, 0 and failed requests of 2, 4, 2 give 2, 4, 2.
    """
    exact = np.minimum(failed, wanted)
    is_near = np.convolve(wanted.ravel() > 0, np.ones(2 * MAX_SLOTS_APART + 1), "same") > 0
    burst_of_slots = np.cumsum(~is_near)  # the number stays the same throughout a burst
    # What each burst still lacks is taken from the rest of its failed requests, the same fraction in each slot.
    missing = np.bincount(burst_of_slots, (wanted - exact).ravel())
    left = (failed - exact).ravel() * is_near
    fractions = divided(missing, np.bincount(burst_of_slots, left)).clip(max=1)
    return np.asarray(exact + (left * fractions[burst_of_slots]).reshape(failed.shape))


def _less(requests: Requests, slots: Slots, excused: Array) -> Requests:
    """Return the requests with the ``excused`` failures of some of their ``slots`` turned into successes."""
    is_changed = excused.any(axis=1) & slots.failed.any(axis=1)
    has_slots = are_among(slots.starts, requests.slots.starts)
    by_slot = Slots(slots.starts, *_moved(slots.good, slots.failed, excused), slots.is_late)
    sums = IntervalSums(slots.starts, *_moved(slots.good.sum(axis=1), slots.failed.sum(axis=1), excused.sum(axis=1)))
    return requests.replaced_by(
        Requests(rows_of(sums, is_changed & ~has_slots), rows_of(by_slot, is_changed & has_slots))
    )


def _moved(good: Array, failed: Array, excused: Array) -> tuple[Array, Array]:
    """Return the good and the failed counts once the ``excused`` failures have become successes."""
    # A hundredth of a failure that is left over comes from rounding the slots.
    left = np.where((excused > 0) & (failed - excused < 0.01), 0.0, failed - excused)
    return good + (failed - left), left

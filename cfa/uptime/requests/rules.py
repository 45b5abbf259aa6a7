"""Compute one line's downtime from its requests at one source (pure). Every figure of requests comes from here.

The rules are numbered as in ``docs/reference/downtime.md``. Unless they say otherwise, the arrays are indexed by
``[interval, slot]``. Downtime that is not ``measured`` counts as an estimate.

1. An interval costs at least its failed share of its time, up to 5 %.
2. In a *bad* interval, one with a minute in which 5 % failed, each slot costs its own failed share. All the time of a
   lasting run is downtime.
3. What hits everybody counts for every tenant.

Time is ``readable`` if a request in it would have been counted, and ``masked`` if an excuse covers it. The ``counting``
time is that which is readable and not masked.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np

from cfa.uptime.requests.counts import Requests, Slots, are_among, divided, rows_of
from cfa.uptime.requests.downtime import (
    NO_DOWNTIME,
    Array,
    Downtime,
    merged,
    overlap_seconds,
    slot_times,
    steps_between,
)
from cfa.uptime.requests.runs import failed_slots
from fivenines_core.model.spans import Span, subtract
from fivenines_core.wire.interval import BAD_MINUTE_PERCENT, INTERVAL_SECONDS
from fivenines_core.wire.slots import SLOT_SECONDS, SLOTS_PER_MINUTE, has_bad_minute

MIN_REQUESTS = 30
"""An interval's failed share is taken of at least this many requests, so that a lone failure costs ten seconds."""
EDGE_FRACTION = 0.25
"""A slot is an outage's first or last if its outer neighbour has less than this fraction of its share."""


class Shared(NamedTuple):
    """The downtime that counts for every tenant (:mod:`cfa.uptime.requests.everybody`)."""

    total_outages: Sequence[Span] = ()
    lost: Downtime = NO_DOWNTIME
    """The downtime from requests that never reached the source that knows the tenants."""


NOTHING_SHARED = Shared()


def downtime_of(
    requests: Requests, readable: Sequence[Span], masked: Sequence[Span] = (), shared: Shared = NOTHING_SHARED
) -> Downtime:
    """Return the downtime that some requests amount to.

    Only ``readable`` time can be downtime, and none that is ``masked``. The failures of masked slots must have been
    taken off already (:mod:`cfa.uptime.requests.masking`).
    """
    counting = subtract(readable, masked)
    sums = requests.sums
    is_cut = overlap_seconds(counting, sums.starts, sums.starts + INTERVAL_SECONDS) < INTERVAL_SECONDS
    of_everybody = [intervals_of(shared.total_outages), shared.lost.intervals]
    detailed = merged(requests.detailed_intervals, sums.starts[is_cut], *of_everybody)

    # Most intervals have only background errors, and cost their failed share. They need no work for each slot.
    plain = rows_of(sums, ~are_among(sums.starts, detailed))
    seconds = _failed_share(plain.good, plain.failed) * INTERVAL_SECONDS
    by_interval = Downtime(plain.starts, plain.starts + INTERVAL_SECONDS, seconds, np.zeros(len(seconds)))
    if not detailed.size:
        return by_interval.take(seconds > 0)
    return Downtime.joined([by_interval, _slot_by_slot(requests, detailed, readable, counting, shared)])


def intervals_of(spans: Iterable[Span]) -> Array:
    """Return the starts of the intervals that some times touch, in order."""
    starts, ends = np.array(list(spans), float).reshape(-1, 2).T
    return steps_between(starts, ends, INTERVAL_SECONDS)


def _failed_share(good: Array, failed: Array) -> Array:
    return np.asarray(failed / np.maximum(good + failed, MIN_REQUESTS))


def _slot_by_slot(
    requests: Requests, intervals: Array, readable: Sequence[Span], counting: Sequence[Span], shared: Shared
) -> Downtime:
    slots = requests.by_slot(intervals, readable)
    runs = failed_slots(slots, requests.worked, counting).lasting()
    if runs:  # their silences may fill intervals that have no requests
        slots = requests.by_slot(merged(intervals, intervals_of(runs)), readable)
    starts = slot_times(slots.starts)
    ends = starts + SLOT_SECONDS
    lengths = overlap_seconds(counting, starts, ends)
    has_slots = are_among(slots.starts, requests.slots.starts)
    is_bad = has_bad_minute(slots.good, slots.failed)

    # Rule 2: a slot costs its failed share of the time that it stands for.
    shares = np.zeros(starts.shape)
    shares[has_slots & is_bad] = _until_next_request(rows_of(slots, has_slots & is_bad))
    measured = shares * lengths
    if runs:
        is_in_run = overlap_seconds(runs, starts, ends) > 0
        shares[is_in_run] = 1.0
        measured = np.where(is_in_run & _has_failed_within_a_minute(slots), lengths, measured)

    # Rule 3: a total outage counts for every tenant.
    shares[overlap_seconds(shared.total_outages, starts, ends) > 0] = 1.0
    seconds = shares * lengths

    # Rule 1: an interval costs at least its failed share. This is capped at 5 % only if the ledger has its slots,
    # since rule 2 has then charged anything worse.
    least_share = _failed_share(slots.good.sum(axis=1), slots.failed.sum(axis=1))
    least_share[has_slots] = np.minimum(least_share[has_slots], BAD_MINUTE_PERCENT / 100)
    least_seconds = least_share * overlap_seconds(readable, slots.starts, slots.starts + INTERVAL_SECONDS)
    added = _placed(least_seconds - seconds.sum(axis=1), weights=slots.failed, room=lengths - seconds)
    seconds += added
    measured += added

    # Rule 3: the share of requests that was lost on the way applies to the time that is not downtime already.
    lost_share = divided(shared.lost.seconds_in(starts, ends), lengths).clip(max=1)
    seconds += (lengths - seconds) * lost_share

    # Of a late count, and of a bad interval without slots, it is not known when the requests failed.
    measured[slots.is_late | (is_bad & ~has_slots)] = 0.0
    is_down = seconds > 0
    by_slot = Downtime(starts[is_down], ends[is_down], seconds[is_down], (seconds - measured)[is_down])
    return _with_sharp_edges(_cut_to(by_slot, counting))


def _until_next_request(slots: Slots) -> Array:
    """Return each slot's failed share, carried on into the empty slots after it for up to a minute in all.

    If all requests fail in slots 0 and 8, one succeeds in slot 10, and the others are empty, then the share is 1 in
    slots 0 to 5, 8 and 9. No share is carried beyond its interval.
    """
    requests = slots.good + slots.failed
    if requests.min(initial=1) >= 1:  # a busy service or part has no such slot
        return divided(slots.failed, requests)
    # ``reach`` is the number of slots that a share stands for: a minute, unless it is the interval's only failing slot.
    # A slot with a fraction of a request is a piece of a longer sample, and counts only as that fraction.
    failing_slots = np.minimum(slots.failed, 1).sum(axis=1, keepdims=True).round()
    reach = np.where(failing_slots <= 1, 1, SLOTS_PER_MINUTE) * np.minimum(requests, 1)
    carried = divided(slots.failed, requests)
    shares: Array = carried * np.minimum(reach, 1)
    for distance in range(1, int(np.ceil(reach.max(initial=0)))):
        # Move each share one slot on, unless that has a success. With only failures, its own share is the highest.
        carried = carried[:, :-1] * (slots.good[:, distance:] == 0)
        reach = reach[:, :-1] - 1
        shares[:, distance:] = np.maximum(shares[:, distance:], carried * reach.clip(0, 1))
    return shares


def _has_failed_within_a_minute(slots: Slots) -> Array:
    """Return for each slot whether it has a failure, or began less than a minute after a slot that has one."""
    times = slot_times(slots.starts)
    failed_at = np.maximum.accumulate(np.where(slots.failed > 0, times, -np.inf).ravel())
    return np.asarray(times - failed_at.reshape(times.shape) < SLOTS_PER_MINUTE * SLOT_SECONDS)


def _placed(seconds: Array, weights: Array, room: Array) -> Array:
    """Divide each interval's ``seconds`` among its slots, of which none gets more than its ``room``.

    They are first divided in proportion to the ``weights``. What does not fit is spread over the room that is left.
    """
    seconds = seconds.round(9).clip(0)[:, None]
    first = np.minimum(room, seconds * divided(weights, weights.sum(axis=1, keepdims=True)))
    rest = (seconds - first.sum(axis=1, keepdims=True)).round(9).clip(0)
    room_left = room - first
    return np.asarray(first + room_left * divided(rest, room_left.sum(axis=1, keepdims=True)).clip(max=1))


def _cut_to(by_slot: Downtime, counting: Sequence[Span]) -> Downtime:
    """Shorten the slots of which only a piece counts, such as the one that is still running. Their seconds stay."""
    since, until = np.array(counting, float).reshape(-1, 2).T
    # For each slot, these are the indexes of the first and the last counting span that overlap it.
    first_span = until.searchsorted(by_slot.start, "right")
    last_span = since.searchsorted(by_slot.end) - 1
    start = np.maximum(by_slot.start, since[first_span])
    end = np.minimum(by_slot.end, until[last_span])
    return Downtime(start, end, by_slot.seconds, by_slot.estimated)


def _with_sharp_edges(by_slot: Downtime) -> Downtime:
    """Move the seconds of an outage's first and last slot next to its others, so that it is dated to the second."""
    if not by_slot:
        return by_slot
    shares = by_slot.shares
    touches_next = by_slot.end[:-1] == by_slot.start[1:]
    share_before = np.append(0, shares[:-1] * touches_next)
    share_after = np.append(shares[1:] * touches_next, 0)
    is_first = (share_before < EDGE_FRACTION * shares) & (shares < share_after)
    is_last = (share_after < EDGE_FRACTION * shares) & (shares < share_before)
    # An edge is taken to have failed like its inner neighbour. With 3 s of downtime next to a share of 0.5, it lasted 6 s.
    lengths = np.ceil(divided(by_slot.seconds, np.maximum(share_before, share_after)).round(6))
    lengths = lengths.clip(1, by_slot.end - by_slot.start)
    start = np.where(is_first, by_slot.end - lengths, by_slot.start)
    end = np.where(is_last, by_slot.start + lengths, by_slot.end)
    return Downtime(start, end, by_slot.seconds, by_slot.estimated)

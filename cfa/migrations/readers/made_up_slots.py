"""Make up slots of requests that cost the downtime of recorded outages (pure).

Releases up to 0.4.0 recorded outages of traffic, whereas today's downtime is computed from counts in slots. An upgrade
must not change the downtime of such an outage, so slots are made up for its intervals. They have a steady rate of
requests, of which the recorded share fails, and today's rules then arrive at the recorded downtime.

The ledger has five-minute counts of the same failures, which must not count twice. An outage has *noted* how many of
each interval's failed requests are its own, and the made-up slots replace those. If it has noted none, all failures of
its intervals are taken to be its own. Any *other* failures are added on top of the recorded shares.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from cfa.uptime.requests.counts import Requests, Slots, divided
from cfa.uptime.requests.downtime import Array, Downtime, overlap_seconds, slot_times
from cfa.uptime.requests.rules import MIN_REQUESTS, intervals_of
from fivenines_core.model.late_counts import LATE_SECONDS
from fivenines_core.model.spans import Span, Stretch, added_up, intersect, subtract, union
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.slots import SLOT_SECONDS, SLOTS_PER_INTERVAL

NEXT_TO_NOTHING = 1e-9
"""The least fraction of an interval's made-up requests that is taken to be real.

It rounds to no failed request. Unlike zero, it still lets a failed share be computed from the scaled counts.
"""


class FailedRequests(NamedTuple):
    """So many of an outage's failed ``requests`` are in the ledger's intervals from ``start`` to ``end``."""

    start: float
    end: float
    requests: float

    @property
    def is_everything(self) -> bool:
        """True if it is known to hold all failures of its service or part in its time.

        That is so if it spans several intervals, because intervals were joined only if they had no other failures.
        """
        return round(self.end - self.start) > INTERVAL_SECONDS


class OutageRecord(NamedTuple):
    """What one outage has recorded about the whole service, or about one part."""

    stretches: Sequence[Stretch]
    failed: Sequence[FailedRequests]


def with_made_up_slots(
    counted: Requests,
    records: Sequence[OutageRecord],
    readable: Sequence[Span],
    read_back: Sequence[Span],
    kept_from: float,
) -> Requests:
    """Return the ``counted`` requests, with made-up slots in place of the intervals that the ``records`` touch."""
    measured = subtract(readable, read_back)
    slots, real_failures = _made_up_slots(_outages_of(records, measured), counted, readable)
    fractions = divided(real_failures, slots.failed.sum(axis=1)).clip(NEXT_TO_NOTHING)
    # Where the counts have expired, there may have been successes. That time is added to ``worked``, or two outages
    # would be joined into one run of failures.
    expired = []
    if slots.starts.size:
        expired.append((slots.starts[0], min(kept_from, slots.starts[-1] + INTERVAL_SECONDS)))
    return replace(
        counted.replaced_by(Requests(slots=slots)),
        worked=union([*counted.worked, *expired]),
        real_fractions=dict(zip(slots.starts.tolist(), fractions.tolist(), strict=True)),
    )


class _Outages(NamedTuple):
    """The recorded outages of one service or part together.

    ``noted`` says how many failed requests they own in single intervals. In the intervals that the times ``with_all``
    touch, they own every failure.
    """

    stretches: Sequence[Stretch]
    noted: Sequence[FailedRequests]
    with_all: Sequence[Span]

    def intervals(self, counted: Requests) -> Array:
        """Return the intervals that have some of their downtime or of their failures."""
        spans = [each.span for each in self.stretches] + [(each.start, each.end) for each in self.noted]
        return np.union1d(intervals_of(spans), np.intersect1d(intervals_of(self.with_all), counted.sums.starts))

    def own_failures(self, intervals: Array, failed: Array) -> Array:
        """Return how many of each interval's ``failed`` requests belong to these outages."""
        rows = intervals.searchsorted([each.start for each in self.noted], "right") - 1
        noted = np.bincount(rows, [each.requests for each in self.noted], len(intervals))
        has_all = overlap_seconds(self.with_all, intervals, intervals + INTERVAL_SECONDS) > 0
        return np.where(has_all, failed, noted)


def _outages_of(records: Sequence[OutageRecord], measured: Sequence[Span]) -> _Outages:
    recorded = added_up(stretch for record in records for stretch in record.stretches)
    return _Outages(
        stretches=[Stretch(*span, each.share) for each in recorded for span in intersect([each.span], measured)],
        noted=[each for record in records for each in record.failed if not each.is_everything],
        with_all=intersect(union(span for record in records for span in _times_with_all(record)), measured),
    )


def _made_up_slots(outages: _Outages, counted: Requests, readable: Sequence[Span]) -> tuple[Slots, Array]:
    """Return slots that cost the recorded downtime, and how many of each interval's failures really happened.

    Arrays are indexed by ``[interval, slot]``, or by interval alone. An interval's failures are the outages' ``own``,
    for which the recorded shares stand, and ``others``, which raise those shares.
    """
    intervals = outages.intervals(counted)
    times = slot_times(intervals)
    lengths = overlap_seconds(readable, times, times + SLOT_SECONDS)
    seconds = Downtime.of_stretches(outages.stretches).seconds_in(times, times + SLOT_SECONDS)
    shares = divided(seconds, lengths).round(9)

    # The interval of the upgrade also has real slots, from the new release. Requests are made up only for the slots
    # that lie before those, or that have recorded downtime.
    real = Requests(slots=counted.slots).by_slot(intervals, readable)
    is_before_real_slots = np.cumsum(real.good + real.failed, axis=1) == 0
    is_older = (lengths > 0) & (is_before_real_slots | (shares > 0))

    # The older release left only five-minute counts. Their failures are divided into the outages' own and the others.
    without_slots = Requests(sums=counted.sums).by_slot(intervals, readable)
    good = without_slots.good.sum(axis=1)
    failed = without_slots.failed.sum(axis=1)
    own = outages.own_failures(intervals, failed)
    others = (failed - own).round(2).clip(0)
    requests = _steady_requests(good, own, shares, lengths * is_older)

    # The other failures are usually spread evenly over their interval. But a record lags some seconds behind the
    # counts, so in the interval in which the older release stopped, they are placed at the end of the recorded time.
    ends_after_release = ~is_older[:, -1]
    precedes_real_slots = np.isin(intervals + INTERVAL_SECONDS, counted.slots.starts)
    has_stopped = (ends_after_release | precedes_real_slots)[:, None]
    evenly = others / np.maximum(good + others, MIN_REQUESTS)
    share_of_successes = np.where(has_stopped, _after_record(others, requests, shares), evenly[:, None])
    shares += (1 - shares) * share_of_successes  # so many of each slot's successes turn into failures

    slots = Slots(
        starts=intervals,
        good=real.good + requests * (1 - shares),
        failed=real.failed + requests * shares,
        is_late=real.is_late,
    )
    return slots, own + others + real.failed.sum(axis=1)


def _steady_requests(good: Array, failed: Array, shares: Array, lengths: Array) -> Array:
    """Return the number of requests to make up in each slot, of which ``lengths`` seconds are to be filled.

    The rate is chosen so that the recorded ``shares`` give each interval's number of ``failed`` requests. For example,
    60 failures in three slots with a share of 0.5 give 40 requests in every slot. If the interval has no failures or no
    shares, the rate is that of its ``good`` requests.
    """
    failing_slots = shares.sum(axis=1)
    per_slot = np.where(failed * failing_slots > 0, divided(failed, failing_slots), good / SLOTS_PER_INTERVAL)
    # With too few requests in an interval or in a slot, a share would not count in full.
    is_used = lengths > 0
    per_slot = np.maximum(per_slot, divided(np.array(MIN_REQUESTS), is_used.sum(axis=1)))
    return np.asarray(np.maximum(per_slot[:, None] * lengths / SLOT_SECONDS, 1) * is_used)


def _after_record(failed: Array, requests: Array, shares: Array) -> Array:
    """Return the share of each slot's successes that must fail to give each interval ``failed`` further failures.

    They are spread over the interval's last slot with recorded downtime, and the slots after it.
    """
    recorded_slots = np.cumsum(shares > 0, axis=1)
    is_after = recorded_slots == recorded_slots[:, -1:]  # no slot with downtime is still to come
    successes = (requests * (1 - shares) * is_after).sum(axis=1)
    return np.asarray(is_after * divided(failed, successes).clip(max=1)[:, None])


def _times_with_all(record: OutageRecord) -> list[Span]:
    """Return the times in whose intervals a record stands in for all failures."""
    if not record.failed:
        return [(start, end + LATE_SECONDS) for start, end, share in record.stretches if share]
    return [(each.start, each.end) for each in record.failed if each.is_everything]

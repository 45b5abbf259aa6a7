"""Find the failures of requests that count for every tenant, also for an idle one (pure).

There are two kinds. In a *total outage*, the whole service has a run of failures that hits several tenants. *Lost*
requests are failures that a load balancer has counted and the servers have not, so that their tenant is unknown.

The code calls a source without tenants the *balancer*, and one that knows them the *servers*, whichever they really are.
"""

from collections.abc import Sequence

import numpy as np

from cfa.uptime.requests.counts import Requests, are_among, divided
from cfa.uptime.requests.downtime import NO_DOWNTIME, Array, Downtime, overlap_seconds, slot_times, spans_of
from cfa.uptime.requests.rules import downtime_of, intervals_of
from cfa.uptime.requests.runs import MINUTES, failed_slots
from fivenines_core.model.late_counts import GAP_SECONDS
from fivenines_core.model.spans import Span, union
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.slots import SLOT_SECONDS

WITNESSES = 3
WORKED_SECONDS = 3_600
"""A run is a total outage if ``WITNESSES`` tenants fail in it that had a success in the ``WORKED_SECONDS`` before."""
MIN_LOST_SHARE = 0.01
"""A balancer's milder failures are not compared with those of the servers."""
MIN_LOST_SECONDS = 1.0
"""Two sources never count quite the same requests, so a smaller excess is not charged to healthy tenants."""


def possible_total_outages(of_service: Requests, readable: Sequence[Span]) -> list[Span]:
    """Return the runs of a whole service that have enough failures for a total outage."""
    slots = of_service.by_slot(of_service.detailed_intervals, readable)
    runs = failed_slots(slots, of_service.worked, readable).runs(MINUTES)
    return runs.spans(runs.failures >= WITNESSES)


def hour_before(run: Span) -> Span:
    """Return the whole intervals in which a tenant's success shows that it had worked before a run."""
    start, _ = run
    return interval_of(start) - WORKED_SECONDS, interval_of(start)


def runs_that_hit(tenant: Requests, runs: Sequence[Span]) -> list[Span]:
    """Return those of the service's runs in which a tenant had a failure."""
    failed_at = slot_times(tenant.slots.starts)[tenant.slots.failed > 0]
    # A failure in an interval without slots may have happened in any of its slots.
    maybe_failed_at = slot_times(tenant.sums.starts[tenant.sums.failed > 0])
    times = np.union1d(failed_at, maybe_failed_at)
    starts, ends = np.array(runs).T
    has_failure = times.searchsorted(starts) < times.searchsorted(ends)
    return [runs[index] for index in np.flatnonzero(has_failure).tolist()]


def has_worked_just_before(tenant: Requests, run: Span) -> bool:
    """Return whether a tenant had a success between the :func:`hour_before` a run and its start."""
    start, _ = run
    good, _ = tenant.counted_in(interval_of(start), start)
    return good > 0


def lost_downtime(balancer: Requests, servers: Requests, readable: Sequence[Span]) -> Downtime:
    """Return the downtime from the failures that a balancer has counted beyond those of the servers.

    If it sees 60 % fail and the servers 20 %, then half of what the servers would have answered was lost.
    """
    seen = downtime_of(balancer, readable)
    failing = seen.take(seen.shares > MIN_LOST_SHARE).spans()
    if not failing:
        return NO_DOWNTIME

    # The two date a request differently, so their numbers are compared over whole *spells*: each time in which the
    # balancer fails, with a margin. Where the servers have no slots, a spell takes in the whole interval.
    spells = union((start - GAP_SECONDS, end + GAP_SECONDS) for start, end in failing)
    without_slots = servers.sums.starts[are_among(servers.sums.starts, intervals_of(failing))]
    spells = union([*spells, *spans_of(without_slots)])
    intervals = intervals_of(spells)
    times = slot_times(intervals)
    is_compared = overlap_seconds(spells, times, times + SLOT_SECONDS) > 0
    # From here on, the arrays have an entry for each slot that lies in a spell.
    starts = times[is_compared]
    ends = starts + SLOT_SECONDS
    lengths = overlap_seconds(readable, starts, ends)
    spell_of_slots = np.searchsorted([end for _, end in spells], starts, "right")

    # First compare the numbers of failures. ``confirmed`` is the fraction of the balancer's excess in each slot that
    # the servers do not count in any other slot of the spell either.
    excess = balancer.by_slot(intervals, readable).failed - servers.by_slot(intervals, readable).failed
    excess = excess[is_compared] * (lengths > 0)
    excess_by_spell = np.split(excess, np.flatnonzero(np.diff(spell_of_slots)) + 1)
    confirmed = divided(np.concatenate([_never_made_up(each) for each in excess_by_spell]), excess)

    # Then compare the downtime. Of the seconds in which the servers were up, the balancer sees ``shares`` as down.
    explained = downtime_of(servers, readable).seconds_in(starts, ends)
    shares = divided((seen.seconds_in(starts, ends) - explained).clip(0), (lengths - explained).round(6))
    seconds = shares * confirmed * lengths
    seconds_of_spells = np.bincount(spell_of_slots, seconds)
    is_large_enough = seconds_of_spells[spell_of_slots] >= MIN_LOST_SECONDS
    return Downtime(starts, ends, seconds, estimated=seconds).take(is_large_enough & (seconds > 0))


def _never_made_up(excess: Array) -> Array:
    """Return how much of the balancer's excess in each slot of a spell the servers count neither earlier nor later."""
    if round(excess.sum()) <= 1:  # a single request may have been counted just outside
        return np.zeros(len(excess))
    # An excess of 3, 2, -3 is a lead of 3, 5, 2. The servers never catch up with 2 of it, so the result is 2, 0, 0.
    lead = excess.cumsum()
    lasting_lead = np.minimum.accumulate(lead[::-1])[::-1].clip(0)
    return np.diff(lasting_lead, prepend=0).round(6)

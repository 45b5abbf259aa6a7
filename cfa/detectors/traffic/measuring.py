"""Turn counts into downtime: the failed share of the requests, in *steps* of at most a minute (pure).

A count's failures are spread evenly over its time, unless another source knows better. Suppose that half of a minute's
requests have failed, and all checks were down for its first 30 s. The failures are then dated to those 30 s. Spread over
the minute, they would add 15 s beside the outage of the checks.

A *stretch* is a time with its failed share, and its ``seconds`` are its downtime: its length times that share. The
*ledger* is the collector's database, which keeps the counts in fixed intervals.
"""

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from cfa.detectors.traffic.count_table import Array, CountTable
from cfa.detectors.traffic.recent_counts import JOINED_SECONDS, SAME_FAULT_FACTOR
from cfa.statistics.shares import evidence_of_difference

TOTAL_SHARE = 0.98
from cfa.uptime.record import FailedRequests
from fivenines_core.model.late_counts import GAP_SECONDS, portions
from fivenines_core.model.spans import Span, Stretch, clip, length, stretches_between
from fivenines_core.wire.interval import INTERVAL_SECONDS

MIN_REQUESTS_FOR_SHARE = 5
NEARLY_ALL = 0.9
SUDDEN_CHANGE = 0.3
SUDDEN_EVIDENCE = 5.0
"""A jump of the share by ``SUDDEN_CHANGE`` also needs this log likelihood ratio, as small counts jump by chance.

Each jump begins a step, and very short steps have too few requests to give a tenant's share.
"""
MIN_REQUESTS_THROUGHOUT = 10
"""If a count has this many requests and no success, no part of its time was healthy."""


class KnownTimes(NamedTuple):
    """The times of a failure by other sources, which are more exact than a source's own counts."""

    totally_down: Sequence[Span] = ()
    """The times in which all checks were down everywhere."""
    by_quicker_source: Sequence[Stretch] = ()
    """The downtime found by a source that is sampled more often, as shares of all of the service's requests."""

    @property
    def edges(self) -> set[float]:
        """The moments at which a failure is known to have begun, changed or ended."""
        spans = [*self.totally_down, *(stretch.span for stretch in self.by_quicker_source)]
        return {at for span in spans for at in span}

    def date(self, covered: Span, share_of_all: float) -> list[Stretch]:
        """Return the times within ``covered`` in which a count's failures are taken to have happened.

        ``share_of_all`` is the fraction of that time that was lost. The shares in the result are only weights, by which
        the failures are divided among the stretches.
        """
        since, until = covered
        downtime_seconds = (until - since) * share_of_all
        down = clip(self.totally_down, since, until)
        # A count across a pause of fivenines also has the failures of a time in which no check ran.
        have_checks_missed_some = until - since > GAP_SECONDS and downtime_seconds > length(down) + JOINED_SECONDS
        if down and not have_checks_missed_some:
            return [Stretch(*span) for span in down]

        # Use the quicker source's times if it saw the same fault. Failures outside them would add downtime twice.
        seen = stretches_between(self.by_quicker_source, since, until)
        seen_seconds = sum(stretch.seconds for stretch in seen)
        is_same_fault = downtime_seconds / SAME_FAULT_FACTOR <= seen_seconds <= downtime_seconds * SAME_FAULT_FACTOR
        # The retries of a total outage make a long count look far worse than the quicker source has found it.
        was_total = any(stretch.share >= NEARLY_ALL for stretch in seen)
        if is_same_fault or (was_total and seen_seconds < downtime_seconds <= GAP_SECONDS):
            return seen
        return [Stretch(since, until)]


def sudden_changes(counts: CountTable) -> list[float]:
    """Return the moments at which the failed share jumps.

    A step must end there. Otherwise the many retries of its failing time would outweigh its healthy time.
    """
    has_enough = counts.requests >= MIN_REQUESTS_FOR_SHARE
    requests = counts.requests[has_enough]
    shares = counts.failed[has_enough] / requests
    is_jump = _differ(shares, requests, distance=1)
    # A change in the middle of a count shows as two smaller ones.
    is_within_count = _differ(shares, requests, distance=2)
    is_jump[1:] |= is_within_count
    is_jump[:-1] |= is_within_count
    # Replicas that are sampled in turn may simply differ.
    follows = counts.since[has_enough][1:] >= counts.until[has_enough][:-1]
    moments: list[float] = counts.since[has_enough][1:][is_jump & follows].tolist()
    return moments


def _differ(shares: Array, requests: Array, distance: int) -> Array:
    """Return whether each count's share clearly differs from the one that is so many counts later."""
    earlier = slice(None, -distance)
    later = slice(distance, None)
    evidence = evidence_of_difference(shares[earlier], requests[earlier], shares[later], requests[later])
    differ: Array = (np.abs(shares[later] - shares[earlier]) >= SUDDEN_CHANGE) & (evidence >= SUDDEN_EVIDENCE)
    return differ


def edges_of_total_failure(counts: CountTable) -> list[float]:
    """Return when a run of counts without any success begins and ends, if it has most of the requests."""
    with_success = np.flatnonzero(counts.requests > counts.failed).tolist()
    for before, after in pairwise([-1, *with_success, len(counts.requests)]):
        run = slice(before + 1, after)
        if counts.requests[run].sum() >= max(MIN_REQUESTS_THROUGHOUT, counts.requests.sum() / 2):
            return [float(counts.since[run].min()), float(counts.until[run].max())]
    return []


def _shares_of_time(counts: CountTable, all_requests: Array) -> Array:
    """Return for how much of each count's time the service was down. With retries, that is less than its failed share."""
    shares: Array = counts.failed / np.maximum(1.0, all_requests)
    is_total = (counts.failed == all_requests) & (all_requests >= MIN_REQUESTS_THROUGHOUT)
    if is_total.any():
        # The counts without any success show how many requests fail in a second of downtime, retries included.
        failed_per_second = counts.failed / (counts.until - counts.since)
        shares = np.minimum(shares, failed_per_second / failed_per_second[is_total].min())
    return shares


class Steps:
    """The steps between some ``edges``, and how a subject's ``counts`` fall into them.

    Its failures all lie in the ``failing`` time. ``all_requests`` has the requests of the whole service in each count.
    """

    def __init__(
        self, edges: Sequence[float], counts: CountTable, all_requests: Array, failing: Span, known: KnownTimes
    ) -> None:
        self._spans = list(pairwise(edges))
        self._starts = np.array(edges[:-1])
        self._ends = np.array(edges[1:])
        # Both have a row for each step and a column for each count, with the fraction of the count in that step.
        self._of_requests = counts.fractions(self._starts[:, None], self._ends[:, None])
        self._of_failures = np.zeros_like(self._of_requests)
        self._in_intervals: dict[int, Array] = {}
        """For each of the ledger's intervals, the fraction of each count's failures that it has from these steps."""
        shares_of_time = _shares_of_time(counts, all_requests).tolist()
        for row in np.flatnonzero(counts.failed).tolist():
            since, until, requests, failed = (float(values[row]) for values in counts)
            (covered,) = clip([failing], since, until)
            # A count without any success keeps its whole time: a tenant may have been down before the checks were.
            has_failed_throughout = failed == requests >= MIN_REQUESTS_THROUGHOUT and until - since <= GAP_SECONDS
            times = [Stretch(*covered)] if has_failed_throughout else known.date(covered, shares_of_time[row])
            self._of_failures[:, row] = self._fractions(times)
            self._add_to_intervals(row, since, until)

    def _fractions(self, times: Sequence[Stretch]) -> Array:
        seconds = np.zeros(len(self._spans))
        for start, end, weight in times:
            seconds += weight * np.maximum(0.0, np.minimum(self._ends, end) - np.maximum(self._starts, start))
        return seconds / sum(stretch.seconds for stretch in times)

    def _add_to_intervals(self, row: int, since: float, until: float) -> None:
        in_steps = self._of_failures[:, row].sum()
        for interval, before_start, before_end in portions(since, until):
            fractions = self._in_intervals.setdefault(interval, np.zeros(self._of_failures.shape[1]))
            fractions[row] = in_steps * (before_end - before_start)

    def stretches(
        self, requests: Array, failed: Array, previous_share: float, of_service: Sequence[Stretch] = ()
    ) -> list[Stretch]:
        """Return a stretch for each step. A step without requests keeps the share of the one before.

        For a part, ``of_service`` may give the whole service's stretches. An idle part is then no worse than the
        service, and is down whenever the service is totally down.
        """
        # "sc,c" multiplies the (step, count) matrix of fractions by the counts, which gives a sum for each step.
        requests_by_step = np.einsum("sc,c", self._of_requests, requests).tolist()
        failed_by_step = np.einsum("sc,c", self._of_failures, failed).tolist()
        stretches = []
        share = previous_share
        for step, (start, end) in enumerate(self._spans):
            if requests_by_step[step]:
                share = min(1.0, round(failed_by_step[step] / requests_by_step[step], 9))
            elif of_service and of_service[step].share >= TOTAL_SHARE:
                share = of_service[step].share  # a success just before a total outage says nothing about it
            elif of_service:
                share = min(share, of_service[step].share)
            stretches.append(Stretch(start, end, share))
        return stretches

    def failed_requests(self, failed: Array) -> list[FailedRequests]:
        """Return the failed requests of all steps, by the interval in which the ledger has them."""
        return [
            FailedRequests(start, start + INTERVAL_SECONDS, float(np.einsum("c,c", fractions, failed)))
            for start, fractions in self._in_intervals.items()
        ]

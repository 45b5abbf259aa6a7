"""Keep what is known of when parts had a success, and find where a run of failures depends on more (pure).

The ledger is asked only for the intervals in which a part failed. Those do not show whether it was idle or healthy
between them. Its sum over a day does, if that is zero. Otherwise the sum says only that a success lies *somewhere* in the
day, and shorter times are read if that leaves room for a run. A part's counts by one source are a *line*.

This matters for *lasting* runs (:mod:`cfa.uptime.requests.runs`), in which the time between two failures is downtime
too. The ``unknown_in_…`` methods say which times are still needed. :mod:`cfa.services.run_reading` reads them, passes
the results to the ``add_…`` methods, and asks again.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise

import numpy as np

from cfa.uptime.requests.counts import Requests, Slots
from cfa.uptime.requests.downtime import Array, overlap_seconds, spans_of
from cfa.uptime.requests.runs import (
    LASTING_FAILURES,
    LASTING_UNITS,
    MAX_IDLE_SECONDS,
    FailedSlots,
    failed_slots,
    open_run,
)
from fivenines_core.model.spans import Span, insert, intersect, subtract, union
from fivenines_core.wire.interval import INTERVAL_SECONDS, whole_intervals

ALWAYS = [(0.0, 2.0**33)]
"""A span that covers all times. It is passed as the readable time where no excuse or unreadable time is to apply."""
SEVERE_SHARE = 1 / 3
"""A pause is read only between intervals with at least this failed share.

Otherwise, scattered errors would cause a whole month to be read interval by interval.
"""


class PartSuccesses:
    """The knowledge about all lines, which are numbered from 0."""

    def __init__(self) -> None:
        self._summed: list[Span] = []
        """The times for which the sums of all lines are known, one by one."""
        self._all_summed: list[Span] = []
        """The same times, joined where they touch."""
        self._never: dict[int, list[Span]] = {}
        """By line, the times in which it had no success."""
        self._somewhere: dict[int, list[Span]] = defaultdict(list)
        """By line, the times of further sums, each of which has a success at some unknown moment."""
        self._exact: dict[int, list[Span]] = defaultdict(list)
        """By line, the times that were read interval by interval."""

    def add_line(self, line: int) -> None:
        """Begin a line. It had no requests in the times that have been summed, or it would have turned up then."""
        self._never[line] = list(self._all_summed)

    def add_sums(self, span: Span, good: Array) -> None:
        """Note every line's number of successes in a time."""
        self._summed.append(span)
        insert(self._all_summed, *span)
        for line in np.flatnonzero(good == 0).tolist():
            insert(self._never[line], *span)

    def add_sum(self, line: int, span: Span, *, has_success: bool) -> None:
        """Note whether one line had a success in a time."""
        if has_success:
            self._somewhere[line].append(span)
        else:
            insert(self._never[line], *span)

    def add_intervals(self, line: int, times: Sequence[Span], with_success: Sequence[Span]) -> None:
        """Note in which intervals of some times one line had a success."""
        for span in times:
            insert(self._exact[line], *span)
        for span in subtract(times, with_success):
            insert(self._never[line], *span)

    def possible(self, line: int) -> list[Span]:
        """Return the times in which a line may have had a success."""
        return subtract(ALWAYS, self._never[line])

    def unknown_in_runs(self, line: int, requests: Requests) -> list[Span]:
        """Return the intervals that must be read to know whether a line has a lasting run."""
        slots, worked = _with_known_successes(requests)
        failed = failed_slots(slots, worked, ALWAYS)
        if not failed.lasting():
            return []
        # That run took no account of the successes that only the sums show. They may leave no room for it.
        candidates = _between_successes(self._with_a_success(line), failed)
        runs = [run for candidate in candidates for run in candidate.lasting()]
        return _unknown(runs, requests)

    def unknown_in_open_run(self, line: int, requests: Requests, now: float) -> list[Span]:
        """Return the intervals that must be read to know whether a line's last failures are still an open run."""
        run = open_run(*_with_known_successes(requests), ALWAYS, now)
        if run is None:
            return []
        run_start, _ = run
        # The run can only have begun after the latest success, wherever in its time that was.
        latest_success_from = max((start for start, _ in self._with_a_success(line)), default=0.0)
        failed_at = requests.intervals[requests.intervals >= max(run_start - INTERVAL_SECONDS, latest_success_from)]
        return _unknown([(float(failed_at[0]), now)], requests) if failed_at.size else []

    def unknown_in_pauses(self, line: int, requests: Requests) -> list[Span]:
        """Return the intervals that must be read to know whether a line recovered between the failures of an outage."""
        slots = requests.by_slot(requests.detailed_intervals, ALWAYS)
        failed = slots.failed.sum(axis=1)
        is_severe = failed >= SEVERE_SHARE * (failed + slots.good.sum(axis=1))
        starts = slots.starts[is_severe]
        # The severe intervals are grouped at their long pauses. A group with enough failures is an outage.
        follows_long_pause = np.diff(starts, prepend=-np.inf) > MAX_IDLE_SECONDS + INTERVAL_SECONDS
        groups = np.cumsum(follows_long_pause)
        is_outage = np.bincount(groups, failed[is_severe]).round() >= LASTING_FAILURES
        outages = (starts[groups == number] for number in np.flatnonzero(is_outage))
        unknown = _unknown([(float(own[0]), float(own[-1])) for own in outages], requests)
        return subtract(unknown, self._exact[line])

    def _with_a_success(self, line: int) -> list[Span]:
        """Return the shortest times that are known to have a success somewhere, in order."""
        starts, ends = np.array(self._summed, float).reshape(-1, 2).T
        has_success = overlap_seconds(self._never[line], starts, ends) < ends - starts
        known = [*zip(starts[has_success].tolist(), ends[has_success].tolist(), strict=True), *self._somewhere[line]]
        shortest: list[Span] = []
        # They are sorted by their ends, and the shortest first among those that end together.
        for start, end in sorted(known, key=lambda span: (span[1], -span[0])):
            if not shortest or start > shortest[-1][0]:  # otherwise it contains the one before
                shortest.append((start, end))
        return shortest


def _with_known_successes(requests: Requests) -> tuple[Slots, list[Span]]:
    """Return a line's slots, and the times of the failing intervals whose five-minute counts have a success."""
    slots = requests.by_slot(requests.detailed_intervals, ALWAYS)
    return slots, spans_of(requests.sums.starts[requests.sums.good > 0])


def _between_successes(with_success: Sequence[Span], failed: FailedSlots) -> Iterator[FailedSlots]:
    """Yield each group of failed slots that could form one run, given some times that each have a success somewhere.

    Suppose that Monday and Thursday each have one. A run may begin on Monday after its success, and end on Thursday
    before its success, but it cannot span the whole of either day. So Monday to Thursday is one group.
    """
    ((earliest, latest),) = ALWAYS
    for (start, _), (_, end) in pairwise([(earliest, earliest), *with_success, (latest, latest)]):
        own = failed.between(start, end)
        if len(own.start) >= LASTING_UNITS:
            yield own


def _unknown(times: Sequence[Span], requests: Requests) -> list[Span]:
    """Return those intervals of some times that have no failure, and may have a success."""
    intervals = union(whole_intervals(*span) for span in times)
    return intersect(subtract(intervals, spans_of(requests.intervals)), requests.worked)

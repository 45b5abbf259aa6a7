"""A log's requests for each interval, of one part or of the whole service, and some estimates from them (pure).

The estimates only choose the kinds of request that are worth a closer look, and the advice. No figure comes from them.
"""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.ledger.grouping import firsts_of_runs
from collector.logs.interval_sums import Sums
from fivenines.log_report.kind_tally import WHOLE_SERVICE
from fivenines_core.wire.arrays import Ints, Mask
from fivenines_core.wire.interval import INTERVAL_SECONDS

LONE_FAILURE_SECONDS = 30.0
"""About the most that a failure costs outside a run."""
LEAST_LOST_SUCCESSES = 5
LEAST_LOST_SHARE = 1 / 4
"""Fewer successes may be missing by chance. In a total outage, health checks and static files may still succeed."""
BURST_FACTOR = 5
BURST_INTERVALS = 3
BURST_FAILURES = 10
ALIKE_FACTOR = 3
"""Failures are about as many as the lost successes if they differ by at most this factor. Callers retry, or leave."""


class Slump(NamedTuple):
    """A time in which a part's requests ``failed`` in place of its usual successes.

    That tells an outage from a robot, whose failures come on top of them.
    """

    part: int
    start: int
    end: int
    failed: int


class Intervals:
    """The intervals of some ``sums``, which are in order of time."""

    def __init__(self, sums: Sums) -> None:
        self._sums = sums
        # numpy sorts short integers fastest. A log has at most ``HIGHEST_PARTS_MAX`` parts, which they can hold.
        self._by_part = sums.part.astype(np.uint16).argsort(kind="stable")
        self._sorted_parts = sums.part[self._by_part]

    def failure_costs(self, part: int, wanted_starts: Ints) -> NDArray[np.float64]:
        """Return the seconds that one of a part's failures costs in each of these intervals, or 0 if it has no request.

        A failure costs its share of its interval. In a run without any success, it also costs the silence that follows.
        """
        starts, good, failed = self._counts_of(part)
        if not len(starts):
            return np.zeros(len(wanted_starts))
        requests = good + failed
        seconds = np.minimum(INTERVAL_SECONDS / requests, LONE_FAILURE_SECONDS)
        # These intervals have no success, and neither has the next one with a request.
        in_run = np.flatnonzero((good[:-1] == 0) & (good[1:] == 0))
        seconds[in_run] = np.diff(starts)[in_run] / requests[in_run]
        nearest = starts.searchsorted(wanted_starts).clip(max=len(starts) - 1)
        return np.where(starts[nearest] == wanted_starts, seconds[nearest], 0.0)

    def slumps(self) -> Iterator[Slump]:
        """Yield the slumps of the whole service and of each part.

        In each of their intervals, at least a third of the requests have failed. The usual successes are those of as
        many intervals before and after them.
        """
        for part in (WHOLE_SERVICE, *np.unique(self._sums.part[self._sums.failed > 0]).tolist()):
            starts, good, failed = self._counts_of(part)
            for first, stop in _runs_of(2 * failed >= good):
                count = stop - first
                usual = (good[max(0, first - count) : first].sum() + good[stop : stop + count].sum()) / 2
                if _is_clear_loss(usual - good[first:stop].sum(), usual):
                    yield Slump(part, starts[first], starts[stop - 1] + INTERVAL_SECONDS, int(failed[first:stop].sum()))

    def have_burst_of(self, failures: Sums) -> bool:
        """Return whether some ``failures`` have a burst in the whole service or in a part.

        In a *burst*, their share of the requests stays far above its average. They are still fewer than the successes,
        so it may not show if they have taken the place of some, as when all pages hang beside static files.
        """
        of_failures = Intervals(failures)
        for part in (WHOLE_SERVICE, *np.unique(failures.part).tolist()):
            starts, good, failed = self._counts_of(part)
            own_starts, _, own_counts = of_failures._counts_of(part)
            own = np.bincount(starts.searchsorted(own_starts), own_counts, len(starts))
            requests = good + failed
            for first, stop in _runs_of(own > BURST_FACTOR * requests * own.sum() / requests.sum()):
                if stop - first >= BURST_INTERVALS and BURST_FAILURES <= own[first:stop].sum() < good[first:stop].sum():
                    return True
        return False

    def have_lost_successes_to(self, failures: Sums) -> bool:
        """Return whether about as many successes are missing as there are ``failures``, from their first to their last.

        That is asked of the whole service, and of the part with most of them. The usual successes are those of as long
        a time before and after.
        """
        worst_part = int(np.bincount(failures.part, failures.failed).argmax())
        for part in (WHOLE_SERVICE, worst_part):
            own = Intervals(failures)._sums_of(part)
            lost, usual = self._lost_and_usual_successes(part, own.start[0], own.start[-1] + INTERVAL_SECONDS)
            if _is_clear_loss(lost, usual) and lost / ALIKE_FACTOR <= own.failed.sum() <= lost * ALIKE_FACTOR:
                return True
        return False

    def _lost_and_usual_successes(self, part: int, start: int, end: int) -> tuple[float, float]:
        seconds = end - start
        earliest = max(start - seconds, self._sums.start[0])
        latest = min(end + seconds, self._sums.start[-1] + INTERVAL_SECONDS)
        seconds_around = latest - earliest - seconds
        if 2 * seconds_around < seconds:  # the log has too little other time to show what is usual
            return 0.0, 0.0
        starts, good, _ = self._counts_of(part)
        inside = good[(start <= starts) & (starts < end)].sum()
        around = good[(earliest <= starts) & (starts < latest)].sum() - inside
        usual = around * seconds / seconds_around
        return usual - inside, usual

    def _counts_of(self, part: int) -> tuple[Ints, Ints, Ints]:
        """Return the start, the successes and the failures of each interval in which a part has requests."""
        own = self._sums_of(part)
        firsts = firsts_of_runs(own.start)
        return own.start[firsts], np.add.reduceat(own.good, firsts), np.add.reduceat(own.failed, firsts)

    def _sums_of(self, part: int) -> Sums:
        if part == WHOLE_SERVICE:
            return self._sums
        first, stop = self._sorted_parts.searchsorted([part, part + 1])
        return Sums._make(column[self._by_part[first:stop]] for column in self._sums)


def difference(sums: Sums, others: Sums) -> Sums:
    """Return the requests of ``sums`` that are not among the ``others``, as those of a single part."""
    starts, rows = np.unique(np.concatenate([sums.start, others.start]), return_inverse=True)
    good = np.bincount(rows, np.concatenate([sums.good, -others.good])).astype(np.int64)
    failed = np.bincount(rows, np.concatenate([sums.failed, -others.failed])).astype(np.int64)
    kept = np.flatnonzero(good + failed > 0)
    return Sums(starts[kept], np.zeros_like(kept), good[kept], failed[kept])


def _is_clear_loss(lost: float, usual: float) -> bool:
    return lost >= max(LEAST_LOST_SUCCESSES, LEAST_LOST_SHARE * usual)


def _runs_of(is_chosen: Mask) -> list[list[int]]:
    """Return the first index of each run of true values, and the index after it."""
    edges = np.flatnonzero(np.diff(is_chosen, prepend=False, append=False))
    return edges.reshape(-1, 2).tolist()

"""Hold a service's downtime where it is known only as the failed share of each five-minute interval (pure).

The failures are taken to be spread evenly over the interval, so a share of 0.1 is 30 seconds of downtime.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from fivenines_core.model.spans import Span, Stretch, clip, intersect, length, subtract
from fivenines_core.wire.arrays import Floats
from fivenines_core.wire.interval import INTERVAL_SECONDS

type Failures = NDArray[np.float64]
"""The failed intervals, one in each column. Row ``START`` has their starts, and ``SHARE`` their failed shares."""
START = 0
SHARE = 1
NO_FAILURES: Failures = np.zeros((2, 0))


@dataclass(frozen=True, slots=True)
class IntervalShares:
    """The times in which a service has counts (``watched``), and its failed intervals in order of time."""

    watched: Sequence[Span] = ()
    failures: Failures = field(default_factory=lambda: NO_FAILURES)

    def seconds_in(self, spans: Iterable[Span]) -> float:
        """Return the seconds of downtime within ``spans``."""
        if not self.failures.size:
            return 0.0
        seen = intersect(spans, self.watched)
        if not seen:
            return 0.0
        # ``edges`` has a row for each span, with its start and its end.
        edges = np.array(seen)
        failures = self._touching(edges.min(), edges.max())
        if not failures.size:
            return 0.0
        # The downtime in a span is the downtime up to its end, less the downtime up to its start.
        downtime_until_edges = _downtime_until(edges, failures)
        downtime_of_spans = np.diff(downtime_until_edges)
        return float(downtime_of_spans.sum())

    def stretches(self, spans: Iterable[Span]) -> list[Stretch]:
        """Return the failed intervals as stretches, cut to the watched time within ``spans``."""
        stretches = []
        for since, until in intersect(spans, self.watched):
            starts_and_shares = self._touching(since, until).T.tolist()
            for start, share in starts_and_shares:
                stretches.append(Stretch(max(since, start), min(until, start + INTERVAL_SECONDS), share))
        return stretches

    def outside(self, planned: Sequence[Span]) -> IntervalShares:
        """Return the shares of the time outside the ``planned`` maintenance.

        An interval's failures are blamed on the maintenance first. If 120 of its 300 seconds were maintenance and 150
        seconds failed, then 30 of the other 180 seconds failed, which is a share of 1/6.
        """
        failures = self.failures.copy()
        # Only an interval in which planned work begins or ends has both kinds of time.
        planned_edges = np.ravel(planned)
        mixed_interval_starts = planned_edges // INTERVAL_SECONDS * INTERVAL_SECONDS
        mixed_columns = np.flatnonzero(np.isin(failures[START], mixed_interval_starts))
        for column in mixed_columns:
            start, share = failures[:, column]
            seen = clip(self.watched, start, start + INTERVAL_SECONDS)
            unplanned_seconds = length(subtract(seen, planned))
            # The good seconds are all placed outside the maintenance. Any unplanned time beyond them has failed.
            good_seconds = (1.0 - share) * length(seen)
            failures[SHARE, column] = max(0.0, 1.0 - good_seconds / unplanned_seconds) if unplanned_seconds else 0.0
        # Intervals wholly within the maintenance may stay, because failures count only in watched time.
        remaining_failures = failures[:, failures[SHARE] > 0]
        return IntervalShares(subtract(self.watched, planned), remaining_failures)

    def _touching(self, start: float, end: float) -> Failures:
        """Return the failed intervals that overlap the time from ``start`` to ``end``."""
        columns = columns_between(self.failures, start, end)
        return self.failures[:, columns.start : columns.stop]


NO_SHARES = IntervalShares()


def columns_between(failures: Failures, start: float, end: float) -> range:
    """Return the columns of the failed intervals that overlap the time from ``start`` to ``end``."""
    starts = failures[START]
    first = starts.searchsorted(start - INTERVAL_SECONDS, "right")  # the first interval that ends after ``start``
    stop = starts.searchsorted(end)  # the first interval that begins at ``end`` or later
    return range(first, stop)


def are_inside(times: NDArray[np.int64], spans: Sequence[Span]) -> NDArray[np.bool_]:
    """Return for each time whether it lies in one of the spans: it does if an odd number of their edges precede it."""
    edges_passed = np.searchsorted(np.ravel(spans), times, side="right")
    inside: NDArray[np.bool_] = edges_passed % 2 == 1
    return inside


def worst_shares(several: Sequence[Failures]) -> Failures:
    """Join several arrays of failures, in order of time. Of several shares for one interval, the worst counts."""
    joined = np.concatenate([NO_FAILURES, *several], axis=1)
    in_order = joined.take(np.argsort(joined[START], kind="stable"), axis=1)
    first_of_each_interval = np.flatnonzero(np.diff(in_order[START], prepend=-np.inf))
    worst = np.maximum.reduceat(in_order[SHARE], first_of_each_interval)
    return np.array([in_order[START, first_of_each_interval], worst])


def _downtime_until(times: Floats, failures: Failures) -> Floats:
    """Return, for each of these times, the downtime that the ``failures`` have caused up to it."""
    starts = failures[START]
    shares = failures[SHARE]
    # For each time, find the latest failed interval that has begun. Add up the downtime to the end of that interval,
    # and then take off the part of the interval that lies after the time. A time before all failed intervals is given
    # the first one, which is then taken off in full.
    latest = np.maximum(np.searchsorted(starts, times, side="right") - 1, 0)
    with_whole_latest = np.cumsum(shares)[latest] * INTERVAL_SECONDS
    seconds_still_to_come = INTERVAL_SECONDS - np.clip(times - starts[latest], 0, INTERVAL_SECONDS)
    downtime: Floats = with_whole_latest - shares[latest] * seconds_still_to_come
    return downtime

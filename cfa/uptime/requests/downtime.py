"""Hold downtime in arrays, and sum it over any time (pure). A month of scattered failures has thousands of stretches."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from fivenines_core.model.spans import Span, Stretch
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.slots import SLOT_SECONDS

type Array = NDArray[Any]
SLOT_OFFSETS = np.arange(0, INTERVAL_SECONDS, SLOT_SECONDS)


@dataclass(frozen=True, eq=False)
class Downtime:
    """Stretches in order and without overlaps. Each has so many ``seconds`` of downtime, of which some are ``estimated``."""

    start: Array
    end: Array
    seconds: Array
    estimated: Array

    @classmethod
    def of_stretches(cls, stretches: Sequence[Stretch]) -> Downtime:
        """Return the downtime of stretches that are in order and do not overlap."""
        start, end, share = np.array(stretches, float).reshape(-1, 3).T
        return cls(start, end, (end - start) * share, np.zeros(len(start)))

    @classmethod
    def joined(cls, several: Iterable[Downtime]) -> Downtime:
        """Return the downtime of different times together, without the stretches that have none."""
        columns = zip(*((each.start, each.end, each.seconds, each.estimated) for each in several), strict=True)
        together = cls(*map(np.concatenate, columns))
        order = np.argsort(together.start, kind="stable")
        return together.take(order[together.seconds[order] > 0])

    def __bool__(self) -> bool:
        return bool(self.start.size)

    def take(self, rows: Array | slice) -> Downtime:
        """Return some of the stretches."""
        return Downtime(self.start[rows], self.end[rows], self.seconds[rows], self.estimated[rows])

    def scaled(self, factors: Array) -> Downtime:
        """Return the stretches, each with its seconds multiplied by a factor."""
        return Downtime(self.start, self.end, self.seconds * factors, self.estimated * factors)

    def cut_at(self, times: Array) -> Downtime:
        """Return the same downtime, with each stretch divided at those of some sorted times that lie inside it."""
        cuts = times[self.end.searchsorted(times, "right") < self.start.searchsorted(times)]
        if not cuts.size:
            return self
        rows = self.end.searchsorted(cuts, "right")
        start = np.insert(self.start, rows + 1, cuts)
        end = np.insert(self.end, rows, cuts)
        whole = self.take(np.insert(np.arange(len(self.start)), rows, rows))
        return Downtime(start, end, whole.seconds, whole.estimated).scaled((end - start) / (whole.end - whole.start))

    def between(self, start: float, end: float) -> Downtime:
        """Return the downtime of a period, cut off at its edges."""
        if not self or end <= start:
            return NO_DOWNTIME
        if start <= self.start[0] and self.end[-1] <= end:
            return self
        own = self.take(slice(self.end.searchsorted(start, "right"), self.start.searchsorted(end)))
        since = np.maximum(own.start, start)
        until = np.minimum(own.end, end)
        return Downtime(since, until, own.seconds, own.estimated).scaled((until - since) / (own.end - own.start))

    def within(self, spans: Iterable[Span]) -> Downtime:
        """Return the downtime of several periods."""
        inside = [own for span in spans if (own := self.between(*span))]
        return Downtime.joined(inside) if inside else NO_DOWNTIME

    @property
    def span(self) -> Span:
        """The time from the first stretch to the last."""
        return float(self.start[0]), float(self.end[-1])

    def spans(self) -> list[Span]:
        """Return the times that have downtime."""
        return _unbroken(self.start, self.end)

    @property
    def total_seconds(self) -> float:
        """All of the downtime."""
        return float(self.seconds.sum()) if self else 0.0

    @property
    def estimated_seconds(self) -> float:
        """All of the downtime that is an estimate."""
        return float(self.estimated.sum()) if self else 0.0

    @property
    def shares(self) -> Array:
        """The share of each stretch's time that is downtime."""
        return np.asarray(self.seconds / (self.end - self.start))

    def stretches(self) -> list[Stretch]:
        """Return the stretches one by one."""
        return list(map(Stretch, self.start.tolist(), self.end.tolist(), self.shares.tolist(), strict=True))

    @cached_property
    def intervals(self) -> Array:
        """The start of the interval in which each stretch begins."""
        return np.asarray(np.floor(self.start / INTERVAL_SECONDS) * INTERVAL_SECONDS)

    def uneven_intervals(self) -> Array:
        """Return the starts of the intervals within which the share changes, in order."""
        is_alike = (self.end[:-1] == self.start[1:]) & (np.diff(self.shares) == 0)
        changes = np.concatenate([self.start[:1], self.start[1:][~is_alike], self.end[:-1][~is_alike], self.end[-1:]])
        return intervals_cut_at(changes)

    def seconds_in(self, starts: Array, ends: Array) -> Array:
        """Return the downtime of many periods at once."""
        return self._running_total.amounts_in(starts, ends)

    @cached_property
    def _running_total(self) -> _RunningTotal:
        return _RunningTotal.of(self.start, self.end, self.seconds)


NO_DOWNTIME = Downtime.of_stretches([])


def slot_times(intervals: Array) -> Array:
    """Return the start of each slot of some intervals, indexed by ``[interval, slot]``."""
    return np.asarray(intervals[:, None] + SLOT_OFFSETS)


def merged(*several: Array) -> Array:
    """Return the distinct values of some sorted arrays, in order. This takes a fraction of the time of ``np.unique``."""
    values = np.concatenate(several)
    values.sort(kind="stable")  # this kind merges what is sorted already
    is_first = np.ones(len(values), bool)
    is_first[1:] = values[1:] != values[:-1]
    return np.asarray(values[is_first])


def steps_between(starts: Array, ends: Array, step_seconds: int) -> Array:
    """Return the starts of the intervals, or of the slots, that some times touch, in order."""
    firsts = np.floor(starts / step_seconds) * step_seconds
    counts = np.ceil((ends - firsts) / step_seconds).clip(0).astype(int)
    # For two spans of 3 and 2 steps, this is 0, 1, 2, 0, 1.
    places_in_own_span = np.arange(counts.sum()) - np.repeat(counts.cumsum() - counts, counts)
    return merged(np.repeat(firsts, counts) + places_in_own_span * step_seconds)


def intervals_cut_at(times: Array) -> Array:
    """Return the starts of the intervals that have one of these times between their edges, in order."""
    intervals = np.floor(times / INTERVAL_SECONDS) * INTERVAL_SECONDS
    return merged(intervals[times > intervals])


def spans_of(intervals: Array) -> list[Span]:
    """Return the times of some intervals, whose starts are given in order."""
    return _unbroken(intervals, intervals + INTERVAL_SECONDS)


def _unbroken(starts: Array, ends: Array) -> list[Span]:
    """Return sorted times as spans, and join those that have no gap between them."""
    if not starts.size:
        return []
    has_gap = starts[1:] > ends[:-1]
    return list(zip(starts[np.append(True, has_gap)].tolist(), ends[np.append(has_gap, True)].tolist(), strict=True))


def overlap_seconds(spans: Sequence[Span], starts: Array, ends: Array) -> Array:
    """Return how much of each of many periods lies within ``spans``."""
    if len(spans) == 1:  # the usual case, and much quicker
        ((start, end),) = spans
        return np.asarray(np.maximum(np.minimum(ends, end) - np.maximum(starts, start), 0.0))
    since, until = np.array(spans, float).reshape(-1, 2).T
    return _RunningTotal.of(since, until, until - since).amounts_in(starts, ends)


class _RunningTotal(NamedTuple):
    """The ``sums`` of some amounts at each of the ``edges`` of their times. Between two edges, it changes evenly."""

    edges: Array
    sums: Array

    @classmethod
    def of(cls, since: Array, until: Array, amounts: Array) -> _RunningTotal:
        """Return the total of ``amounts`` that are each spread evenly from ``since`` to ``until``."""
        sums = np.cumsum(amounts)
        return cls(np.column_stack([since, until]).ravel(), np.column_stack([sums - amounts, sums]).ravel())

    def amounts_in(self, starts: Array, ends: Array) -> Array:
        """Return the amount in each period: the total at its end, less that at its start."""
        if not self.edges.size:
            return np.zeros(starts.shape)
        inside: Array = np.interp(ends, self.edges, self.sums) - np.interp(starts, self.edges, self.sums)
        return np.round(inside, 7)  # rounding removes floating-point noise

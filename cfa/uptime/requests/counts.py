"""Hold the requests of one service or part as one source has counted them (pure)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

import numpy as np

from cfa.uptime.requests.downtime import Array, merged, overlap_seconds, slot_times, spans_of
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.interval import BAD_MINUTE_PERCENT, INTERVAL_SECONDS
from fivenines_core.wire.slots import SLOT_SECONDS, SLOTS_PER_INTERVAL


class PartAtHost(NamedTuple):
    """A part of a service, or that part as one host counts it."""

    part: str
    zone: str = ""
    host: str | None = None


class IntervalSums(NamedTuple):
    """Requests without slots. Each array has an entry for each interval, in order."""

    starts: Array
    good: Array
    failed: Array


class Slots(NamedTuple):
    """Requests by slot. Each array has an entry for each interval, in order, and the counts have a column for each slot."""

    starts: Array
    good: Array
    failed: Array
    is_late: Array
    """True if failures from a late count, one sample of over 70 seconds, were spread over the interval."""


_NO_ROWS = np.zeros((0, SLOTS_PER_INTERVAL))
NO_SUMS = IntervalSums(np.zeros(0), np.zeros(0), np.zeros(0))
NO_SLOTS = Slots(np.zeros(0), _NO_ROWS, _NO_ROWS, np.zeros(0, bool))


def rows_of[SumsOrSlots: (IntervalSums, Slots)](table: SumsOrSlots, rows: Array | slice) -> SumsOrSlots:
    """Return some of a table's intervals."""
    return type(table)(*[column[rows] for column in table])


def _touched[SumsOrSlots: (IntervalSums, Slots)](table: SumsOrSlots, start: float, end: float) -> SumsOrSlots:
    """Return the intervals of a table that a period touches."""
    first = table.starts.searchsorted(start - INTERVAL_SECONDS, "right")
    return rows_of(table, slice(first, table.starts.searchsorted(end)))


def in_order[SumsOrSlots: (IntervalSums, Slots)](tables: Sequence[SumsOrSlots]) -> SumsOrSlots:
    """Return the intervals of several tables in one. If one occurs twice, the first table's counts are used."""
    together, *others = tables
    if others:
        together = type(together)(*map(np.concatenate, zip(*tables, strict=True)))
    if (together.starts[:-1] < together.starts[1:]).all():
        return together
    _, rows = np.unique(together.starts, return_index=True)
    return rows_of(together, rows)


def divided(amounts: Array, by: Array) -> Array:
    """Divide two arrays. Where the divisor is zero, so is the result."""
    return np.asarray(amounts / np.where(by > 0, by, np.inf))


@dataclass(frozen=True, slots=True, eq=False)
class Requests:
    """The counts of the intervals that have failures. An interval's requests are its ``sums`` plus its ``slots``."""

    sums: IntervalSums = NO_SUMS
    slots: Slots = NO_SLOTS
    worked: Sequence[Span] = ()
    """The times of the intervals that may have had a success. Nothing else is kept of intervals without failures."""
    real_fractions: Mapping[float, float] = field(default_factory=dict)
    """By the start of an interval whose slots were made up, the fraction of their requests that really happened.

    Slots are made up for the outages in :mod:`cfa.uptime.recorded_traffic`.
    """

    @classmethod
    def of_samples(cls, since: Array, until: Array, good: Array, failed: Array) -> Requests:
        """Return the requests of some samples, each spread evenly over the time that it covers."""
        if not since.size:
            return cls()
        starts = np.arange(since.min() // INTERVAL_SECONDS * INTERVAL_SECONDS, until.max(), INTERVAL_SECONDS)
        # ``fractions`` is indexed by [interval, slot, sample], and says how much of each sample lies in each slot.
        times = slot_times(starts)[:, :, None]
        fractions = (np.minimum(until, times + SLOT_SECONDS) - np.maximum(since, times)).clip(0) / (until - since)
        good_by_slot = (fractions * good).sum(axis=2)
        failed_by_slot = (fractions * failed).sum(axis=2)
        return cls(slots=Slots(starts, good_by_slot, failed_by_slot, np.zeros(len(starts), bool)))

    @classmethod
    def joined(cls, several: Sequence[Requests]) -> Requests:
        """Return the requests of different times together."""
        return cls(
            sums=in_order([each.sums for each in several]),
            slots=in_order([each.slots for each in several]),
            worked=union(span for each in several for span in each.worked),
        )

    def replaced_by(self, other: Requests) -> Requests:
        """Return a copy in which the intervals of ``other`` take the place of its own."""
        sums = rows_of(self.sums, ~are_among(self.sums.starts, other.intervals))
        return replace(self, sums=in_order([other.sums, sums]), slots=in_order([other.slots, self.slots]))

    @property
    def intervals(self) -> Array:
        """The starts of all its intervals."""
        return merged(self.slots.starts, self.sums.starts)

    @property
    def late_time(self) -> list[Span]:
        """The intervals over which the failures of late counts were spread."""
        return spans_of(self.slots.starts[self.slots.is_late])

    @property
    def undated_time(self) -> list[Span]:
        """The intervals with many failures of unknown time: those of late counts, and those that lack their slots."""
        bad = self._bad_among_sums
        if not bad.size:
            return self.late_time
        return union([*self.late_time, *spans_of(bad[~are_among(bad, self.slots.starts)])])

    @property
    def has_failures(self) -> bool:
        """False if it has no interval at all."""
        return bool(self.sums.starts.size or self.slots.starts.size)

    @property
    def detailed_intervals(self) -> Array:
        """The intervals that have slots, or so many failures that they should have."""
        return merged(self.slots.starts, self._bad_among_sums)

    @property
    def _bad_among_sums(self) -> Array:
        sums = self.sums
        return np.asarray(sums.starts[100 * sums.failed >= BAD_MINUTE_PERCENT * (sums.good + sums.failed)])

    def between(self, start: float, end: float) -> Requests:
        """Return the intervals that a period touches."""
        sums = _touched(self.sums, start, end)
        slots = _touched(self.slots, start, end)
        return Requests(sums, slots, clip(self.worked, start, end))

    def counted_in(self, start: float, end: float) -> tuple[float, float]:
        """Return the good and the failed requests of the slots that a period touches, or else of its intervals."""
        sums = _touched(self.sums, start, end)
        slots = _touched(self.slots, start, end)
        times = slot_times(slots.starts)
        weights: Array = (times > start - SLOT_SECONDS) & (times < end)
        if self.real_fractions:
            weights = weights * np.array([self.real_fractions.get(at, 1.0) for at in slots.starts.tolist()])[:, None]
        good = sums.good.sum() + (slots.good * weights).sum(dtype=float)
        failed = sums.failed.sum() + (slots.failed * weights).sum(dtype=float)
        return float(good), float(failed)

    def by_slot(self, intervals: Array, readable: Sequence[Span]) -> Slots:
        """Return all requests of these intervals. Those without slots are spread evenly over the ``readable`` time."""
        good, failed = np.zeros((2, len(intervals), SLOTS_PER_INTERVAL))
        is_late = np.zeros(len(intervals), bool)
        # ``rows`` are positions in the result, and ``own`` the positions of the same intervals in this object's tables.
        rows, own = common_rows(intervals, self.slots.starts)
        good[rows] = self.slots.good[own]
        failed[rows] = self.slots.failed[own]
        is_late[rows] = self.slots.is_late[own]

        rows, own = common_rows(intervals, self.sums.starts)
        if rows.size:
            times = slot_times(intervals[rows])
            seconds = overlap_seconds(readable, times, times + SLOT_SECONDS)
            fractions = divided(seconds, seconds.sum(axis=1, keepdims=True))
            successes = self.sums.good[own, None] * fractions
            # An interval may have slots from one collector and sums from another. Its successes then stay whole numbers,
            # because a fraction of a success in every slot would end any run of failures. Rounding the running sum
            # does that: 0.4, 0.4, 0.4, 0.4 becomes 0, 1, 0, 1.
            whole = np.diff(successes.cumsum(axis=1).round(), prepend=0)
            good[rows] += np.where(are_among(intervals[rows], self.slots.starts)[:, None], whole, successes)
            failed[rows] += self.sums.failed[own, None] * fractions
        return Slots(intervals, good, failed, is_late)


def are_among(values: Array, others: Array) -> Array:
    """Return for each value whether the sorted ``others`` have it. This takes a fraction of the time of ``np.isin``."""
    return np.asarray(others.searchsorted(values) < others.searchsorted(values, "right"))


def common_rows(first: Array, second: Array) -> tuple[Array, Array]:
    """Return where the values that two sorted arrays share are in the first, and where in the second."""
    rows = np.flatnonzero(are_among(first, second))
    return rows, second.searchsorted(first[rows])

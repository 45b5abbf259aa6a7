"""Join the ledger's five-minute counts of requests with their slots (pure).

The caller gives a number, a *line*, to each pair of a service or part and a source that it wants. A *cell* is one
interval of one line. The ledger's totals count every request, and its slots repeat some of them more finely.
"""

from collections.abc import Iterator, Mapping
from itertools import pairwise, starmap
from typing import NamedTuple

import numpy as np

from cfa.statistics.counting import good_and_bad
from cfa.uptime.requests.counts import IntervalSums, Requests, Slots, rows_of
from cfa.uptime.requests.downtime import Array
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.slots import (
    BOOKED_FAILED,
    BOOKED_GOOD,
    FAILED_SLOTS,
    GOOD_SLOTS,
    LATE_FAILED,
    ONE_REQUEST,
    SLOTS_PER_INTERVAL,
)
from fivenines_core.wire.totals import TotalKey, Totals

UNUSED = -1
type LineOf = Mapping[TotalKey, int]
"""The line of each key. A key that is missing is ``UNUSED``."""
_INTERVALS_PER_LINE = 2**32
"""A cell is numbered ``line * _INTERVALS_PER_LINE + interval``, so that cells sort by line and then by time."""


class Counted(NamedTuple):
    """The ledger's five-minute ``totals`` and its ``slots`` for some time.

    ``real`` has the same rows as ``totals``, but its counts lack what must not count, such as fivenines' own probes.
    """

    totals: Totals
    real: Totals
    slots: Totals

    @classmethod
    def without_slots(cls, totals: Totals) -> Counted:
        """Return five-minute counts alone."""
        return cls(totals, totals, Totals.empty("slots"))


class RequestRows(NamedTuple):
    """The intervals of many lines, in the order of line and time. Two arrays give the line of each row."""

    sums: IntervalSums
    line_of_sums: Array
    slots: Slots
    line_of_slots: Array

    def of_line(self, line: int) -> Requests:
        """Return one line's requests."""
        sums = rows_of(self.sums, slice(*self.line_of_sums.searchsorted([line, line + 1])))
        return Requests(sums, rows_of(self.slots, slice(*self.line_of_slots.searchsorted([line, line + 1]))))


def rows_by_line(lines: Array) -> Iterator[tuple[int, slice]]:
    """Return each line that a sorted array has, with its rows."""
    firsts = np.flatnonzero(np.diff(lines, prepend=lines[:1] - 1))
    edges = [*firsts.tolist(), len(lines)]
    return zip(lines[firsts].tolist(), starmap(slice, pairwise(edges)), strict=True)


def successful_intervals(totals: Totals, line_of: LineOf) -> dict[int, Array]:
    """Return the starts of the intervals in which each line had a success."""
    good, _ = good_and_bad(totals)
    cells = _cells(totals, line_of)
    lines, intervals = np.divmod(np.unique(cells[(cells >= 0) & (good > 0)]), _INTERVALS_PER_LINE)
    return {line: intervals[rows] * INTERVAL_SECONDS for line, rows in rows_by_line(lines)}


def request_rows(counted: Counted, line_of: LineOf, line_of_slots: LineOf) -> RequestRows:
    """Return the intervals that have failures or slots. Each request ends up in the slots or in the sums, not in both.

    ``line_of`` applies to the keys of the five-minute totals, and ``line_of_slots`` to those of the slots.
    """
    # List the distinct ``cells``, and find each row's index into that list. ``stored`` and ``real`` are then indexed by
    # [good or failed, cell].
    of_totals = _cells(counted.totals, line_of)
    of_slots = _cells(counted.slots, line_of_slots)
    cells, cell_of_rows = np.unique(np.concatenate([of_totals, of_slots]), return_inverse=True)
    cell_of_totals, cell_of_slots = np.split(cell_of_rows, [len(of_totals)])
    stored = _sums_by_cell(counted.totals, cell_of_totals, len(cells))
    real = stored.copy() if counted.real is counted.totals else _sums_by_cell(counted.real, cell_of_totals, len(cells))

    # ``slotted`` are the cells that have slots, and ``columns`` is indexed by [kind of count, slotted cell].
    is_wanted = of_slots >= 0
    slotted, row_of_slots = np.unique(cell_of_slots[is_wanted], return_inverse=True)
    columns = np.array([np.bincount(row_of_slots, each[is_wanted]) for each in counted.slots.counts]) / ONE_REQUEST

    # The "booked" columns say how many of the five-minute counts have slots, and those are taken off. The slots are
    # read from the ledger after the totals, so they may have more than ``stored``.
    in_slots = np.minimum(stored[:, slotted], columns[[BOOKED_GOOD, BOOKED_FAILED]].round())
    without_slots = real
    without_slots[:, slotted] -= in_slots
    # The slots include our own probes, and ``real`` does not. So whatever is now below zero is probes.
    good_probes, failed_probes = (-without_slots[:, slotted]).clip(0)
    good, failed = without_slots.clip(0)

    lines, intervals = np.divmod(cells, _INTERVALS_PER_LINE)
    starts = intervals * float(INTERVAL_SECONDS)
    slots = Slots(
        starts=starts[slotted],
        good=_less_evenly(columns[GOOD_SLOTS].T, good_probes),
        failed=_less_evenly(columns[FAILED_SLOTS].T, failed_probes),
        is_late=columns[LATE_FAILED] > 0,
    )
    # A cell keeps its remaining sums if they have failures, or if it has slots and they add successes to those.
    is_kept = (cells >= 0) & (failed > 0)
    is_kept[slotted] |= good[slotted] > 0
    return RequestRows(rows_of(IntervalSums(starts, good, failed), is_kept), lines[is_kept], slots, lines[slotted])


def _sums_by_cell(totals: Totals, cell_of_rows: Array, cell_count: int) -> Array:
    """Return a row of good requests, and one of failed requests."""
    return np.array([np.bincount(cell_of_rows, each, cell_count) for each in good_and_bad(totals)], float)


def _cells(totals: Totals, line_of: LineOf) -> Array:
    """Return each row's line and interval as one number, which is negative for an unused row."""
    lines = np.array([line_of.get(key, UNUSED) for key in totals.keys], np.int64)[totals.key]
    return np.asarray(lines * _INTERVALS_PER_LINE + totals.start // INTERVAL_SECONDS)


def _less_evenly(by_slot: Array, probes: Array) -> Array:
    """Take each interval's probes off its slots: the same number off each, or all that it has."""
    if not probes.any():
        return by_slot.copy()
    # For example, 7 probes are taken off slots of 1, 5 and 9 requests by taking up to 3 off each, which leaves 0, 2 and 6.
    # If the k smallest slots are emptied, the others share the remaining probes. The right k gives the highest level.
    ascending = np.sort(by_slot, axis=1)
    remaining = probes[:, None] - (ascending.cumsum(axis=1) - ascending)
    level = (remaining / np.arange(SLOTS_PER_INTERVAL, 0, -1)).max(axis=1, keepdims=True)
    return np.asarray((by_slot - level).round(3).clip(0))

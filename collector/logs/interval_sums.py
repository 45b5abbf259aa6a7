"""Sum requests by part, five-minute interval and ten-second slot, in whatever order they come (pure)."""

import zlib
from collections import defaultdict
from collections.abc import Iterator
from math import floor, inf
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.logs.judging import Requests
from collector.logs.slot_counts import SlotCounts
from collector.logs.verdicts import COUNTED, Verdict
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.slots import FAILED_SLOTS, GOOD_SLOTS, SLOT_SECONDS

DAY_SECONDS = 86_400
PENDING_REQUESTS = 500_000
"""Requests are summed in batches of this size, so that memory depends on the days and parts, and not on the lines."""
_HOUR_SECONDS = 3_600
_PART_NUMBERS = 2**20
_COLUMNS = FAILED_SLOTS.stop

_Ints = NDArray[np.int64]


class Sums(NamedTuple):
    """Each row is one part in the interval that begins at ``start``."""

    start: _Ints
    part: _Ints
    good: _Ints
    failed: _Ints


class IntervalSums:
    """The sums of the good and the failed requests.

    A *cell* packs an interval and a part into one integer: the interval's number times ``_PART_NUMBERS``, plus the
    part's number. A *slot cell* is a cell times ``_COLUMNS``, plus the column of a good or a failed slot.
    """

    def __init__(self) -> None:
        self.lines_by_verdict = np.zeros(len(Verdict), np.int64)
        self.first_at = inf
        self.last_at = -inf
        self._by_day: defaultdict[int, _Ints] = defaultdict(lambda: np.zeros((3, 0), np.int64))
        """For each day, a row of cells, one of their good requests and one of their failed requests."""
        self._slots_by_hour: defaultdict[int, list[bytes]] = defaultdict(list)
        """Each batch's compressed slot cells and their requests. All are kept, since a failure may be read last."""
        self._pending: list[_Ints] = []
        self._pending_requests = 0

    def add(self, requests: Requests) -> None:
        """Add the requests of some lines."""
        self.lines_by_verdict += np.bincount(requests.verdict, minlength=len(Verdict))
        is_counted = np.isin(requests.verdict, COUNTED)
        ended_at = requests.ended_at[is_counted]
        self.first_at = float(ended_at.min(initial=self.first_at))
        self.last_at = float(ended_at.max(initial=self.last_at))
        intervals, seconds = np.divmod(ended_at.astype(np.int64), INTERVAL_SECONDS)
        cells = intervals * _PART_NUMBERS + requests.part[is_counted]
        first_columns = np.where(requests.verdict[is_counted] == Verdict.GOOD, GOOD_SLOTS.start, FAILED_SLOTS.start)
        self._pending.append(cells * _COLUMNS + first_columns + seconds // SLOT_SECONDS)
        self._pending_requests += len(cells)
        if self._pending_requests >= PENDING_REQUESTS:
            self._settle()

    def between(self, start: float, end: float) -> Sums:
        """Return the intervals that begin in ``[start, end)``."""
        self._settle()
        days = [table for day, table in sorted(self._by_day.items()) if start - DAY_SECONDS < day < end]
        table = np.concatenate([np.zeros((3, 0), np.int64), *days], axis=1)
        starts = _start_of(table[0])
        cells, good, failed = table[:, (start <= starts) & (starts < end)]
        return Sums(_start_of(cells), cells % _PART_NUMBERS, good, failed)

    def slots_of(self, starts: _Ints) -> Iterator[SlotCounts]:
        """Yield the slots of the intervals with these starts, an hour at a time."""
        self._settle()
        starts = np.unique(starts)
        for hour in np.unique(starts // _HOUR_SECONDS).tolist():
            table = np.concatenate([_unpack(batch) for batch in self._slots_by_hour[hour]], axis=1)
            slot_cells, requests = table[:, np.isin(_start_of(table[0] // _COLUMNS), starts)]
            cells, columns = np.divmod(slot_cells, _COLUMNS)
            yield SlotCounts(_start_of(cells), cells % _PART_NUMBERS, columns, requests)

    def starts(self) -> list[int]:
        """Return the start of each interval that has a request, in order."""
        self._settle()
        return sorted(start for cells, _, _ in self._by_day.values() for start in np.unique(_start_of(cells)).tolist())

    def begin_with_named_parts(self, unnamed: int | None) -> None:
        """Drop the first intervals, as long as all their requests have the part number ``unnamed``.

        The server did not log the part yet, and every tenant would seem flawless in that time.
        """
        self._settle()
        named = (cells[cells % _PART_NUMBERS != unnamed] for cells, _, _ in self._by_day.values())
        first = min((int(_start_of(cells).min()) for cells in named if cells.size), default=self.first_at)
        if first > self.first_at:
            self.first_at = first
            for day, table in self._by_day.items():
                self._by_day[day] = table[:, _start_of(table[0]) >= first]

    def watched(self) -> list[Span]:
        """Return the watched times. A dead server logs nothing, so an interval without a request is not among them."""
        intervals = union((start, start + INTERVAL_SECONDS) for start in self.starts())
        return clip(intervals, floor(self.first_at), floor(self.last_at) + 1) if intervals else []

    def _settle(self) -> None:
        if not self._pending:
            return
        slot_cells, requests = np.unique(np.concatenate(self._pending), return_counts=True)
        self._pending = []
        self._pending_requests = 0
        cells, columns = np.divmod(slot_cells, _COLUMNS)
        hours = _start_of(cells) // _HOUR_SECONDS
        for hour in np.unique(hours).tolist():
            own = slice(*np.searchsorted(hours, [hour, hour + 1]))
            self._slots_by_hour[hour].append(_pack(slot_cells[own], requests[own]))
        failed = np.where(columns >= FAILED_SLOTS.start, requests, 0)
        table = _summed([np.array([cells, requests - failed, failed])])
        days = _start_of(table[0]) // DAY_SECONDS * DAY_SECONDS
        for day in np.unique(days).tolist():
            self._by_day[day] = _summed([self._by_day[day], table[:, days == day]])


def _start_of(cells: _Ints) -> _Ints:
    return cells // _PART_NUMBERS * INTERVAL_SECONDS


def _pack(slot_cells: _Ints, requests: _Ints) -> bytes:
    """Compress sorted slot cells. The steps between them are small, so each takes about two bytes."""
    return zlib.compress(np.array([np.diff(slot_cells, prepend=0), requests]).tobytes(), 1)


def _unpack(packed: bytes) -> _Ints:
    steps, requests = np.frombuffer(zlib.decompress(packed), np.int64).reshape(2, -1)
    return np.array([steps.cumsum(), requests])


def _summed(tables: list[_Ints]) -> _Ints:
    cells, good, failed = np.concatenate(tables, axis=1)
    distinct, places = np.unique(cells, return_inverse=True)
    return np.array([distinct, np.bincount(places, good), np.bincount(places, failed)], np.int64)

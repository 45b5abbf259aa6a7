"""Sum requests by part, five-minute interval and ten-second slot, in whatever order they come (pure)."""

import zlib
from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise
from math import floor, inf
from typing import NamedTuple

import numpy as np

from collector.ledger.grouping import firsts_of_runs
from collector.logs.judging import Requests
from collector.logs.refusal_sums import RefusalSums
from collector.logs.slot_counts import SlotCounts
from collector.logs.strays import SILENCE_SECONDS, first_real_start
from collector.logs.verdicts import COUNTED, Verdict, have_verdict
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.slots import FAILED_SLOTS, GOOD_SLOTS, SLOT_SECONDS

PENDING_REQUESTS = 500_000
"""Requests are summed in batches of this size, so that memory depends on the days and parts, and not on the lines."""
SLOTS_AT_ONCE = 20_000
"""The slots of quiet hours are joined until they are this many, because each batch has a fixed cost."""
_PART_NUMBERS = 2**20
_COLUMNS = FAILED_SLOTS.stop
_CELLS_PER_DAY = DAY_SECONDS // INTERVAL_SECONDS * _PART_NUMBERS
_SLOT_CELLS_PER_INTERVAL = _PART_NUMBERS * _COLUMNS
_SLOT_CELLS_PER_HOUR = HOUR_SECONDS // INTERVAL_SECONDS * _SLOT_CELLS_PER_INTERVAL

_KEYS = 0
"""The first row of an array of sums has its sorted cells or slot cells. The other rows have their requests."""


class Sums(NamedTuple):
    """Each row is one part in the interval that begins at ``start``."""

    start: Ints
    part: Ints
    good: Ints
    failed: Ints


class IntervalSums:
    """The sums of the good and the failed requests. *Strays* are a few lines long before the log's real start.

    A *cell* packs an interval and a part into one integer: the interval's number times ``_PART_NUMBERS``, plus the
    part's number. A *slot cell* is a cell times ``_COLUMNS``, plus a column: 0 to 29 for the interval's good slots, and
    30 to 59 for its failed ones. Sorting either kind therefore sorts by time, and then by part.

    :meth:`add` only notes each request's slot cell. :meth:`_settle` counts the equal ones, and keeps the result twice:
    by slot in ``_slots_by_hour``, and by interval in ``_by_day``. Every method that reads the sums settles first.
    """

    def __init__(self) -> None:
        self.first_at = inf
        self.last_at = -inf
        self.refusals = RefusalSums()
        """The requests that were refused with 4xx. They need the names of their parts, so :meth:`add` leaves them out."""
        self._beginnings: set[float] = set()
        """The times of the requests that may be the first after a long silence.

        The sums have no exact times, so ``first_at`` is taken from these if strays are dropped.
        """
        self._with_lines: dict[int, Span] = {}
        """By each interval's number, the seconds from the service's first line through its last, whether they count or not."""
        self._by_day: defaultdict[int, Ints] = defaultdict(lambda: np.zeros((3, 0), np.int64))
        """By each day's start, a row of sorted cells, one of their good requests and one of their failed requests."""
        self._slots_by_hour: defaultdict[int, list[bytes]] = defaultdict(list)
        """Each batch's compressed slot cells and their requests. All are kept, since a failure may be read last."""
        self._pending: list[Ints] = []
        """The slot cell of each request that is not summed yet."""
        self._pending_requests = 0

    def add(self, requests: Requests) -> None:
        """Add the requests of some lines."""
        is_own = ~have_verdict(requests.verdict, (Verdict.UNREADABLE, Verdict.OTHER_SERVICE))
        self._add_lines(np.unique(requests.ended_at[is_own].astype(np.int64)))
        is_counted = have_verdict(requests.verdict, COUNTED)
        ended_at = requests.ended_at[is_counted]
        self.first_at = float(ended_at.min(initial=self.first_at))
        self.last_at = float(ended_at.max(initial=self.last_at))
        in_order = np.sort(ended_at)
        self._beginnings.update(in_order[np.diff(in_order, prepend=-inf) > SILENCE_SECONDS].tolist())
        intervals, seconds = _divided(ended_at.astype(np.int64), INTERVAL_SECONDS)
        cells = intervals * _PART_NUMBERS + requests.part[is_counted]
        first_columns = np.where(requests.verdict[is_counted] == Verdict.GOOD, GOOD_SLOTS.start, FAILED_SLOTS.start)
        self._pending.append(cells * _COLUMNS + first_columns + seconds // SLOT_SECONDS)
        self._pending_requests += len(cells)
        if self._pending_requests >= PENDING_REQUESTS:
            self._settle()

    def _add_lines(self, seconds: Ints) -> None:
        for number, inside in _groups(seconds // INTERVAL_SECONDS):
            since, until = self._with_lines.get(number, (inf, -inf))
            self._with_lines[number] = (min(since, int(seconds[inside][0])), max(until, int(seconds[inside][-1]) + 1))

    def between(self, start: float, end: float) -> Sums:
        """Return the intervals that begin in ``[start, end)``."""
        self._settle()
        first_and_end_cell = np.ceil(np.array([start, end]) / INTERVAL_SECONDS) * _PART_NUMBERS
        days = [sums for day, sums in sorted(self._by_day.items()) if start - DAY_SECONDS < day < end]
        inside = [sums[:, slice(*sums[_KEYS].searchsorted(first_and_end_cell))] for sums in days]
        cells, good, failed = np.concatenate([np.zeros((3, 0), np.int64), *inside], axis=1)
        return Sums(_start_of(cells), _part_of(cells), good, failed)

    def requests(self, start: float = -inf, end: float = inf) -> int:
        """Return the number of good and failed requests in the intervals that begin in ``[start, end)``."""
        self._settle()
        requests = 0
        for cells, good, failed in self._by_day.values():
            starts = _start_of(cells)
            requests += int((good + failed)[(start <= starts) & (starts < end)].sum())
        return requests

    def slots_of(self, starts: Ints) -> Iterator[SlotCounts]:
        """Yield the slots of the intervals with these starts, in batches that divide no interval."""
        self._settle()
        starts = np.unique(starts)
        pieces = []
        slots = 0
        for hour, in_hour in _groups(starts // HOUR_SECONDS):
            for batch in self._slots_by_hour[hour]:
                pieces.append(_in_intervals(_unpack(hour, batch), starts[in_hour]))
                slots += pieces[-1].shape[1]
            if slots >= SLOTS_AT_ONCE:
                yield _slot_counts(pieces)
                pieces = []
                slots = 0
        if pieces:
            yield _slot_counts(pieces)

    def starts(self) -> list[int]:
        """Return the start of each interval that has a request, in order."""
        self._settle()
        by_day = (_start_of(cells) for cells, _, _ in self._by_day.values())
        return sorted(start for starts in by_day for start in starts[firsts_of_runs(starts)].tolist())

    def begin_with_named_parts(self, unnamed: int | None) -> float:
        """Drop any strays, and then the first intervals as long as all their requests have the part number ``unnamed``.

        In those intervals the server did not log the part yet, so every tenant would seem flawless. Return the seconds
        that are dropped for that reason. If ``unnamed`` is None, only strays are dropped.
        """
        self._settle()
        after_strays = self._first_real_start(without_part=None)
        if after_strays > self.first_at:
            self.first_at = min(at for at in self._beginnings if at >= after_strays)
        # The named requests may have strays of their own, which lie among the unnamed ones.
        first = max(after_strays, self._first_real_start(without_part=unnamed))
        for day, sums in self._by_day.items():
            if day < first:
                self._by_day[day] = sums[:, _start_of(sums[_KEYS]) >= first]
        unnamed_seconds = max(0.0, first - self.first_at)
        self.first_at = max(first, self.first_at)
        return unnamed_seconds

    def with_lines(self) -> list[Span]:
        """Return each run of intervals with lines, from its first line through its last.

        The lines before the first request that counts, and those after the last, are left out.
        """
        if self.last_at < self.first_at:
            return []
        intervals = union((number * INTERVAL_SECONDS, (number + 1) * INTERVAL_SECONDS) for number in self._with_lines)
        lines = self._with_lines
        runs = [
            (lines[int(start) // INTERVAL_SECONDS][0], lines[int(end) // INTERVAL_SECONDS - 1][1])
            for start, end in intervals
        ]
        return clip(runs, floor(self.first_at), floor(self.last_at) + 1)

    def _first_real_start(self, without_part: int | None) -> float:
        """Return the start of the first interval after the strays, or ``-inf`` if there is no request.

        The requests of the part with the number ``without_part`` are ignored.
        """
        days = [np.zeros((3, 0), np.int64)]
        for _, sums in sorted(self._by_day.items()):
            cells, good, failed = sums if without_part is None else sums[:, _part_of(sums[_KEYS]) != without_part]
            days.append(_summed(_start_of(cells), good, failed))
        intervals = np.concatenate(days, axis=1)
        return first_real_start(*intervals) if intervals.size else -inf

    def _settle(self) -> None:
        if not self._pending:
            return
        slot_cells, requests = np.unique(np.concatenate(self._pending), return_counts=True)
        self._pending = []
        self._pending_requests = 0
        for hour, in_hour in _groups(slot_cells // _SLOT_CELLS_PER_HOUR):
            self._slots_by_hour[hour].append(_pack(hour, slot_cells[in_hour], requests[in_hour]))
        cells, columns = _divided(slot_cells, _COLUMNS)
        failed = np.where(columns >= FAILED_SLOTS.start, requests, 0)
        sums = _summed(cells, requests - failed, failed)
        for number, in_day in _groups(sums[_KEYS] // _CELLS_PER_DAY):
            day = number * DAY_SECONDS
            joined = np.concatenate([self._by_day[day], sums[:, in_day]], axis=1)
            order = joined[_KEYS].argsort(kind="stable")
            self._by_day[day] = _summed(*joined.take(order, axis=1))


def _divided(numbers: Ints, divisor: int) -> tuple[Ints, Ints]:
    """Return the same as ``np.divmod``, which lacks numpy's fast division by a single number."""
    quotients = numbers // divisor
    return quotients, numbers - quotients * divisor


def _start_of(cells: Ints) -> Ints:
    return cells // _PART_NUMBERS * INTERVAL_SECONDS


def _part_of(cells: Ints) -> Ints:
    return cells & (_PART_NUMBERS - 1)  # the remainder, which takes far longer with %


def _groups(ordered: Ints) -> Iterator[tuple[int, slice]]:
    """Yield each distinct value of a sorted array, with its indexes."""
    for first, stop in pairwise([*firsts_of_runs(ordered).tolist(), len(ordered)]):
        yield int(ordered[first]), slice(first, stop)


def _summed(ordered: Ints, good: Ints, failed: Ints) -> Ints:
    """Return a row of a sorted array's distinct values, one of their good requests and one of their failed requests."""
    firsts = firsts_of_runs(ordered)
    return np.array([ordered[firsts], np.add.reduceat(good, firsts), np.add.reduceat(failed, firsts)])


def _pack(hour: int, slot_cells: Ints, requests: Ints) -> bytes:
    """Compress an hour's sorted slot cells. The steps between them are small, so each takes about a byte."""
    steps = np.diff(slot_cells, prepend=hour * _SLOT_CELLS_PER_HOUR)
    bytes_by_number = np.array([steps, requests], np.int32).view(np.uint8).reshape(-1, 4)
    # The high bytes are nearly all zero. Side by side, they compress better and in half the time.
    return zlib.compress(bytes_by_number.T.tobytes(), 1)


def _unpack(hour: int, packed: bytes) -> Ints:
    """Undo :func:`_pack`, and return a row of slot cells and one of their requests."""
    bytes_by_place = np.frombuffer(zlib.decompress(packed), np.uint8).reshape(4, -1)
    steps, requests = np.column_stack(list(bytes_by_place)).view(np.int32).reshape(2, -1)
    return np.array([hour * _SLOT_CELLS_PER_HOUR + steps.cumsum(dtype=np.int64), requests])


def _in_intervals(sums: Ints, starts: Ints) -> Ints:
    """Return those of the sorted slot cells, with their requests, that lie in the intervals with these starts."""
    lowest = starts // INTERVAL_SECONDS * _SLOT_CELLS_PER_INTERVAL
    firsts = sums[_KEYS].searchsorted(lowest)
    stops = sums[_KEYS].searchsorted(lowest + _SLOT_CELLS_PER_INTERVAL)
    return np.concatenate([sums[:, first:stop] for first, stop in zip(firsts, stops, strict=True)], axis=1)


def _slot_counts(pieces: list[Ints]) -> SlotCounts:
    slot_cells, requests = np.concatenate(pieces, axis=1)
    cells, columns = _divided(slot_cells, _COLUMNS)
    return SlotCounts(_start_of(cells), _part_of(cells), columns, requests)

"""Compress an array of request counts, with one count for each of up to millions of rows, without loss (pure).

A packed column is an array of narrow integers plus a list of the few values that do not fit. For example, if one count
is 300 and all others are below 256, every row takes one byte: the large row stores 255, and its remaining 45 goes in
the list. If nearly all counts are 0, only the list is kept. :mod:`cfa.dynamodb.tables.rings` stores its time slots
as such columns.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.statistics.windows import Counts

_NARROW_TYPES: tuple[Any, ...] = (np.uint8, np.uint16, np.uint32)
EXCEPTION_BYTES = 12  # one entry in the list of remainders: four bytes for its row, and eight for its value


@dataclass(frozen=True, slots=True)
class PackedColumn:
    """A compressed array of counts.

    A row's count is ``narrow[row]``, or 0 beyond the end of ``narrow``. ``rows`` is the sorted list of rows that have a
    remainder, and ``extra[k]`` is added to the count of row ``rows[k]``.
    """

    narrow: NDArray[Any]
    rows: NDArray[np.uint32]
    extra: Counts

    @property
    def nbytes(self) -> int:
        """The memory used, in bytes."""
        return self.narrow.nbytes + self.rows.nbytes + self.extra.nbytes

    def add_to(self, total: Counts) -> None:
        """Add the counts to ``total``, which must be at least as long."""
        if len(self.narrow):
            total[: len(self.narrow)] += self.narrow
        if len(self.rows):
            total[self.rows] += self.extra

    def subtract_from(self, total: Counts) -> None:
        """Subtract the counts from ``total``."""
        if len(self.narrow):
            total[: len(self.narrow)] -= self.narrow
        if len(self.rows):
            total[self.rows] -= self.extra

    def sum_of(self, rows: Rows) -> int:
        """Return the total count of ``rows``, which must be sorted."""
        if not len(rows):
            return 0
        rows_in_narrow = rows[: np.searchsorted(rows, len(self.narrow))]
        total = int(self.narrow[rows_in_narrow].sum(dtype=np.int64))
        if len(self.rows):
            # Look up each row that has a remainder in ``rows``, and add the remainders of those that are found there.
            position = np.minimum(np.searchsorted(rows, self.rows), len(rows) - 1)
            total += int(self.extra[rows[position] == self.rows].sum())
        return total


def pack(values: Counts) -> PackedColumn | None:
    """Pack non-negative ``values`` into the form that takes the least memory; return None if all are 0."""
    size = len(values)
    used = int(np.count_nonzero(values))
    if not used:
        return None
    # The list alone is then no larger than an array with one byte for each row.
    if used * EXCEPTION_BYTES <= size:
        return pack_sparse(np.flatnonzero(values), values)
    largest = int(values.max())
    # Begin with the narrowest type that holds every value. Then see whether a narrower one with a list costs less.
    fitting = [each for each in _NARROW_TYPES if largest <= _limit(each)]
    kind = fitting[0] if fitting else np.int64
    cost = size * _width(kind)
    has_remainders = False
    for narrower in _NARROW_TYPES:
        if _width(narrower) >= _width(kind):
            break
        too_large = int(np.count_nonzero(values > _limit(narrower)))
        narrower_cost = size * _width(narrower) + too_large * EXCEPTION_BYTES
        if narrower_cost < cost:
            kind, cost = narrower, narrower_cost
            has_remainders = too_large > 0
    if not has_remainders:
        return PackedColumn(values.astype(kind), np.empty(0, np.uint32), np.empty(0, np.int64))
    limit = _limit(kind)
    rows = np.flatnonzero(values > limit)
    return PackedColumn(np.minimum(values, limit).astype(kind), rows.astype(np.uint32), values[rows] - limit)


def _width(kind: Any) -> int:
    return int(np.dtype(kind).itemsize)


def _limit(kind: Any) -> int:
    return int(np.iinfo(kind).max)


def pack_sparse(rows: Rows, values: Counts) -> PackedColumn:
    """Return a column that holds only ``values[rows]``; ``rows`` must be sorted."""
    return PackedColumn(np.empty(0, np.uint8), rows.astype(np.uint32), values[rows])


def merge_columns(columns: Sequence[PackedColumn | None], scratch: Counts) -> PackedColumn | None:
    """Return the sum of several columns. ``scratch`` is a work array that is all zeros before and after."""
    present = [column for column in columns if column is not None]
    if len(present) <= 1:
        return present[0] if present else None
    for column in present:
        column.add_to(scratch)
    total = pack(scratch)
    scratch[:] = 0
    return total

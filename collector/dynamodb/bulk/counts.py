"""In-memory request counts of one five-minute interval of the bulk counters (pure).

There is one numpy array, called a column, for each outcome or latency bucket that has occurred, indexed by series id.
For example, ``columns["timeout"][7]`` is the number of timeouts of series 7. The wire format calls a column's name its
``place``.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

import numpy as np
from numpy.typing import NDArray

from fivenines_core.dynamodb.column_batch import PLACES, Increments

Column = NDArray[np.int64]
_ORDER = {column_name: n for n, column_name in enumerate(PLACES)}


@dataclass(slots=True)
class IntervalCounts:
    """Counts by outcome or latency bucket, and series id. Increments give the same result in any order."""

    columns: dict[str, Column] = field(default_factory=dict)

    def add(self, place: str, ids: NDArray[Any], values: NDArray[Any], size: int) -> None:
        """Add ``values`` to the column ``place`` at ``ids``, which are all below ``size`` and may repeat."""
        column = self._ensure_column(place, size)
        # add.at handles repeated ids correctly, and is fast only if it does not have to cast
        np.add.at(column, ids.astype(np.intp, copy=False), values.astype(np.int64, copy=False))

    def merge(self, other: IntervalCounts) -> None:
        """Add all counts of ``other``."""
        for column_name, column in other.columns.items():
            self._ensure_column(column_name, len(column))[: len(column)] += column

    def _ensure_column(self, place: str, size: int) -> Column:
        column = self.columns.get(place)
        if column is None or len(column) < size:
            # calloc: untouched pages take no memory, so spare capacity costs nothing
            grown = np.zeros(max(size, 1024) if column is None else max(size, 2 * len(column)), np.int64)
            if column is not None:
                grown[: len(column)] = column
            column = self.columns[place] = grown
        return column

    def select(self, ids: NDArray[Any]) -> dict[str, Column]:
        """Return the counts of ``ids`` in each column, in the ledger's column order."""
        return {column_name: _select_counts(column, ids) for column_name, column in self.sorted_columns()}

    def sorted_columns(self) -> Iterable[tuple[str, Column]]:
        """Return the columns in the ledger's order: outcomes, then latency buckets."""
        return sorted(self.columns.items(), key=lambda item: _ORDER[item[0]])

    def used_ids(self) -> NDArray[np.intp]:
        """Return the ids that have any count, in ascending order."""
        size = max((len(column) for column in self.columns.values()), default=0)
        is_used = np.zeros(size, bool)
        for column in self.columns.values():
            is_used[: len(column)] |= column != 0
        return np.flatnonzero(is_used)

    def copy(self) -> IntervalCounts:
        """Return a deep copy."""
        return IntervalCounts({column_name: column.copy() for column_name, column in self.columns.items()})


def _select_counts(column: Column, ids: NDArray[Any]) -> Column:
    counts = np.zeros(len(ids), np.int64)
    in_range = ids < len(column)
    counts[in_range] = column[ids[in_range]]
    return counts


def add_increments(
    counts_by_start: dict[int, IntervalCounts], start: int, increments: Iterable[Increments], size: int
) -> None:
    """Add ``increments``, whose numbers are series ids, to the interval that begins at ``start``."""
    counts = counts_by_start.setdefault(start, IntervalCounts())
    for section in increments:
        counts.add(section.place, section.numbers, section.values, size)

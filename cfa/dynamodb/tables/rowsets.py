"""Set operations on sorted arrays of row numbers (pure).

For a million rows they take milliseconds, where ``numpy.unique`` takes seconds.
"""

import numpy as np

from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.dynamodb.tables.layout import side_of


def distinct(ascending: Rows) -> Rows:
    """Return a sorted array without its duplicates."""
    if len(ascending) < 2:
        return ascending
    is_first = np.empty(len(ascending), np.bool_)
    is_first[0] = True
    np.not_equal(ascending[1:], ascending[:-1], out=is_first[1:])
    return ascending[is_first]


def union(*sets: Rows) -> Rows:
    """Return the sorted union of sorted arrays."""
    non_empty = [rows for rows in sets if len(rows)]
    if len(non_empty) <= 1:
        return non_empty[0] if non_empty else np.empty(0, np.int64)
    # a stable sort merges runs that are already sorted
    return distinct(np.sort(np.concatenate(non_empty), kind="stable"))


def within(rows: Rows, others: Rows) -> np.ndarray[tuple[int], np.dtype[np.bool_]]:
    """Return a mask of the ``rows`` that occur in ``others``; both must be sorted."""
    if not len(others):
        return np.zeros(len(rows), np.bool_)
    position = np.minimum(np.searchsorted(others, rows), len(others) - 1)
    return np.asarray(others[position] == rows)


def minus(rows: Rows, others: Rows) -> Rows:
    """Return the ``rows`` that are not in ``others``."""
    return rows[~within(rows, others)]


def sides(rows: Rows) -> list[int]:
    """Return the sides (0 for reads, 1 for writes) that occur among ``rows``."""
    writes = int(np.count_nonzero(side_of(rows)))
    return [side for side, count in enumerate((len(rows) - writes, writes)) if count]

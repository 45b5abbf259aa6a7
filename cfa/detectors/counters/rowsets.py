"""Sets of rows as ascending arrays: of a million members in milliseconds, where ``numpy.unique`` needs seconds (pure)."""

import numpy as np

from cfa.detectors.counters.columns import Rows


def distinct(ascending: Rows) -> Rows:
    """Each value once."""
    if len(ascending) < 2:
        return ascending
    is_first = np.empty(len(ascending), np.bool_)
    is_first[0] = True
    np.not_equal(ascending[1:], ascending[:-1], out=is_first[1:])
    return ascending[is_first]


def union(*sets: Rows) -> Rows:
    """What is in any of them."""
    there = [one for one in sets if len(one)]
    if len(there) <= 1:
        return there[0] if there else np.empty(0, np.int64)
    # stable: runs that ascend already are merged, not sorted
    return distinct(np.sort(np.concatenate(there), kind="stable"))


def within(some: Rows, others: Rows) -> "np.ndarray[tuple[int], np.dtype[np.bool_]]":
    """Which of ``some`` are in ``others``; both ascend."""
    if not len(others):
        return np.zeros(len(some), np.bool_)
    place = np.minimum(np.searchsorted(others, some), len(others) - 1)
    return np.asarray(others[place] == some)


def minus(some: Rows, others: Rows) -> Rows:
    """What is in ``some`` alone."""
    return some[~within(some, others)]


def sides(rows: Rows) -> list[int]:
    """Which sides (0 reads, 1 writes) some rows are of."""
    writes = int(np.count_nonzero(rows & 1))
    return [side for side, count in enumerate((len(rows) - writes, writes)) if count]

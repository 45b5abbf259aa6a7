"""Find the equal values in an array of integers, faster than ``np.unique`` does (pure)."""

import numpy as np
from numpy.typing import NDArray


def renumbered(numbers: NDArray[np.integer]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the distinct numbers in order, and each number's index among them: [7, 3, 7] gives [3, 7] and [1, 0, 1].

    It counts instead of sorting, so the numbers must be small and not negative.
    """
    is_used = np.bincount(numbers) > 0
    return np.flatnonzero(is_used), (is_used.cumsum() - 1)[numbers]


def firsts_of_runs(rows: NDArray[np.integer]) -> NDArray[np.int64]:
    """Return the indexes of the values or rows that differ from the one before: [5, 5, 8] gives [0, 2]."""
    differs = rows[1:] != rows[:-1]
    is_first = np.ones(len(rows), np.bool_)
    is_first[1:] = differs if rows.ndim == 1 else differs.any(axis=1)
    return np.flatnonzero(is_first)

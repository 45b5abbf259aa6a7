"""Sum the requests that were refused with 4xx by part and five-minute interval, in whatever order they come (pure)."""

from collections import Counter, defaultdict
from collections.abc import Mapping

import numpy as np
from numpy.typing import NDArray

from collector.logs.lines.columns import Column
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import INTERVAL_SECONDS, whole_intervals


class RefusalSums:
    """Parts are kept by name. A part gets a number only with a request that counts, which may be in a later file."""

    def __init__(self) -> None:
        self._by_start: defaultdict[int, Counter[str]] = defaultdict(Counter)

    def add(self, parts: Column, ended_at: NDArray[np.float64]) -> None:
        """Add some refused requests, given the part and the time of each."""
        intervals = ended_at.astype(np.int64) // INTERVAL_SECONDS
        # An interval and a part are packed into one number, so that equal pairs can be counted.
        cells, counts = np.unique(intervals * len(parts.values) + parts.indexes, return_counts=True)
        for cell, requests in zip(cells.tolist(), counts.tolist(), strict=True):
            interval, index = divmod(cell, len(parts.values))
            self._by_start[interval * INTERVAL_SECONDS][parts.values[index]] += requests

    def rows(self, start: float, end: float, numbers: Mapping[str, int]) -> Ints:
        """Return the intervals that begin in ``[start, end)``, each as its start, its part, two zeros and its requests.

        The zeros are its good and failed requests. A part without one of the ``numbers`` is a name that a scanner has tried.
        """
        rows = [
            (at, numbers[part], 0, 0, requests)
            for at in range(*whole_intervals(start, end), INTERVAL_SECONDS)
            for part, requests in self._by_start.get(at, Counter()).items()
            if at >= start and part in numbers
        ]
        return np.array(rows, np.int64).reshape(-1, 5)

"""Keep the latencies of the last hour's probes in steps of ten seconds, for graphs (pure).

The ledger has them only for every five minutes, which would make a graph rise minutes before the slowness began.
Nothing is decided from them, so they are not stored in snapshots.
"""

from array import array
from collections.abc import Iterable, Sequence

import numpy as np
from numpy.typing import NDArray

from fivenines_core.wire.counts import BUCKETS

STEP_SECONDS = 10
KEPT_SECONDS = 3_600
_START, _BUCKET, _COUNT = range(3)
_ROW_WIDTH = 3
_MAX_COUNT = 2**32 - 1


class RecentLatency:
    """Each check has one flat array, with a row for each step and latency bucket that has any probes."""

    def __init__(self) -> None:
        self._rows: dict[str, array[int]] = {}

    def add(self, check: str, second: int, histogram: Sequence[int]) -> None:
        """Add the probes of one second, and forget those of an hour before."""
        rows = self._rows.setdefault(check, array("I"))
        start = second - second % STEP_SECONDS
        for bucket, count in enumerate(histogram):
            if count > 0:
                position = _row_for(rows, start, bucket) + _COUNT
                rows[position] = min(rows[position] + count, _MAX_COUNT)
        while rows and rows[_START] < start - KEPT_SECONDS:
            del rows[:_ROW_WIDTH]

    def drop_silent_checks(self, at: float) -> None:
        """Forget the checks without a probe in the last hour, such as those that were removed."""
        since = at - KEPT_SECONDS
        self._rows = {check: rows for check, rows in self._rows.items() if rows and rows[-_ROW_WIDTH + _START] >= since}

    def histograms(self, checks: Iterable[str], starts: range) -> NDArray[np.int64]:
        """Return the probes of these checks by ``[step, bucket]``, for the steps that begin at ``starts``."""
        sums = np.zeros((len(starts), BUCKETS), np.int64)
        for check in checks:
            rows = np.array(self._rows.get(check, ()), np.int64).reshape(-1, _ROW_WIDTH)
            rows = rows[(starts.start <= rows[:, _START]) & (rows[:, _START] < starts.stop)]
            steps = (rows[:, _START] - starts.start) // starts.step
            np.add.at(sums, (steps, rows[:, _BUCKET]), rows[:, _COUNT])
        return sums


def _row_for(rows: array[int], start: int, bucket: int) -> int:
    """Return the position of a step's row for a bucket. If it is not among the latest rows, append an empty one."""
    position = len(rows) - _ROW_WIDTH
    while position >= 0 and rows[position + _START] >= start:
        if rows[position + _START] == start and rows[position + _BUCKET] == bucket:
            return position
        position -= _ROW_WIDTH
    rows.extend((start, bucket, 0))
    return len(rows) - _ROW_WIDTH

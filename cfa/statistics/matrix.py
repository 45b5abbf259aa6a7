"""Keep the last minute's probe counts and latency for the status page's matrix (pure).

A cell of the matrix is one combination of canary zone, check, operation and connection type.
"""

from array import array
from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from itertools import accumulate
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cfa.statistics.objective import availability, cell_verdict
from cfa.statistics.packing import pack, unpack
from cfa.statistics.recent_latency import RecentLatency
from fivenines_core.wire.counts import BUCKETS, NO_LATENCY
from fivenines_core.wire.latency_limit import latency_bounds

SECONDS = 60
# The columns of a cell's counts. The latency buckets begin at LATENCY.
GOOD, BAD, EXCLUDED, UNOBSERVED, LATENCY = range(5)
ROW_WIDTH = 1 + LATENCY + BUCKETS
"""A row holds a cell's index, its four counts and its latency buckets."""

RETURN_SECONDS = 15.0
"""The length of silence after which a zone counts as absent; its next result marks its return."""
GRACE_SECONDS = 10.0
"""The grace period beyond two probe intervals, to allow for canary start-up and one batch."""

Cell = tuple[str, str, str, str]


class StatusMatrix:
    """Counts and latency histograms for each cell.

    Each second has one row for each result that was added, since most cells have no result in most seconds.

    ``rare_operations`` maps rarely probed operations to their interval in seconds. Their cells are not reported as
    missing before a probe is due. ``slow_ms`` maps checks to their service's latency limit, at which one bucket ends.
    """

    stored_type = Any
    """Declares no service names or times to be rewritten in a snapshot. :meth:`set_back` moves the times instead."""

    def __init__(
        self, rare_operations: Mapping[str, float] | None = None, slow_ms: Mapping[str, float] | None = None
    ) -> None:
        self._rare_operations = dict(rare_operations or {})
        self._slow_ms = slow_ms or {}
        self._zone_activity: dict[str, tuple[float, float]] = {}
        """For each zone, the time of its latest result and the time since which it has reported without a gap."""
        self.cells: list[Cell] = []
        self.last_at: list[float | None] = []
        self._index: dict[Cell, int] = {}
        self._second: int | None = None
        self._rows_by_second: dict[int, array[int]] = {}
        self.recent_latency = RecentLatency()

    def advance(self, at: float) -> None:
        """Advance to ``at`` and drop the results from before the last minute; an earlier time is ignored."""
        now = int(at)
        if self._second is None or now > self._second:
            self._second = now
            self._rows_by_second = {
                second: rows for second, rows in self._rows_by_second.items() if second > now - SECONDS
            }

    def set_back(self, seconds: int) -> None:
        """Shift all counts and times ``seconds`` earlier after the clock was set back."""
        if self._second is not None:
            self._second -= seconds
        self._rows_by_second = {second - seconds: rows for second, rows in self._rows_by_second.items()}
        self.recent_latency = RecentLatency()
        self.last_at = [None if at is None else at - seconds for at in self.last_at]
        self._zone_activity = {
            zone: (last - seconds, since - seconds) for zone, (last, since) in self._zone_activity.items()
        }

    def cell_index(self, cell: Cell) -> int:
        """Return the index of a cell, registering it if it is new."""
        index = self._index.get(cell)
        if index is None:
            index = self._index[cell] = len(self.cells)
            self.cells.append(cell)
            self.last_at.append(None)
        return index

    def add(self, cell: int, at: float, counts: tuple[int, int, int, int], latency: tuple[int, ...] = ()) -> None:
        """Add (good, bad, excluded, unobserved) counts for the second ``at``, unless it is more than a minute old."""
        if self._second is None or int(at) <= self._second - SECONDS:
            return
        zone, check, _operation, _connection = self.cells[cell]
        second = min(int(at), self._second)
        histogram = latency if len(latency) == BUCKETS else NO_LATENCY
        self._rows_by_second.setdefault(second, array("q")).extend((cell, *counts, *histogram))
        self.recent_latency.add(check, second, histogram)
        if any(counts[:UNOBSERVED]):
            self.last_at[cell] = max(at, self.last_at[cell] or at)
            self._record_zone_activity(zone, at)

    def _record_zone_activity(self, zone: str, at: float) -> None:
        last, since = self._zone_activity.get(zone, (at, at))
        if at - last > RETURN_SECONDS:  # the zone was absent, and has just returned
            since = at
        self._zone_activity[zone] = (max(last, at), since)

    def _due_in(self, index: int, at: float) -> float:
        """Return the seconds left for a rarely probed cell to report, or 0 if it is overdue or its zone is silent."""
        zone, _, operation, _ = self.cells[index]
        cadence = self._rare_operations.get(operation)
        zone_reported_at, zone_returned_at = self._zone_activity.get(zone, (0.0, 0.0))
        if cadence is None or at - zone_reported_at > RETURN_SECONDS:
            return 0.0
        waiting_since = max(zone_returned_at, self.last_at[index] or 0.0)
        return max(0.0, waiting_since + 2 * cadence + GRACE_SECONDS - at)

    @property
    def responding_cells(self) -> int:
        """The number of cells that have had at least one result."""
        return sum(at is not None for at in self.last_at)

    def view(self, at: float, allowed: float, only: Iterable[int] | None = None) -> list[dict[str, object]]:
        """Return the status API's ``matrix`` rows sorted by cell, optionally ``only`` for the given cell indices."""
        if self._second is None:
            return []
        order = sorted(range(len(self.cells)) if only is None else only, key=self.cells.__getitem__)
        sums = self._sum_minute(int(at), order).tolist()
        return [self._build_row(i, row, allowed, at) for i, row in zip(order, sums, strict=True)]

    def _sum_minute(self, last: int, cells: list[int]) -> NDArray[np.int64]:
        """Return the counts and latency buckets of each of ``cells`` in the minute that ends with the second ``last``."""
        # ``positions`` maps a cell's index, the first value of a row, to its row in the result, or else to -1.
        positions = np.full(len(self.cells), -1)
        positions[cells] = np.arange(len(cells))
        sums = np.zeros((len(cells), ROW_WIDTH - 1), np.int64)
        for second, flat in self._rows_by_second.items():
            if last - SECONDS < second <= last:
                rows = np.array(flat).reshape(-1, ROW_WIDTH)
                rows = rows[positions[rows[:, 0]] >= 0]
                np.add.at(sums, positions[rows[:, 0]], rows[:, 1:])
        return sums

    def _build_row(self, index: int, sums: list[int], allowed: float, at: float) -> dict[str, object]:
        good, bad, excluded, unobserved = sums[:LATENCY]
        _zone, check, _operation, _connection = self.cells[index]
        bounds = latency_bounds(self._slow_ms.get(check))
        return {
            **dict(zip(("zone", "endpoint", "operation", "connection"), self.cells[index], strict=True)),
            "verdict": str(cell_verdict(good, bad, allowed)),
            "good": good,
            "bad": bad,
            "excluded": excluded,
            "unobserved": unobserved,
            "availability": availability(good, bad),
            "latency_ms_p50": quantile(sums[LATENCY:], 0.5, bounds),
            "latency_ms_p99": quantile(sums[LATENCY:], 0.99, bounds),
            "last_at": self.last_at[index],
            "due_in_seconds": 0.0 if good or bad else round(self._due_in(index, at), 1),
        }

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {
            "cells": list(self.cells),
            "last_at": list(self.last_at),
            "heard": self._zone_activity,
            "second": self._second,
            "rows": [(second, pack(np.array(rows))) for second, rows in sorted(self._rows_by_second.items())],
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.cells = [(z, e, o, c) for z, e, o, c in state["cells"]]
        self._index = {cell: i for i, cell in enumerate(self.cells)}
        self._zone_activity = {zone: (last, since) for zone, (last, since) in state["heard"].items()}
        self.last_at, self._second = state["last_at"], state["second"]
        self._rows_by_second = {second: array("q", unpack(rows).ravel().tolist()) for second, rows in state["rows"]}


def quantile(buckets: Sequence[int] | NDArray[Any], q: float, bounds: tuple[float, ...]) -> float | None:
    """Return a quantile of a latency histogram in ms, interpolated linearly within its bucket.

    An empty histogram gives None, and a quantile beyond the last bound gives that bound.
    """
    cumulative = list(accumulate(buckets))
    total = int(cumulative[-1])
    if not total:
        return None
    k = bisect_left(cumulative, q * total)
    if k >= len(bounds):
        return float(bounds[-1])
    low = bounds[k - 1] if k else 0.0
    before = int(cumulative[k - 1]) if k else 0
    return round(low + (bounds[k] - low) * (q * total - before) / int(buckets[k]), 3)

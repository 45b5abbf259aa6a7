"""Keep the last minute's probe counts and latency for the status page's matrix (pure).

A cell of the matrix is one combination of canary zone, endpoint, operation and connection type.
"""

from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cfa.statistics.objective import availability, cell_verdict
from cfa.statistics.packing import pack, unpack
from fivenines_core.wire.series import LATENCY_BOUNDS_MS

SECONDS = 60
SLOTS = 64
BUCKETS = len(LATENCY_BOUNDS_MS) + 1
GOOD, BAD, EXCLUDED, UNOBSERVED, LATENCY = range(5)

RETURN_SECONDS = 15.0
"""The length of silence after which a zone counts as absent; its next result marks its return."""
GRACE_SECONDS = 10.0
"""The grace period beyond two probe intervals, to allow for canary start-up and one batch."""

Cell = tuple[str, str, str, str]


class StatusMatrix:
    """Counts and latency histograms for each cell, in one-second slots.

    ``rare_operations`` maps rarely probed operations to their interval in seconds. Their cells are not reported as
    missing before a probe is due.
    """

    def __init__(self, rare_operations: Mapping[str, float] | None = None) -> None:
        self._rare_operations = dict(rare_operations or {})
        self._zone_activity: dict[str, tuple[float, float]] = {}
        """For each zone, the time of its latest result and the time since which it has reported without a gap."""
        self.cells: list[Cell] = []
        self.last_at: list[float | None] = []
        self._index: dict[Cell, int] = {}
        self._second: int | None = None
        self._slots: NDArray[np.int32] = np.zeros((SLOTS, 16, LATENCY + BUCKETS), np.int32)

    def advance(self, at: float) -> None:
        """Advance to ``at`` and clear the slots that get reused; an earlier time is ignored."""
        second = int(at)
        if self._second is None:
            self._second = second
        for new in range(self._second + 1, min(second, self._second + SLOTS) + 1):
            self._slots[new % SLOTS] = 0
        self._second = max(self._second, second)

    def set_back(self, seconds: int) -> None:
        """Shift all counts and times ``seconds`` earlier after the clock was set back."""
        if self._second is not None:
            self._second -= seconds
        self._slots = np.roll(self._slots, -seconds, axis=0)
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
            if index >= self._slots.shape[1]:
                self._slots = np.pad(self._slots, ((0, 0), (0, index), (0, 0)))
        return index

    def add(self, cell: int, at: float, counts: tuple[int, int, int, int], latency: tuple[int, ...] = ()) -> None:
        """Add (good, bad, excluded, unobserved) counts for the second ``at``, unless it is more than a minute old."""
        if self._second is None or int(at) <= self._second - SECONDS:
            return
        row = self._slots[min(int(at), self._second) % SLOTS, cell]
        values = (*counts, *latency) if len(latency) == BUCKETS else counts
        row[: len(values)] += np.fromiter(values, np.int64, len(values))
        if any(counts[:UNOBSERVED]):
            self.last_at[cell] = max(at, self.last_at[cell] or at)
            self._record_zone_activity(self.cells[cell][0], at)

    def _record_zone_activity(self, zone: str, at: float) -> None:
        last, since = self._zone_activity.get(zone, (at, at))
        self._zone_activity[zone] = (max(last, at), at if at - last > RETURN_SECONDS else since)

    def _due_in(self, index: int, at: float) -> float:
        """Return the seconds left for a rarely probed cell to report, or 0 if it is overdue or its zone is silent."""
        zone, _, operation, _ = self.cells[index]
        cadence, (last, since) = self._rare_operations.get(operation), self._zone_activity.get(zone, (0.0, 0.0))
        if cadence is None or at - last > RETURN_SECONDS:
            return 0.0
        return max(0.0, max(since, self.last_at[index] or 0.0) + 2 * cadence + GRACE_SECONDS - at)

    @property
    def responding_cells(self) -> int:
        """The number of cells that have had at least one result."""
        return sum(at is not None for at in self.last_at)

    def view(self, at: float, allowed: float, only: Iterable[int] | None = None) -> list[dict[str, object]]:
        """Return the status API's ``matrix`` rows sorted by cell, optionally ``only`` for the given cell indices."""
        if self._second is None:
            return []
        first, last = int(at) - SECONDS + 1, min(self._second, int(at))
        seconds = [s % SLOTS for s in range(max(first, self._second - SECONDS + 1), last + 1)]
        order = sorted(range(len(self.cells)) if only is None else only, key=self.cells.__getitem__)
        sums = self._slots[np.ix_(seconds, order)].sum(axis=0)
        return [self._build_row(i, row, allowed, at) for i, row in zip(order, sums, strict=True)]

    def _build_row(self, index: int, sums: NDArray[Any], allowed: float, at: float) -> dict[str, object]:
        good, bad, excluded, unobserved = (int(x) for x in sums[:LATENCY])
        return {
            **dict(zip(("zone", "endpoint", "operation", "connection"), self.cells[index], strict=True)),
            "verdict": str(cell_verdict(good, bad, allowed)),
            "good": good,
            "bad": bad,
            "excluded": excluded,
            "unobserved": unobserved,
            "availability": availability(good, bad),
            "latency_ms_p50": quantile(sums[LATENCY:], 0.5),
            "latency_ms_p99": quantile(sums[LATENCY:], 0.99),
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
            "slots": pack(self._slots),
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.cells = [(z, e, o, c) for z, e, o, c in state["cells"]]
        self._index = {cell: i for i, cell in enumerate(self.cells)}
        self._zone_activity = {zone: (last, since) for zone, (last, since) in state.get("heard", {}).items()}
        self.last_at, self._second, self._slots = state["last_at"], state["second"], unpack(state["slots"])


def quantile(buckets: NDArray[Any], q: float, bounds: tuple[float, ...] = LATENCY_BOUNDS_MS) -> float | None:
    """Return a quantile of a latency histogram in ms, interpolated linearly within its bucket.

    An empty histogram gives None, and a quantile beyond the last bound gives that bound.
    """
    total = int(buckets.sum())
    if not total:
        return None
    cumulative = np.cumsum(buckets)
    k = int(np.searchsorted(cumulative, q * total))
    if k >= len(bounds):
        return float(bounds[-1])
    low = bounds[k - 1] if k else 0.0
    before = int(cumulative[k - 1]) if k else 0
    return round(low + (bounds[k] - low) * (q * total - before) / int(buckets[k]), 3)

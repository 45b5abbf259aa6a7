"""Buffer the canary attempts of the last few minutes as rows of a NumPy array (pure).

The canary detector reads these rows to locate a failure, to choose its severity and to decide that it is over. A row
counts the attempts made at one time on one path. Readers filter out those of untrusted hosts. The columns are:

* ``sequence``: the row's number, in order of arrival.
* ``at``: when the canary intended to send the request.
* ``received``: when the collector got the result.
* ``place``: the path's index in :attr:`cfa.statistics.cube.Cube.paths`.
* ``good``, ``bad``, ``excluded``: the attempts that succeeded, failed, or count as neither (such as throttled ones).
* ``wrong``: the bad attempts that got a wrong answer.
* ``confirm``: true for extra probes sent because another zone's probe had failed. They count as evidence of a failure,
  but not towards availability, budgets or windows.
"""

from bisect import bisect_left
from typing import Any, TypedDict

import msgspec
import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import RETENTION_SECONDS
from cfa.statistics.packing import pack, unpack
from fivenines_core.wire.marks import PackedTimestamps, Timestamp

ROW = np.dtype(
    [
        ("sequence", np.int64),
        ("at", np.float64),
        ("received", np.float64),
        ("place", np.int32),
        ("good", np.int32),
        ("bad", np.int32),
        ("excluded", np.int32),
        ("wrong", np.int32),
        ("confirm", np.bool_),
    ]
)
type Rows = NDArray[np.void]
"""An array of ``ROW``. Filter with ``rows.compress(mask)``; ``rows[mask]`` copies by field and is ten times slower."""


class FailedAttempt(msgspec.Struct, frozen=True, kw_only=True):
    """The details of one failed attempt, for use in incidents.

    ``sequence`` identifies its row, and ``place`` is its path's index. For a check, ``asked`` is the request that was
    sent.
    """

    sequence: int
    at: Timestamp
    received: Timestamp
    place: int
    host: str
    reason: str
    phase: str | None
    check: str = msgspec.field(name="endpoint")
    operation: str
    request_id: str | None = None
    address: str | None = None
    status: int | None = None
    detail: str | None = None
    asked: str | None = None


class _StoredRows(TypedDict):
    at: PackedTimestamps
    received: PackedTimestamps


class _StoredAttempts(TypedDict):
    """The parts of the state that hold times."""

    rows: _StoredRows
    failures: list[FailedAttempt]


class RecentAttempts:
    """A buffer of attempt rows, oldest first, plus the details of the failures that were reported individually."""

    stored_type = _StoredAttempts

    def __init__(self) -> None:
        self._rows: Rows = np.zeros(4096, ROW)
        self._start = self._end = 0
        self.sequence = self.failed_sequence = 0
        """The sequence numbers of the latest row, and of the latest row with a failure."""
        self.failures: list[FailedAttempt] = []

    def add(
        self,
        *,
        at: float,
        received: float,
        place: int,
        good: int = 0,
        bad: int = 0,
        excluded: int = 0,
        wrong: int = 0,
        confirm: bool = False,
    ) -> int:
        """Append a row and return its sequence number."""
        if self._end == len(self._rows):
            self._reallocate()
        self.sequence += 1
        self._rows[self._end] = (self.sequence, at, received, place, good, bad, excluded, wrong, confirm)
        self._end += 1
        if bad:
            self.failed_sequence = self.sequence
        return self.sequence

    def _reallocate(self) -> None:
        live_rows = self._rows[self._start : self._end]
        size = max(4096, 2 * len(live_rows))
        rows = np.zeros(size, ROW)
        rows[: len(live_rows)] = live_rows
        self._rows, self._start, self._end = rows, 0, len(live_rows)

    def prune(self, at: float) -> None:
        """Drop rows and failures received more than ``RETENTION_SECONDS`` before ``at``."""
        if self._start == self._end:
            return
        received = self._rows["received"][self._start : self._end]
        self._start += bisect_left(received, at - RETENTION_SECONDS)  # np.searchsorted would copy the column
        oldest = self._rows["sequence"][self._start] if self._start < self._end else self.sequence + 1
        expired = 0
        while expired < len(self.failures) and self.failures[expired].sequence < oldest:
            expired += 1
        del self.failures[:expired]

    def rows(self) -> Rows:
        """Return all rows in order of arrival, as a view that callers must not modify."""
        return self._rows[self._start : self._end]

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        columns = {name: pack(np.ascontiguousarray(self.rows()[name])) for name in ROW.names or ()}
        return {"rows": columns, "sequence": [self.sequence, self.failed_sequence], "failures": self.failures}

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        columns = {name: unpack(value) for name, value in state["rows"].items()}
        self._end, self._start = len(columns["at"]), 0
        self._rows = np.zeros(max(4096, self._end), ROW)
        for name, column in columns.items():
            self._rows[name][: self._end] = column
        self.sequence, self.failed_sequence = state["sequence"]
        self.failures = msgspec.convert(state["failures"], list[FailedAttempt])

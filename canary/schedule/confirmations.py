"""Decide whether to repeat a probe at once, because another zone has seen it fail (pure).

Such confirmations help to raise and clear alarms. They do not count towards availability, because they are aimed at
failures and would skew it. See ``docs/internals/decisions/confirming-probes-are-only-evidence.md``.
"""

from collections import deque
from collections.abc import Iterable

import msgspec

from canary.schedule.plan import Cell, PartitionKey
from fivenines_core.model.resources import is_check
from fivenines_core.model.time_units import MINUTE_SECONDS
from fivenines_core.wire.confirmation import ConfirmationRequest

DUPLICATE_SECONDS = 5.0
"""Two requests to confirm a cell within this time are taken to be the same failure, reported by two collectors."""


class Confirmation(msgspec.Struct, frozen=True):
    """An extra attempt. ``key`` and ``address`` locate the original failure; None means the normal rotation."""

    cell: Cell
    key: PartitionKey | None = None
    address: str | None = None


class Confirmer:
    """Selects the confirmation requests that one host acts on, at most ``per_minute`` a minute for tables.

    A confirmation request is a collector's request to repeat a probe that has failed in another zone. Checks do not
    share the budget for tables, because many failing checks would leave nothing for the next failure. Each check has
    its own rate limit instead.
    """

    def __init__(self, zone: str, cells: Iterable[Cell], per_minute: int) -> None:
        self._zone = zone
        self._cell_by_key = {(cell.check, cell.operation, cell.connection): cell for cell in cells}
        self._per_minute = per_minute
        self._accepted_times: deque[float] = deque()
        self._probed_at: dict[Cell, float] = {}
        self.counts = dict.fromkeys(("looked", "own_zone", "unknown_cell", "twice", "budget"), 0)
        """The number of requests by result: ``looked`` if a probe was sent, or else the reason for skipping it."""

    def cell(self, request: ConfirmationRequest) -> Cell | None:
        """Return the cell that a request refers to, or None if this host does not probe it."""
        return self._cell_by_key.get((request.check, request.operation, request.connection))

    def accept(self, request: ConfirmationRequest, keys: Iterable[PartitionKey], at: float) -> Confirmation | None:
        """Return the attempt to make for a request at monotonic time ``at``, or None to skip it.

        ``keys`` are the keys that are probed in a table. The attempt gets the first in the partition that has failed.
        """
        cell = self.cell(request)
        skip_reason = self._skip_reason(request, cell, at)
        self.counts[skip_reason or "looked"] += 1
        if skip_reason is not None or cell is None:
            return None
        if not is_check(cell.operation):
            self._accepted_times.append(at)
        self._probed_at[cell] = at
        key = next((key for key in keys if request.partition is not None and key.partition == request.partition), None)
        return Confirmation(cell, key, request.address)

    def _skip_reason(self, request: ConfirmationRequest, cell: Cell | None, at: float) -> str | None:
        while self._accepted_times and self._accepted_times[0] <= at - MINUTE_SECONDS:
            self._accepted_times.popleft()
        if request.zone == self._zone:
            return "own_zone"
        if cell is None:
            return "unknown_cell"
        if at - self._probed_at.get(cell, float("-inf")) < DUPLICATE_SECONDS:
            return "twice"
        # Checks are exempt from the budget, except that a budget of 0 turns off all confirmations.
        if is_check(cell.operation) and self._per_minute:
            return None
        return "budget" if len(self._accepted_times) >= self._per_minute else None

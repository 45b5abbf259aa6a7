"""Schedule extra probes of tables after a failure, in addition to the regular plan and within a budget (pure).

- :class:`Quarantine` repeats a failed cell with the same partition key until it succeeds again. These probes count like
  scheduled ones.
- :class:`CloseWatch` probes a cell frequently for about a minute after it failed in any zone.

The probes of ``CloseWatch`` help to raise and clear alarms. They do not count towards availability,
because they are aimed at failures and would skew it (:attr:`~fivenines_core.wire.categories.Level.CONFIRM`). See
``docs/internals/decisions/confirming-probes-are-only-evidence.md``.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import msgspec

from canary.schedule.confirmations import Confirmation
from canary.schedule.plan import Cell, PartitionKey

QUARANTINE_GAP_SECONDS = 0.5
RECOVERY_SECONDS = 10.0
RECOVERY_SUCCESSES = 3
MAX_QUARANTINED = 256

WATCH_SECONDS = 75.0
"""The watch's duration after the last failure: longer than the minute within which recovery must be reported."""
WATCH_GAP_SECONDS = 0.2
"""The minimum time between two probes of one watched cell."""
MAX_WATCHED = 256


class Budget:
    """A token bucket that starts full."""

    def __init__(self, per_second: float, capacity: float) -> None:
        self._rate = per_second
        self._capacity = self._tokens = capacity
        self._filled_at: float | None = None

    def spend[T](self, wanted: Sequence[T], at: float) -> Sequence[T]:
        """Return as many leading items as there are tokens at monotonic time ``at``, and spend those tokens."""
        if self._filled_at is not None:
            self._tokens = min(self._capacity, self._tokens + (at - self._filled_at) * self._rate)
        self._filled_at = at
        chosen = wanted[: int(self._tokens)]
        self._tokens -= len(chosen)
        return chosen


class QuarantineTarget(msgspec.Struct, frozen=True, gc=False):
    """A cell and partition key that the quarantine probes again."""

    cell: Cell
    key: PartitionKey


@dataclass(slots=True)
class _QuarantineEntry:
    probed_at: float
    failed_at: float
    successes: int = 0
    in_flight: bool = False


class Quarantine:
    """One host's recently failed targets, modelled on the quarantine pool of CockroachDB's kvprober.

    A target enters on a failure, is probed again ``QUARANTINE_GAP_SECONDS`` after its last response, and leaves after
    ``RECOVERY_SECONDS`` without failure and at least ``RECOVERY_SUCCESSES`` successes. The longest-waiting target goes
    first, so a large outage is probed evenly, and no more often than a small one. ``per_second`` is the budget; 0
    disables it.
    """

    def __init__(self, per_second: float) -> None:
        self._is_on = per_second > 0
        self._budget = Budget(per_second, max(1.0, per_second))
        self._entries: dict[QuarantineTarget, _QuarantineEntry] = {}

    def __len__(self) -> int:
        """Return the number of targets in quarantine."""
        return len(self._entries)

    def record_result(self, target: QuarantineTarget, *, bad: bool, at: float) -> None:
        """Record the result of a scheduled or extra probe."""
        entry = self._entries.get(target)
        if entry is None:
            if bad and self._is_on and len(self._entries) < MAX_QUARANTINED:
                self._entries[target] = _QuarantineEntry(at, at)
            return
        entry.in_flight = False
        entry.probed_at = max(entry.probed_at, at)
        entry.successes = 0 if bad else entry.successes + 1
        if bad:
            entry.failed_at = at
        elif entry.successes >= RECOVERY_SUCCESSES and at - entry.failed_at >= RECOVERY_SECONDS:
            del self._entries[target]

    def record_no_result(self, target: QuarantineTarget) -> None:
        """Record that an extra probe gave no result, through the canary's own fault."""
        entry = self._entries.get(target)
        if entry is not None:
            entry.in_flight = False

    def retain_keys(self, keys: frozenset[PartitionKey]) -> None:
        """Drop the targets whose key is no longer in ``keys``."""
        self._entries = {target: entry for target, entry in self._entries.items() if target.key in keys}

    def due(self, at: float) -> tuple[QuarantineTarget, ...]:
        """Return the targets to probe now, and mark them as in flight."""
        waiting = [
            target
            for target, entry in self._entries.items()
            if not entry.in_flight and at - entry.probed_at >= QUARANTINE_GAP_SECONDS
        ]
        waiting.sort(key=lambda target: (self._entries[target].probed_at, target.cell.index, target.key.pk))
        chosen = tuple(self._budget.spend(waiting, at))
        for target in chosen:
            self._entries[target].in_flight = True
            self._entries[target].probed_at = at
        return chosen


@dataclass(slots=True)
class _Watched:
    address: str | None
    until: float
    probed_at: float
    probe_count: int = 0


class CloseWatch:
    """Schedules frequent probes of recently failed cells. ``per_second`` is their total budget; 0 disables it.

    When only one attempt in a hundred was failing, the regular probes would need minutes to prove that the failures
    have stopped. Two of every three extra probes go to the address that failed. The third follows the normal rotation,
    to find other addresses that fail too.
    """

    def __init__(self, per_second: float) -> None:
        self._is_on = per_second > 0
        self._budget = Budget(per_second, 2.0)
        self._watched: dict[Cell, _Watched] = {}

    def __len__(self) -> int:
        """Return the number of watched cells."""
        return len(self._watched)

    def failed(self, cell: Cell, address: str | None, at: float) -> None:
        """Start or extend the watch on a cell that failed on this host or in another zone, at monotonic time ``at``."""
        known = self._watched.get(cell)
        if known is not None:
            known.address, known.until = address or known.address, at + WATCH_SECONDS
        elif self._is_on and len(self._watched) < MAX_WATCHED:
            self._watched[cell] = _Watched(address, at + WATCH_SECONDS, at)

    def due(self, at: float) -> tuple[Confirmation, ...]:
        """Return the probes to start now, longest-waiting first."""
        self._watched = {cell: watched for cell, watched in self._watched.items() if at < watched.until}
        waiting = [cell for cell, watched in self._watched.items() if at - watched.probed_at >= WATCH_GAP_SECONDS]
        waiting.sort(key=lambda cell: (self._watched[cell].probed_at, cell.index))
        return tuple(self._next_probe(cell, at) for cell in self._budget.spend(waiting, at))

    def _next_probe(self, cell: Cell, at: float) -> Confirmation:
        watched = self._watched[cell]
        watched.probed_at = at
        watched.probe_count += 1
        follows_rotation = watched.probe_count % 3 == 0
        return Confirmation(cell, address=None if follows_rotation else watched.address)

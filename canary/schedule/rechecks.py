"""Schedule extra attempts of a check that has failed, in addition to its regular plan (pure).

A check may run only once a minute, and a single failure is not enough to alert anyone. So a failed check is repeated at
once, and then less and less often while it keeps failing: about 150 times per host in an outage of one hour. When the
check succeeds again, the rechecks speed up, to confirm the recovery as quickly as the failure.

Each check is identified by its ``Cell``, its entry in the probe plan.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from canary.schedule.extra_probes import Budget, Confirmation
from canary.schedule.plan import Cell

MAX_IN_FLIGHT = 8
"""The limit of concurrent attempts of one check, reached if they all run until their deadline."""
BACKOFF_DIVISOR = 20.0
"""The gap between rechecks is the time since the last change of state, divided by this."""
RECOVERY_SECONDS = 75.0
"""Rechecks stop once a check has been healthy for this long."""
BURST = 4
MAX_RECHECKED = 256


@dataclass(slots=True)
class _RecheckState:
    """One check that is being repeated: the address that failed, and the monotonic times of its recent history."""

    address: str | None
    began_at: float
    changed_at: float
    failed_at: float
    probed_at: float
    is_bad: bool = True


class Rechecks:
    """One host's rechecks. ``per_second`` is their total budget (0 disables them); ``deadlines`` is by check name."""

    def __init__(self, deadlines: Mapping[str, float], per_second: float) -> None:
        self._deadlines = deadlines
        self._is_on = per_second > 0
        self._budget = Budget(per_second, BURST)
        self._states: dict[Cell, _RecheckState] = {}

    def __len__(self) -> int:
        """Return the number of checks being rechecked."""
        return len(self._states)

    def record_result(self, cell: Cell, address: str | None, *, is_bad: bool, at: float) -> None:
        """Record the result of an attempt at ``address`` that ended at monotonic time ``at``."""
        state = self._states.get(cell)
        if state is None:
            if is_bad and self._is_on and len(self._states) < MAX_RECHECKED:
                self._states[cell] = _RecheckState(address, at, at, at, at)
            return
        if is_bad and not state.is_bad:
            state.address = address
        elif state.address not in (None, address):
            return  # results from other addresses say nothing about the failing one
        state.failed_at = at if is_bad else state.failed_at
        # Constant flapping does not count as a change of state.
        if state.is_bad != is_bad and at - state.changed_at >= (at - state.began_at) / 2:
            state.changed_at = at
        state.is_bad = is_bad

    def due(self, at: float) -> tuple[Confirmation, ...]:
        """Return the rechecks to start now, each at the address that failed, longest-waiting first."""
        self._states = {
            cell: state
            for cell, state in self._states.items()
            if state.is_bad or at - state.failed_at < RECOVERY_SECONDS
        }
        waiting = [
            (state.probed_at, cell.index, cell) for cell, state in self._states.items() if self._is_due(cell, state, at)
        ]
        chosen = self._budget.spend(sorted(waiting, key=lambda waited: waited[:2]), at)
        return tuple(self._next_recheck(cell, at) for _, _, cell in chosen)

    def _is_due(self, cell: Cell, state: _RecheckState, at: float) -> bool:
        gap = max(self._deadlines[cell.endpoint] / MAX_IN_FLIGHT, (at - state.changed_at) / BACKOFF_DIVISOR)
        return at - state.probed_at >= gap

    def _next_recheck(self, cell: Cell, at: float) -> Confirmation:
        state = self._states[cell]
        state.probed_at = at
        return Confirmation(cell, None, state.address)

"""Decide when to report every incident again, because an exception may have lost one of their events (pure).

A detector that opens an incident returns the event only once. The event then passes through triage, which applies
mutes and acknowledgements, to the planner, which decides on the notifications. If an exception loses the event on that
way, the incident is open and nobody has been paged. So after any exception, all incidents go through triage and the
planner again. Both compare each incident with what they already know, so nobody is notified twice.
"""

from math import inf

from fivenines_core.model.fault_barrier import FaultBarrier

REPEAT_SECONDS = 5.0
"""The least time between two such reports. An exception that recurs with every result must not keep the engine busy."""


class ReportAfterFault:
    """The schedule of these reports: at once after an exception, and then at a bounded rate.

    ``faults`` catches the exceptions during evaluation, and counts them.
    """

    def __init__(self, faults: FaultBarrier) -> None:
        self._faults = faults
        self._faults_covered = 0
        self._reported_at = -inf

    def is_due(self, at: float) -> bool:
        """Return whether an exception has happened since the last report, and the next may be made."""
        if self._faults.count == self._faults_covered:
            return False
        # The clock may have been set back, and the report must not wait for it to catch up.
        return abs(at - self._reported_at) >= REPEAT_SECONDS

    def record_start(self, at: float) -> None:
        """Note that a report begins. An exception during it calls for another."""
        self._faults_covered = self._faults.count
        self._reported_at = at

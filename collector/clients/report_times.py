"""Remember when each program last reported its metrics (pure).

A counter of failures appears with its first failure, and so has no previous point. Its requests happened since the
program's previous report, like those of the other counters that come with it.
"""

from collections.abc import Hashable

SAME_REPORT_NS = 500_000_000
"""Points whose times are closer than this belong to one report."""
REPORTS_KEPT = 8
"""Remote write sends several samples of one series before those of the next, so the last report is not enough."""


class ReportTimes:
    """The times of the latest reports of up to ``programs_max`` programs, in epoch nanoseconds."""

    def __init__(self, programs_max: int) -> None:
        self._programs_max = programs_max
        self._times: dict[Hashable, list[int]] = {}

    def record(self, program: Hashable, at_ns: int) -> None:
        """Record a point's time. At the limit, forget the program that has been silent longest."""
        times = self._times.pop(program, [])
        if not times or at_ns > times[-1] + SAME_REPORT_NS:
            times.append(at_ns)
        if len(self._times) >= self._programs_max:
            del self._times[next(iter(self._times))]
        self._times[program] = times[-REPORTS_KEPT:]

    def before(self, program: Hashable, at_ns: int) -> int:
        """Return the time of the report before the one of ``at_ns``, or 0 if none is known."""
        return max((time for time in self._times.get(program, ()) if time < at_ns - SAME_REPORT_NS), default=0)

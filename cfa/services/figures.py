"""Hold what was measured of one service until one moment, and compute its uptime from that (pure).

The budget of downtime is part of the :class:`Uptime`. The budgets of failed attempts are in :mod:`cfa.services.budget`.
"""

from collections.abc import Callable
from math import ceil
from typing import NamedTuple

from cfa.statistics.objective import burn_rate
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.timeline import Timeline, Uptime
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.time_units import HOUR_SECONDS
from fivenines_core.wire.api_status import WindowCounts


class ServiceFigures(NamedTuple):
    """What was measured of one service until ``at``. Its counts are probes if it ``is_probed``, and else requests."""

    name: str
    is_store: bool
    at: float
    allowed_failure_ratio: float
    budget_failures: float
    """The failed probes that the objective allows in 30 days; 0 if none are scheduled."""
    is_probed: bool
    last_hour: WindowCounts
    last_30_days: WindowCounts
    first_probed_at: Callable[[], float | None]
    """Looks up the start of the hour of the first probe, which may take a search through 30 days of counts."""
    has_uptime: bool
    calculator: UptimeCalculator

    def uptime(self, seconds: float = BUDGET_SECONDS) -> Uptime:
        """Return the uptime figures of the last ``seconds``.

        They are empty if the service has no uptime, or if they depend on the ledger and it has not been read yet.
        """
        if not self.has_uptime:
            return Uptime()
        timeline = self.calculator.timeline(self.name)
        end = ceil(self.at)
        start = end - seconds
        if not self.calculator.has_ledger and self._needs_ledger(timeline, start):
            return Uptime()
        return timeline.uptime(start, end, objective=1.0 - self.allowed_failure_ratio)

    def _needs_ledger(self, timeline: Timeline, start: float) -> bool:
        """Return whether the record is not enough. It lacks scattered failed requests, and all before its start."""
        return self.calculator.counts_traffic(self.name) or self._was_probed_before_record(timeline, start)

    def _was_probed_before_record(self, timeline: Timeline, start: float) -> bool:
        """Return whether the service was probed after ``start`` but before the record began, as after an upgrade."""
        first_hour = self.first_probed_at() if timeline.watched else None
        if first_hour is None:
            return False
        # Only the hour of the first probe is known, so probing is certain to have begun only by the end of that hour.
        probed_from = max(first_hour + HOUR_SECONDS, start)
        recorded_from, _ = timeline.watched[0]
        return probed_from < recorded_from

    def watched_since(self) -> float | None:
        """Return since when the service has been probed or counted, or None if that is unknown or over 30 days."""
        since = self.first_probed_at() if self.is_probed else self._first_counted_at()
        return since if since is not None and self.at - since < BUDGET_SECONDS - HOUR_SECONDS else None

    def _first_counted_at(self) -> float | None:
        if not self.has_uptime or not self.calculator.has_ledger:
            return None
        return min((start for start, _ in self.calculator.timeline(self.name).watched), default=None)

    def source(self) -> str | None:
        """Return whose counts these are, or None if there are none."""
        if self.is_probed:
            return "canaries"
        if self.last_30_days.good or self.last_30_days.bad:
            return "counters"
        return None

    def burn_rate(self) -> float | None:
        """Return how many times faster than allowed the attempts of the last hour have failed."""
        return burn_rate(self.last_hour.good, self.last_hour.bad, self.allowed_failure_ratio)

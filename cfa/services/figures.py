"""Hold what was measured of one service until one moment, and compute its uptime and its accounts from that (pure)."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from math import ceil, inf

from cfa.budgets.availability import availability_account, span_of
from cfa.budgets.durations import Durations
from cfa.budgets.latency import latency_account, latency_of_period
from cfa.services.slow_bounds import SlowBounds, with_bound
from cfa.statistics.objective import burn_rate
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.timeline import Timeline, Uptime
from fivenines_core.model.inventory import BUDGET_SECONDS, MonitoredService
from fivenines_core.model.spans import Span
from fivenines_core.model.time_units import HOUR_SECONDS
from fivenines_core.wire.api_accounts import Accounts
from fivenines_core.wire.api_status import WindowCounts


@dataclass(frozen=True, kw_only=True)
class ServiceFigures:
    """One service's measurements until ``at``. Its counts are probes if it ``is_probed``, and else requests."""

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
    durations: Durations
    slow_bounds: SlowBounds

    @property
    def objective(self) -> float:
        """Its objective for availability."""
        return round(1 - self.allowed_failure_ratio, 15)

    @cached_property
    def timeline(self) -> Timeline:
        """Its watched time and its downtime."""
        return self.calculator.timeline(self.name)

    @cached_property
    def in_window(self) -> Uptime:
        """The uptime figures of its budgets' window."""
        return self._uptime(span_of(self.calculator, self.name))

    def of_last(self, seconds: float) -> Uptime:
        """Return the uptime figures of the last ``seconds``, whatever its window is."""
        end = ceil(self.at)
        return self._uptime((end - seconds, end))

    def _uptime(self, span: Span) -> Uptime:
        """Return empty figures if the service has no uptime, or if they need the ledger and it has not been read yet."""
        if not self.has_uptime:
            return Uptime()
        start, end = span
        if not self.calculator.has_ledger and self._needs_ledger(self.timeline, start):
            return Uptime()
        return self.timeline.uptime(start, end, objective=1.0 - self.allowed_failure_ratio)

    def uptime_accounts(self) -> Accounts:
        """Return the accounts of a service that has an uptime."""
        accounts: Accounts = {
            "availability": availability_account(self.calculator, self.timeline, self.objective, self.in_window)
        }
        if self._with_latency:
            latency = latency_account(self.calculator, self.durations, self._with_latency)
            accounts["latency"] = with_bound(latency, self.name, self.slow_bounds)
        return accounts

    def least_left(self) -> float:
        """Return the share left of its most spent budget, by which lists are sorted. An unknown one counts as whole."""
        if self.in_window.has_only_failures:
            return -inf
        shares = [self.in_window.downtime_budget_remaining]
        if self._with_latency:
            span = span_of(self.calculator, self.name)
            shares.append(latency_of_period(self.calculator, self.durations, self._with_latency, span).remaining)
        return min((share for share in shares if share is not None), default=1.0)

    @property
    def _with_latency(self) -> MonitoredService | None:
        """Its settings, if they have a latency objective."""
        settings = self.calculator.inventory.services.get(self.name)
        return settings if settings and settings.latency else None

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
        return min((start for start, _ in self.timeline.watched), default=None)

    def source(self) -> str | None:
        """Return whose counts these are, or None if there are none."""
        if self.is_probed:
            return "canaries"
        if self.last_30_days.good or self.last_30_days.bad:
            return "counters"
        return None

    def attempts_burn_rate(self) -> float | None:
        """Return how many times faster than allowed the attempts of the last hour have failed."""
        return burn_rate(self.last_hour.good, self.last_hour.bad, self.allowed_failure_ratio)

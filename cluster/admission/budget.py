"""A table's token bucket at a global admission control server, and each request router's share of it (pure).

The bucket holds ``level`` capacity units, and refills at ``rate`` units a second. Routers report their use afterwards.
If together they used too much, the level is negative, and the next grants repay the debt.
"""

from collections import deque
from typing import NamedTuple

from cluster.contract.admission import Limit
from cluster.contract.messages import Grant, WantTokens

GRANT_SECONDS = 2.0
"""Granted tokens expire after this long."""
EVEN_PART = 0.2
"""The fraction of the bucket that routers share evenly, so that a quiet one can speed up. The rest follows demand."""
PEAK_SECONDS = 10.0
"""Traffic is averaged over this long to measure a peak."""


class _Received(NamedTuple):
    at: float
    report: WantTokens


class _RateIncrease(NamedTuple):
    due_at: float
    rate: float


class Budget:
    """The bucket for one limit. A peak in traffic raises an on-demand table's rate ``peak_after`` seconds later."""

    def __init__(self, limit: Limit, peak_after: float, at: float) -> None:
        self._limit, self._peak_after = limit, peak_after
        self._rate = limit.initial
        self._level = limit.initial * limit.burst_seconds
        self._refilled_at = at
        self._reports: dict[str, _Received] = {}  # the latest from each router
        self._used, self._used_since = 0.0, at
        self._increases: deque[_RateIncrease] = deque()

    def grant(self, router: str, report: WantTokens, at: float) -> Grant:
        """Charge the report, once even if the network repeats it, and renew the router's share."""
        self._grow(at)
        # A router repeats the rate of its last grant. Servers keep nothing on disk, so this is how one learns, after a
        # restart or a failover, that an on-demand table's rate had grown.
        self._rate = max(self._rate, report.rate)
        self._level += (at - self._refilled_at) * self._rate
        self._level = min(self._level, self._rate * self._limit.burst_seconds)
        self._refilled_at = at
        self._reports = {name: last for name, last in self._reports.items() if at - last.at < GRANT_SECONDS}
        if not self._reports:
            # This server is new, or the routers may have spent tokens without it, so believe a lower estimate.
            self._level = min(self._level, report.level)
        if router not in self._reports or report.sent_at > self._reports[router].report.sent_at:
            self._reports[router] = _Received(at, report)
            self.charge(report.used)
        demands = {name: last.report.demand for name, last in self._reports.items()}
        share = EVEN_PART / len(demands) + (1 - EVEN_PART) * demands[router] / sum(demands.values())
        return Grant(share, self._rate, self._level)

    def charge(self, units: float) -> None:
        """Take used units from the bucket."""
        self._level -= units
        self._used += units

    def is_as_new(self, at: float) -> bool:
        """Return True if the budget equals a new one, so that it can be forgotten."""
        self._grow(at)
        # Routers can go on spending until the last grant expires, so do not count the refill during that time.
        full = (
            self._level + (at - self._refilled_at - GRANT_SECONDS) * self._rate
            >= self._rate * self._limit.burst_seconds
        )
        return full and self._rate == self._limit.initial and not self._increases

    def _grow(self, at: float) -> None:
        """Schedule an increase of the rate to twice the latest peak, and apply the increases that are due."""
        if at - self._used_since >= PEAK_SECONDS:
            peak = min(self._used / PEAK_SECONDS, self._rate)  # a burst above the rate does not count
            doubled = min(2 * peak, self._limit.most)
            planned_rate = self._increases[-1].rate if self._increases else self._rate
            if doubled > planned_rate:
                # Count the delay from the last report (``_refilled_at``), when the traffic was seen. If the table has
                # been idle since, ``at`` is much later.
                self._increases.append(_RateIncrease(self._refilled_at + self._peak_after, doubled))
            self._used, self._used_since = 0.0, at
        while self._increases and self._increases[0].due_at <= at:
            self._rate = max(self._rate, self._increases.popleft().rate)

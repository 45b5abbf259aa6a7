"""One limit at an admission control server: the table's bucket, and each router's share of it (pure).

Routers report what they used afterwards. If together they used too much, the bucket is in debt, and the next grants repay it.
"""

from collections import deque

from cluster.contract.admission import Limit
from cluster.contract.messages import Grant, WantTokens

GRANT_SECONDS = 2.0
"""Granted tokens expire after this long."""
EVEN_PART = 0.2
"""This part is shared evenly, so that a quiet router can speed up. The rest follows demand."""
PEAK_SECONDS = 10.0
"""A peak is the mean over this long."""


class Budget:
    """``peak_after``: seconds until a peak raises an on-demand table's rate."""

    def __init__(self, limit: Limit, peak_after: float, at: float) -> None:
        self._limit, self._peak_after = limit, peak_after
        self._rate, self._level, self._at = limit.initial, limit.initial * limit.burst_seconds, at
        self._reports: dict[str, tuple[float, WantTokens]] = {}
        self._used, self._used_since = 0.0, at
        self._raises: deque[tuple[float, float]] = deque()
        """Coming rates, each with its time."""

    def grant(self, router: str, report: WantTokens, at: float) -> Grant:
        """Charge the report, once even if the network repeats it, and renew the router's share."""
        self._grow(at)
        self._rate = max(self._rate, report.rate)
        self._level += (at - self._at) * self._rate
        self._level, self._at = min(self._level, self._rate * self._limit.burst_seconds), at
        self._reports = {name: last for name, last in self._reports.items() if at - last[0] < GRANT_SECONDS}
        if not self._reports:  # this server is new, or the routers may have gone on without it
            self._level = min(self._level, report.level)
        if router not in self._reports or report.sent_at > self._reports[router][1].sent_at:
            self._reports[router] = at, report
            self.charge(report.used)
        demands = {name: last.demand for name, (_, last) in self._reports.items()}
        share = EVEN_PART / len(demands) + (1 - EVEN_PART) * demands[router] / sum(demands.values())
        return Grant(share, self._rate, self._level)

    def charge(self, units: float) -> None:
        """Take used units from the bucket."""
        self._level -= units
        self._used += units

    def is_as_new(self, at: float) -> bool:
        """Return True if the budget equals a new one, so that it can be forgotten."""
        self._grow(at)
        full = self._level + (at - self._at - GRANT_SECONDS) * self._rate >= self._rate * self._limit.burst_seconds
        return full and self._rate == self._limit.initial and not self._raises

    def _grow(self, at: float) -> None:
        """Twice the previous peak. What a burst adds to the rate is no peak."""
        if at - self._used_since >= PEAK_SECONDS:
            doubled = min(2 * min(self._used / PEAK_SECONDS, self._rate), self._limit.most)
            if doubled > (self._raises[-1][1] if self._raises else self._rate):
                self._raises.append((self._at + self._peak_after, doubled))
            self._used, self._used_since = 0.0, at
        while self._raises and self._raises[0][0] <= at:
            self._rate = max(self._rate, self._raises.popleft()[1])

"""A request router's local token bucket for one throughput limit of a table (pure).

A token is a capacity unit. About once a second, the router reports its use to global admission control, and gets a
*grant*: its ``share`` of the tokens in the table's bucket (``level``) and of their refill per second (``rate``).

No request waits for admission control. Without a valid grant, a router keeps its last share of a table that was at its
limit, and allows itself the whole rate of any other table. So the loss of admission control throttles no table that was
within its limit.
"""

import math

from cluster.admission.budget import GRANT_SECONDS
from cluster.contract.admission import Cause, Limit
from cluster.contract.messages import Grant, WantTokens

RENEW_SECONDS = 1.0
EARLY_SECONDS = 0.01
"""The shortest pause before a router that has spent half of its tokens asks for more."""
SHARE_GROWTH = 1.5
"""The largest factor by which one grant can raise a router's share of a table that is at its limit.

Growth is capped because a new server offers everything to the first router that asks.
"""
HOLD_SECONDS = 60.0
"""Without a new grant, a router keeps its share this long. Then it takes the whole rate, as traffic may have moved."""


class Allowance:
    """The tokens that one router may spend on its own. ``routers`` is the number of routers in the region."""

    def __init__(self, limit: Limit, routers: int, at: float) -> None:
        self.limit, self._routers = limit, routers
        # Until a server answers, assume that the bucket is full and that this router is its only user.
        self._grant = Grant(1.0, limit.initial, limit.initial * limit.burst_seconds)
        self._tokens, self._share = self._grant.level, 1.0
        self.used_at = self._refilled_at = self._granted_at = at
        self._expires_at = math.inf  # infinite while there is no valid grant
        self._asked_at = -math.inf
        self._asking = False
        self._used = self._refused = self._reported = 0.0
        """Units used and requests refused since the last report, and units reported since the last grant."""

    @property
    def cause(self) -> Cause:
        """The cause to report for a throttle: a partition's limit while an on-demand table's rate can still grow."""
        return self.limit.cause if self._grant.rate >= self.limit.most else Cause.KEY_RANGE

    @property
    def _exhausted(self) -> bool:
        """True if the table was at its limit at the last grant.

        The threshold is above zero, because the level still includes tokens that routers have spent but not reported.
        """
        return self._grant.level < 2 * RENEW_SECONDS * self._grant.rate

    def admits(self, at: float) -> bool:
        """Return True if a request may begin."""
        if at >= self._expires_at:
            self._expire(self._expires_at)
        if at - self._granted_at > HOLD_SECONDS:
            self._share = 1.0
        self._refill(at)
        self.used_at = at
        self._refused += self._tokens <= 0
        return self._tokens > 0

    def take(self, units: float) -> None:
        """Spend tokens; negative ``units`` give them back."""
        self._tokens -= units
        self._used += units

    def report(self, at: float) -> WantTokens | None:
        """Return a request for a new grant, if one is due. Pass the reply to :meth:`renew`."""
        grant, waited = self._grant, at - self._asked_at
        # Ask early only if the grant is still valid and less than half of this router's tokens are left.
        if waited < RENEW_SECONDS:
            is_low = self._tokens < self._share * grant.level / 2 and self._used > 0
            if not is_low:
                return None
            has_valid_grant = at < self._expires_at < math.inf
            if not has_valid_grant or waited < (RENEW_SECONDS / 4 if self._exhausted else EARLY_SECONDS):
                return None
        if self._asking:
            return None
        used = self._used
        # Demand is in units a second, with one unit for each refused request. It is never zero, because the server
        # divides by the total. Capping the interval keeps a long idle time from hiding new traffic.
        demand = max(1.0, used + self._refused) / min(waited, GRANT_SECONDS)
        # Estimate the table's bucket, for a server that has lost its state. Dividing by the share scales this router's
        # use up to that of all routers.
        level = grant.level + (at - self._granted_at) * grant.rate - self._reported / self._share
        self._reported += used
        self._used = self._refused = 0.0
        self._asked_at = at
        self._asking = True
        # The level is only an estimate, so claim no more debt than the last grant showed.
        return WantTokens(self.limit, at, used, demand, grant.rate, max(level, min(grant.level, 0.0)))

    def renew(self, grant: Grant | None, at: float) -> None:
        """Reset the tokens from a new grant. ``grant`` is None if no server gave one."""
        self._asking = False
        if grant is not None:
            self._grant, self._reported = grant, 0.0
            self._share = min(grant.share, SHARE_GROWTH * self._share) if self._exhausted else grant.share
            # The grant's level does not include what this router has spent since it sent the report.
            self._tokens = self._share * grant.level - self._used
            self._refilled_at = self._granted_at = at
            self._expires_at = at + GRANT_SECONDS
        elif self._expires_at < math.inf:
            self._expire(at)

    def _expire(self, at: float) -> None:
        """Continue without a grant. Unless the table was at its limit, this router may now use the whole rate."""
        self._refill(at)
        self._expires_at = math.inf
        if not self._exhausted:
            left = self._grant.level - self._reported - self._used
            self._share = 1.0
            # Every router may be doing the same, so keep only an equal part of the remaining tokens, or one second's
            # worth if that is more.
            self._tokens = min(left, max(left / self._routers, self._grant.rate))

    def _refill(self, at: float) -> None:
        rate = self._grant.rate
        self._tokens = min(
            rate * self.limit.burst_seconds, self._tokens + (at - self._refilled_at) * rate * self._share
        )
        self._refilled_at = at

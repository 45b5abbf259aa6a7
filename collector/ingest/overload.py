"""Find the canary hosts that are so short of CPU that a check gets no result (pure)."""

from typing import NamedTuple

from fivenines_core.model.resources import is_check
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.own_faults import HOST_LAG, LATE

BLIND_SECONDS = 60.0
"""A check whose probes were all lost for this long makes its host overloaded."""
OVER_SECONDS = 120.0
"""An overload ends when the host has had no such check for this long."""
REMOVED_SECONDS = 3600.0
"""A check of which nothing is reported for this long may have been removed, so it keeps no host overloaded."""
FORGET_SECONDS = 32 * 86_400.0


class _Losses(NamedTuple):
    """The times at which the first and the last lost probe since a check's latest result were reported."""

    first: float
    last: float


class Overloads:
    """Follows each host's checks that have lost a probe and had no result since."""

    def __init__(self) -> None:
        self._losses: dict[str, dict[str, _Losses]] = {}
        """By host and check."""
        self._blind_at: dict[str, float] = {}
        """When each overloaded host was last found to be so."""

    def step(self, batch: Batch, at: float) -> bool | None:
        """Apply a batch that arrived at ``at``. Return True if its host is overloaded, False when that ends, else None.

        Times of arrival are used, so that one long pause, whose probes are all reported together, is no overload.
        """
        losses = self._losses.setdefault(batch.host, {})
        # An untrusted host gets a ticket of its own for its probes of DynamoDB tables, so only its checks count here.
        is_untrusted = batch.health is not None and batch.health.untrusted
        for row in batch.unobserved:
            if row.reason in (LATE, HOST_LAG) and (is_check(row.operation) or not is_untrusted):
                first = losses[row.check].first if row.check in losses else at
                losses[row.check] = _Losses(first=first, last=at)
        if losses:
            for reading in batch.readings:
                losses.pop(reading.series.check or "", None)
        for check in [check for check, lost in losses.items() if at - lost.last > FORGET_SECONDS]:
            del losses[check]
        if any(
            lost.last - lost.first >= BLIND_SECONDS and at - lost.last <= REMOVED_SECONDS for lost in losses.values()
        ):
            self._blind_at[batch.host] = at
            return True
        if batch.host in self._blind_at and at - self._blind_at[batch.host] >= OVER_SECONDS:
            del self._blind_at[batch.host]
            return False
        return None

"""Keep the usual failed share of each series: the median of its last 48 half hours with requests (pure)."""

from collections.abc import Iterable
from math import isnan, nan
from statistics import median_low

import msgspec
import numpy as np

HALF_HOUR_SECONDS = 1_800
KEPT_HALF_HOURS = 48
LEAST_HALF_HOURS = 2
_SHARE_TYPE = np.dtype("<f2")
"""Shares are stored as two-byte floats: three digits are enough, and there may be 20,000 series."""


class UsualShares(msgspec.Struct):
    """The usual shares of one source's series."""

    half_hours: dict[str, bytes] = {}
    """The shares of each series, the oldest first."""
    above_zero: dict[str, float] = {}
    """The medians. Most are zero, and are left out."""

    def of(self, part: str) -> float:
        """Return the usual share of a part or the whole, or NaN before its second half hour."""
        is_known = len(self.half_hours.get(part, b"")) >= LEAST_HALF_HOURS * _SHARE_TYPE.itemsize
        return self.above_zero.get(part, 0.0) if is_known else nan

    def learn(self, part: str, shares: Iterable[float]) -> None:
        """Add the shares of the next half hours of a part or the whole."""
        self._set(part, [*self._shares(part), *shares])

    def adopt(self, other: UsualShares) -> None:
        """Take over the half hours of the series that have no usual share here."""
        for part, half_hours in other.half_hours.items():
            if half_hours and isnan(self.of(part)):
                self.half_hours[part] = half_hours
                if part in other.above_zero:
                    self.above_zero[part] = other.above_zero[part]

    def forget(self, part: str) -> None:
        """Forget a part or the whole."""
        self.half_hours.pop(part, None)
        self.above_zero.pop(part, None)

    def _shares(self, part: str) -> list[float]:
        shares: list[float] = np.frombuffer(self.half_hours.get(part, b""), _SHARE_TYPE).tolist()
        return shares

    def _set(self, part: str, shares: list[float]) -> None:
        shares = shares[-KEPT_HALF_HOURS:]
        self.half_hours[part] = np.array(shares, _SHARE_TYPE).tobytes()
        self.above_zero.pop(part, None)
        if len(shares) >= LEAST_HALF_HOURS and (median := median_low(shares)):
            self.above_zero[part] = median

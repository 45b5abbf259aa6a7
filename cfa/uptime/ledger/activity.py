"""Keep how many requests a service had in each five minutes, in two bytes for each (pure)."""

import numpy as np

from cfa.uptime.requests.downtime import Array
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS

_UNIT = 1_024
"""Counts are kept in this unit, as floats of two bytes. They are exact up to 2,048, and keep three digits beyond."""
_MAX_UNITS = float(np.finfo(np.float16).max)
_INTERVALS_PER_DAY = DAY_SECONDS // INTERVAL_SECONDS


class Activity:
    """One source's requests. An interval may be added again, once it has more."""

    def __init__(self) -> None:
        self._by_day: dict[int, Array] = {}

    def add(self, starts: Array, requests: Array) -> None:
        """Add the requests of the intervals with these starts."""
        days, columns = np.divmod(starts // INTERVAL_SECONDS, _INTERVALS_PER_DAY)
        for day in np.unique(days).tolist():
            counts = np.zeros(_INTERVALS_PER_DAY, np.float16)
            counts[columns[days == day]] = (requests[days == day] / _UNIT).clip(max=_MAX_UNITS)
            self._add_day(day, counts)

    def merge(self, other: Activity) -> None:
        """Add what another read has found."""
        for day, counts in other._by_day.items():
            self._add_day(day, counts)

    def _add_day(self, day: int, counts: Array) -> None:
        self._by_day[day] = np.maximum(counts, self._by_day.get(day, 0))

    def forget_before(self, at: float) -> None:
        """Forget the days that ended before a time."""
        self._by_day = {day: counts for day, counts in self._by_day.items() if day >= at // DAY_SECONDS}

    def between(self, start: int, end: int) -> Array:
        """Return the requests of each interval from ``start`` to ``end``, which are the edges of intervals."""
        nothing = np.zeros(_INTERVALS_PER_DAY, np.float16)
        days = range(start // DAY_SECONDS, end // DAY_SECONDS + 1)
        counts = np.concatenate([self._by_day.get(day, nothing) for day in days])
        first = start % DAY_SECONDS // INTERVAL_SECONDS
        return np.asarray(counts[first : first + (end - start) // INTERVAL_SECONDS].astype(float) * _UNIT)

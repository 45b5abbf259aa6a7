"""Place the times that have no offset in a time zone, also in the hour that repeats when summer time ends (pure)."""

from datetime import UTC, datetime, tzinfo
from math import nan

import numpy as np
from numpy.typing import NDArray

from collector.logs.lines.columns import ParsedLines

QUARTER_SECONDS = 900
"""Clocks change at a full quarter of an hour."""
BACKWARDS_WEIGHT = 10
"""Lines are only roughly in order, so a step back is as unlikely as a pause of this many times its length."""


class LocalTimes:
    """The times of one file or shipper. A ``zone`` of None is that of this machine."""

    def __init__(self, zone: tzinfo | None) -> None:
        self._zone = zone
        self._previous: float | None = None

    def ended_at(self, lines: ParsedLines, now: float) -> NDArray[np.float64]:
        """Return when each request ended, or NaN."""
        ended_at = lines.logged_at + lines.seconds_to_end
        if not lines.is_local.any():
            return ended_at
        quarters, indexes = np.unique(lines.logged_at[lines.is_local] // QUARTER_SECONDS, return_inverse=True)
        offsets = np.array([self._offsets(quarter * QUARTER_SECONDS) for quarter in quarters.tolist()])
        # Each local time has two meanings, which differ only in the hour that repeats. ``times`` begins with the
        # earlier one, and ``repeated`` has the later. Each ambiguous time is then settled in turn, by the line before
        # it.
        times, repeated = ended_at[lines.is_local] - offsets[indexes].T
        if self._previous is None:
            self._previous = repeated[0] if _begin_after_the_change(times, repeated) else times[0]
        for index in np.flatnonzero(repeated > times).tolist():
            previous = times[index - 1] if index else self._previous
            times[index] = _likelier(times[index], repeated[index], previous, now)
        self._previous = times[-1]
        ended_at[lines.is_local] = times
        return ended_at

    def _offsets(self, local: float) -> tuple[float, float]:
        """Return the zone's offset when its clocks first show a time, and when they last do."""
        try:
            moment = datetime.fromtimestamp(local, UTC).replace(tzinfo=self._zone)
            return local - moment.timestamp(), local - moment.replace(fold=1).timestamp()
        except ValueError, OverflowError:
            return nan, nan


def _begin_after_the_change(times: NDArray[np.float64], repeated: NDArray[np.float64]) -> bool:
    """Return whether a file begins in the second pass of the repeated hour.

    That is so if its first times are ambiguous, and reach an unambiguous one without jumping back. From the first pass,
    they would have jumped back when the clock was changed.
    """
    first_certain = int(np.argmin(repeated > times))  # it is 0 as well if all are ambiguous
    return first_certain > 0 and bool((np.diff(times[: first_certain + 1]) > -QUARTER_SECONDS).all())


def _likelier(first: float, second: float, previous: float, now: float) -> float:
    """Choose between the two meanings of a local time.

    The ``second`` is ruled out if it lies in the future, and is chosen if it is about now. Otherwise the one is taken
    that better follows the time of the ``previous`` line.
    """
    if second >= now + QUARTER_SECONDS:
        return first
    if second > now - QUARTER_SECONDS:
        return second
    return min(first, second, key=lambda time: max(time - previous, BACKWARDS_WEIGHT * (previous - time)))

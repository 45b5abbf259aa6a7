"""Keep a clock that was set forward from lengthening the time that a count covers (pure)."""

from dataclasses import replace
from math import inf

from fivenines_core.wire.series import PartReadings

MIN_STEP_SECONDS = 5.0


class ClockStep:
    """The latest step forward of the time of day."""

    def __init__(self) -> None:
        self._offset = inf
        """The time of day less the monotonic time, when they were last compared. It jumps when the clock is set."""
        self._noticed_at = -inf
        self._seconds = 0

    def follow(self, time_of_day: float, monotonic: float) -> None:
        """Compare the time of day with a clock that cannot be set."""
        offset = time_of_day - monotonic
        if offset - self._offset >= MIN_STEP_SECONDS:
            self._seconds = round(offset - self._offset)
            self._noticed_at = time_of_day
        self._offset = offset

    def taken_off(self, counts: PartReadings) -> PartReadings:
        """Return counts without the skipped time, if their two samples lie on either side of the step."""
        began_before = counts.at - counts.covered_seconds < self._noticed_at - 1  # the times are rounded down
        if began_before and counts.covered_seconds > self._seconds:
            return replace(counts, covered_seconds=counts.covered_seconds - self._seconds)
        return counts

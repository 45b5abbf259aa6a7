"""Follow the runs that may cross the edge of a period outwards, by the parts' sums for a day at a time (pure).

A run of failures may begin before a period or end after it. Whether it is *lasting*, so that the time between its
failures is downtime too (:mod:`cfa.uptime.requests.runs`), then depends on counts outside the period.

The caller makes an :class:`EdgeWalk` for one edge, and passes it the sums of ever more distant times until it
``is_finished``. The walk then says for which times the single failures must be read. Nearly every part had a success
shortly before and after the period, which ends its walk at once. A part's counts by one source are a *line*.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np

from cfa.uptime.requests.downtime import Array
from cfa.uptime.requests.runs import DAYS, LASTING_FAILURES, LASTING_UNITS
from fivenines_core.model.spans import Span, length


class Summed(NamedTuple):
    """The requests in a time of at most one UTC day. The arrays have an entry for each line that was known by then."""

    span: Span
    good: Array
    failed: Array

    @classmethod
    def of(cls, span: Span, good: Array, failed: Array) -> Summed:
        """Return the sums in a byte each. Only small numbers matter, and a year has hundreds of these for each line."""
        return cls(span, good.clip(max=255).astype(np.uint8), failed.clip(max=255).astype(np.uint8))


@dataclass(slots=True)
class _Line:
    """What the walk has found about one line that may have a run across the edge.

    ``failures`` is the most failures that this run can have so far. ``failing_times`` are the times outside the period
    whose sums had failures, and ``silent_seconds`` is how far the walk has gone since the last of them.
    """

    failures: float
    has_success_inside: bool
    has_success_outside: bool = False
    silent_seconds: float = 0.0
    failing_times: list[Span] = field(default_factory=list)

    @property
    def is_settled(self) -> bool:
        """True if the run cannot go further, or if it no longer matters how far it goes."""
        # Failures on enough days make the run lasting at every scale, however far it goes on.
        failing_days = {start // DAYS.unit_seconds for start, _ in self.failing_times}
        is_lasting = len(failing_days) >= LASTING_UNITS
        return self.has_success_outside or is_lasting or self.silent_seconds > DAYS.max_silence_seconds

    @property
    def has_too_few_failures(self) -> bool:
        """True if successes end the run on both sides of the edge, and it is too short to be lasting."""
        return self.has_success_inside and self.has_success_outside and self.failures < LASTING_FAILURES


class EdgeWalk:
    """The walk from one edge. ``inside`` has the period's sums, beginning at that edge.

    A run may bridge the whole of a short period, so a line without any request in it may have been down. Such lines are
    looked for in the nearest ``seconds_for_idle_lines``.
    """

    def __init__(self, inside: Iterable[Summed], line_count: int, seconds_for_idle_lines: float) -> None:
        failures = np.zeros(line_count)
        has_success = np.zeros(line_count, bool)
        # Sum each line's failures from the edge inwards, up to and including the first time that has a success.
        for _, good, failed in inside:
            known = slice(len(good))
            failures[known] += failed * ~has_success[known]
            has_success[known] |= good > 0
        self._lines = {
            line: _Line(failures[line], has_success_inside=bool(has_success[line]))
            for line in np.flatnonzero(failures).tolist()
        }
        self._has_requests = has_success | (failures > 0)
        self._seconds_for_idle_lines = seconds_for_idle_lines

    @property
    def is_finished(self) -> bool:
        """True if sums that are further out would change nothing."""
        return self._seconds_for_idle_lines <= 0 and not self.unsettled_lines()

    def unsettled_lines(self) -> list[int]:
        """Return the lines whose runs may go on beyond the sums so far."""
        return [number for number, line in self._lines.items() if not line.is_settled]

    def step(self, summed: Summed) -> None:
        """Take in the next sums."""
        if self._seconds_for_idle_lines > 0:
            self._find_idle_lines(summed)
        for number in self.unsettled_lines():
            line = self._lines[number]
            line.has_success_outside = bool(summed.good[number])
            line.silent_seconds += length([summed.span])
            if summed.failed[number]:
                line.failures += float(summed.failed[number])
                line.failing_times.append(summed.span)
                line.silent_seconds = 0.0

    def _find_idle_lines(self, summed: Summed) -> None:
        """Add the lines without requests in the period whose nearest requests outside have failures among them."""
        had_requests = np.pad(self._has_requests, (0, len(summed.good) - len(self._has_requests)))
        for number in np.flatnonzero(~had_requests & (summed.failed > 0)).tolist():
            self._lines[number] = _Line(0, has_success_inside=False)
        self._has_requests = had_requests | (summed.good > 0) | (summed.failed > 0)
        self._seconds_for_idle_lines -= length([summed.span])

    def failing_times(self) -> dict[Span, set[int]]:
        """Return the times outside whose single failures are needed, each with the lines that need them."""
        lines_by_time: dict[Span, set[int]] = {}
        for number, line in self._lines.items():
            if not line.has_too_few_failures:
                for span in line.failing_times:
                    lines_by_time.setdefault(span, set()).add(number)
        return lines_by_time

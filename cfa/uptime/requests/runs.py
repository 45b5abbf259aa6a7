"""Find the runs of failures of a service or part: failed slots with no success and no long silence between them (pure).

How long a silence may be depends on the *scale*. A host that has failed on five different days was dead between its
visitors, even if they came days apart. Five failures within a few minutes say nothing about the next day.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from cfa.uptime.requests.counts import Slots
from cfa.uptime.requests.downtime import Array, overlap_seconds, slot_times
from fivenines_core.model.spans import Span, clip, subtract, union
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS, WEEK_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.slots import SLOT_SECONDS, has_bad_minute


class Scale(NamedTuple):
    """The *unit* of the clock (in UTC) in which a run's failures are counted, and the longest silence that it bridges."""

    unit_seconds: int
    max_silence_seconds: int


MINUTES = Scale(60, HOUR_SECONDS)
HOURS = Scale(HOUR_SECONDS, DAY_SECONDS)
DAYS = Scale(DAY_SECONDS, WEEK_SECONDS)
SCALES = (MINUTES, HOURS, DAYS)

LASTING_FAILURES = 5
LASTING_UNITS = 5
"""A run is *lasting* if it has this many failures, in this many different units of its scale."""
MAX_IDLE_SECONDS = 2 * MINUTES.max_silence_seconds
"""Outside a lasting run, an outage is listed as one across a pause this long: a single success between two silences."""
SURROUNDING_SECONDS = LASTING_UNITS * MINUTES.max_silence_seconds
"""The counts of this time before and after a period are always read. A success in it ends any run at that edge."""
REACH_SECONDS = (LASTING_UNITS - 1) * (DAYS.unit_seconds + DAYS.max_silence_seconds)
"""No count that is further from a period changes its figures. In this time, a run has shown that it is lasting."""


class Runs(NamedTuple):
    """Each array has an entry for each run, in order."""

    start: Array
    end: Array
    failures: Array
    units: Array
    """The number of different minutes, hours or days, by the scale, in which it has a failed slot."""

    def spans(self, is_wanted: Array) -> list[Span]:
        """Return the times of some runs, each from its first slot to its last."""
        return list(zip(self.start[is_wanted].tolist(), self.end[is_wanted].tolist(), strict=True))


class FailedSlots(NamedTuple):
    """The slots of which runs are made. Each array has an entry for each slot with failures and no success, in order."""

    start: Array
    failures: Array
    is_cut_off: Array
    """True if a success, or time that does not count, lies between a slot and the one before."""

    def between(self, start: float, end: float) -> FailedSlots:
        """Return the slots that begin in a period."""
        rows = slice(*self.start.searchsorted([start, end]))
        return FailedSlots(self.start[rows], self.failures[rows], self.is_cut_off[rows])

    def runs(self, scale: Scale) -> Runs:
        """Return all runs at one scale."""
        if not self.start.size:
            return Runs(self.start, self.start, self.start, self.start)
        is_first = self.is_cut_off | (np.diff(self.start, prepend=-np.inf) > scale.max_silence_seconds)
        is_last = np.append(is_first[1:], True)
        is_new_unit = is_first | (np.diff(self.start // scale.unit_seconds, prepend=-np.inf) > 0)
        run_of_slots = np.cumsum(is_first) - 1
        return Runs(
            start=self.start[is_first],
            end=self.start[is_last] + SLOT_SECONDS,
            failures=np.bincount(run_of_slots, self.failures).round(),
            units=np.bincount(run_of_slots, is_new_unit),
        )

    def lasting(self) -> list[Span]:
        """Return the times that lie in a lasting run, at any scale."""
        # A shortcut for scattered errors, which are far more common than runs and have successes between them. A
        # lasting run has at least ``LASTING_UNITS`` slots, and only its first is cut off from the one before.
        if np.count_nonzero(~self.is_cut_off) < LASTING_UNITS - 1:
            return []
        spans = []
        for scale in SCALES:
            runs = self.runs(scale)
            spans += runs.spans((runs.failures >= LASTING_FAILURES) & (runs.units >= LASTING_UNITS))
        return union(spans)


def failed_slots(slots: Slots, worked: Sequence[Span], counting: Sequence[Span]) -> FailedSlots:
    """Return the slots of all runs.

    ``worked`` has the intervals with a success, including the healthy ones that ``slots`` lacks. ``counting`` is the
    time in which the source was readable and no excuse applied; any other time ends a run.
    """
    has_only_failures = (slots.failed > 0) & (slots.good == 0)
    if has_only_failures.any():
        # The ledger need not keep the slots of an interval without a bad minute, so they are never used.
        has_only_failures &= has_bad_minute(slots.good, slots.failed)[:, None]
    places = np.flatnonzero(has_only_failures)
    if not places.size:
        return FailedSlots(np.zeros(0), np.zeros(0), np.zeros(0, bool))
    times = slot_times(slots.starts).ravel()[places]

    # These arrays have an entry for the time between each such slot and the next.
    before = times[:-1]
    after = times[1:]
    has_good_slot = np.diff(np.cumsum(slots.good > 0)[places]) > 0
    intervals = times // INTERVAL_SECONDS * INTERVAL_SECONDS
    has_good_interval = overlap_seconds(worked, intervals[:-1] + INTERVAL_SECONDS, intervals[1:]) > 0
    is_interrupted = overlap_seconds(counting, before + SLOT_SECONDS, after) < after - before - SLOT_SECONDS
    is_cut_off = np.append(True, has_good_slot | has_good_interval | is_interrupted)
    return FailedSlots(times, slots.failed.ravel()[places], is_cut_off)


def open_run(slots: Slots, worked: Sequence[Span], counting: Sequence[Span], now: float) -> Span | None:
    """Return the run that one more failure would prolong, from its first slot until ``now``, if there is one."""
    runs = failed_slots(slots, worked, counting).runs(DAYS)
    if not runs.start.size:
        return None
    last_at = float(runs.end[-1]) - SLOT_SECONDS
    has_good_slot = slots.good[slot_times(slots.starts) > last_at].any()
    has_good_interval = clip(worked, interval_of(last_at) + INTERVAL_SECONDS, now)
    is_interrupted = subtract([(last_at + SLOT_SECONDS, now)], counting)
    if has_good_slot or has_good_interval or is_interrupted or now - last_at > DAYS.max_silence_seconds:
        return None
    return float(runs.start[-1]), now

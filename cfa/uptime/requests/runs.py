"""Find a subject's *runs*: slots with only failures, with no success between them, and at most an hour apart (pure)."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from cfa.uptime.requests.counts import Slots
from cfa.uptime.requests.downtime import Array, overlap_seconds, slot_times
from fivenines_core.model.spans import Span
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.slots import SLOT_SECONDS, has_bad_minute

MAX_SILENCE_SECONDS = 3_600
LASTING_FAILURES = 5
LASTING_MINUTES = 5
"""A run is *lasting* if it has this many failures, in this many different minutes."""
SURROUNDING_SECONDS = LASTING_MINUTES * MAX_SILENCE_SECONDS
"""The counts of this time before and after a period show whether a run at its edge is lasting."""


class Runs(NamedTuple):
    """Each array has an entry for each run, in order."""

    start: Array
    end: Array
    failures: Array
    minutes: Array

    def spans(self, is_wanted: Array) -> list[Span]:
        """Return the times of some runs, each from its first slot to its last."""
        return list(zip(self.start[is_wanted].tolist(), self.end[is_wanted].tolist(), strict=True))

    def lasting(self) -> list[Span]:
        """Return the times of the lasting runs."""
        return self.spans((self.failures >= LASTING_FAILURES) & (self.minutes >= LASTING_MINUTES))


def runs_in(slots: Slots, worked: Sequence[Span], counting: Sequence[Span]) -> Runs:
    """Return all runs. ``worked`` has the intervals with a success, and any time that is not ``counting`` ends a run."""
    # The ledger need not keep the slots of an interval without a bad minute, so they are never used.
    has_only_failures = (slots.failed > 0) & (slots.good == 0) & has_bad_minute(slots.good, slots.failed)[:, None]
    places = np.flatnonzero(has_only_failures)
    times = slot_times(slots.starts).ravel()[places]
    if not places.size:
        return Runs(times, times, times, times)

    # These arrays have an entry for the gap between each such slot and the next.
    before = times[:-1]
    after = times[1:]
    has_good_slot = np.diff(np.cumsum(slots.good > 0)[places]) > 0
    intervals = times // INTERVAL_SECONDS * INTERVAL_SECONDS
    has_good_interval = overlap_seconds(worked, intervals[:-1] + INTERVAL_SECONDS, intervals[1:]) > 0
    is_interrupted = overlap_seconds(counting, before + SLOT_SECONDS, after) < after - before - SLOT_SECONDS
    ends_run = has_good_slot | has_good_interval | is_interrupted | (after - before > MAX_SILENCE_SECONDS)

    is_first = np.append(True, ends_run)
    is_last = np.append(ends_run, True)
    is_new_minute = is_first | np.append(True, after // 60 > before // 60)
    run_of_slots = np.cumsum(is_first) - 1
    return Runs(
        start=times[is_first],
        end=times[is_last] + SLOT_SECONDS,
        failures=np.bincount(run_of_slots, slots.failed.ravel()[places]).round(),
        minutes=np.bincount(run_of_slots, is_new_minute),
    )

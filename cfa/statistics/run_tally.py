"""Count a job's runs by day, each once: those on time against the failed, unfinished and missed ones (pure).

A *beat* is the ping that a job's schedule expects. ``NO_ID`` stands for a run whose pings carry no id.
"""

import datetime as dt
from typing import NamedTuple
from zoneinfo import ZoneInfo

import msgspec

from fivenines_core.wire.ping import MAX_RUNS, NO_ID

MAX_ENTRIES = 450
"""Enough for 400 days that all differ, and for some runs that were counted out of order."""
HALF_DAY_SECONDS = 43_200


class EqualDays(NamedTuple):
    """The days from the ordinal ``first`` up to ``stop``, each of which had these counts."""

    first: int
    stop: int
    on_time: int
    runs: int


class RunTally(msgspec.Struct, kw_only=True):
    """A job's runs by day in ``zone``. It is stored at every ping, so equal days share an entry.

    * ``counted_at``: the time of the run that was counted last.
    * ``ended_at``: when a run last ended. A ping that only repeats that end does not move it.
    * ``overdue``: the ids of runs that have counted against the job, and may still end.
    * ``late_until``: the first run that begins before this time is the one that was counted as missed.
    * ``is_beat_counted``: a run has timed out while this beat was awaited, so missing it is no second failure.
    """

    zone: str = "UTC"
    days: list[EqualDays] = []
    counted_at: float = 0.0
    ended_at: float = 0.0
    overdue: list[str] = []
    late_until: float = 0.0
    is_beat_counted: bool = False

    def start(self, run_id: str, at: float) -> None:
        """Note that a run has been opened."""
        # Without ids, the next end is taken to be this run's, so the overdue run before it is given up.
        if run_id == NO_ID and NO_ID in self.overdue:
            self.overdue.remove(NO_ID)
        if at < self.late_until:
            self._mark_overdue(run_id)
        self.late_until = 0.0

    def end(self, run_id: str, began_at: float, at: float, *, has_succeeded: bool) -> None:
        """Count a run that has ended, unless it has counted already."""
        if run_id in self.overdue:
            self.overdue.remove(run_id)
        elif began_at >= self.late_until:
            self._add(began_at, on_time=has_succeeded)
        self.late_until, self.ended_at = 0.0, at

    def time_out(self, run_id: str, began_at: float) -> None:
        """Count a run that has not ended in time."""
        if run_id not in self.overdue:
            self._add(began_at, on_time=False)
            self._mark_overdue(run_id)
            self.is_beat_counted = True

    def miss(self, due_at: float, open_runs: list[str], late_until: float) -> None:
        """Count a beat that has not come as a missed run.

        That run must not count again if it ends after all. It is taken to be the first open run that has not counted
        yet, or else the next one that begins before ``late_until``.
        """
        if self.is_beat_counted:
            return
        self._add(due_at, on_time=False)
        if waiting := [run_id for run_id in open_runs if run_id not in self.overdue]:
            self._mark_overdue(waiting[0])
        else:
            self.late_until = late_until

    def between(self, start: float, end: float) -> tuple[int, int] | None:
        """Return the runs on time and all runs in a period, or None if it has none.

        Runs are known only by day, so the period's edges are rounded to the nearest midnight. If it reaches up to the
        latest run, its end is rounded up instead.
        """
        first = self._day(start + HALF_DAY_SECONDS)
        stop = self._day(end + HALF_DAY_SECONDS)
        if end >= self.counted_at:  # today counts, even before noon
            stop = max(stop, self._day(end - 1) + 1)
        on_time = runs = 0
        for entry in self.days:
            if entry.stop > first and (days := min(stop, entry.stop) - max(first, entry.first)) > 0:
                on_time += days * entry.on_time
                runs += days * entry.runs
        return (on_time, runs) if runs else None

    def _mark_overdue(self, run_id: str) -> None:
        self.overdue = [*self.overdue, run_id][-MAX_RUNS:]

    def _day(self, at: float) -> int:
        return dt.datetime.fromtimestamp(at, ZoneInfo(self.zone)).toordinal()

    def _add(self, at: float, *, on_time: bool) -> None:
        """Count one run on the day of ``at``. The last entry always holds a single day, so that it can be changed."""
        days = self.days
        day = self._day(at)
        self.counted_at = at
        if not days or days[-1].first != day:
            # Before a new day begins, join the last two entries if they are adjacent and their counts are equal.
            if len(days) > 1:
                earlier, later = days[-2:]
                if earlier.stop == later.first and (earlier.on_time, earlier.runs) == (later.on_time, later.runs):
                    days[-2:] = [earlier._replace(stop=later.stop)]
            days.append(EqualDays(day, day + 1, 0, 0))
            del days[:-MAX_ENTRIES]
        days[-1] = EqualDays(day, day + 1, days[-1].on_time + on_time, days[-1].runs + 1)

"""Generate the ticks, or intended start times, of a canary host's recurring probes (pure).

Each cell is probed once per cadence. With a cadence of 2 s and a phase of 0.25, its ticks are at 0.5 s, 2.5 s, 4.5 s
and so on.

A tick is due whether or not earlier probes have finished. A tick that cannot start within one cadence, or within the
probe deadline if that is shorter, is reported as missed. Times are monotonic seconds.
"""

import heapq
import math
from collections.abc import Container, Sequence

import msgspec

from canary.config import CanaryConfig
from canary.schedule.plan import Cell, Host, groups, phases_of

MISSED_CHUNK_SECONDS = 60.0


class Tick(msgspec.Struct, frozen=True, gc=False):
    """One planned probe. ``number`` counts cadences since the epoch, so that key rotation continues after a restart."""

    cell: Cell
    number: int
    intended: float


class Missed(msgspec.Struct, frozen=True):
    """A run of ``count`` planned probes of a cell that did not start in time, the first due at ``intended``."""

    cell: Cell
    intended: float
    count: int


class Step(msgspec.Struct, frozen=True):
    """The ticks to start now, and those that were missed."""

    ticks: tuple[Tick, ...]
    missed: tuple[Missed, ...]


class Schedule:
    """The ticks of one host. ``origin`` is the monotonic time of the UTC epoch; only ticks from ``start`` on count."""

    def __init__(
        self,
        cells: Sequence[Cell],
        phases: Sequence[float],
        *,
        cadence_seconds: float,
        max_lateness_seconds: float,
        origin: float,
        start: float,
    ) -> None:
        self._cells = tuple(cells)
        self._phases = tuple(phases)
        self._cadence = cadence_seconds
        self._max_lateness = min(cadence_seconds, max_lateness_seconds)
        self._origin = origin
        self._due = [(self._intended(index, number), index, number) for index, number in enumerate(self._first(start))]
        """A heap with the next tick of each cell, as its time, the cell's index and the tick's number."""
        heapq.heapify(self._due)

    def _first(self, start: float) -> list[int]:
        """Return the number of each cell's first tick at or after ``start``."""
        elapsed = (start - self._origin) / self._cadence
        return [math.ceil(elapsed - phase) for phase in self._phases]

    def _intended(self, index: int, number: int) -> float:
        return self._origin + (number + self._phases[index]) * self._cadence

    @property
    def next_at(self) -> float:
        """The time at which ``step`` next has work; infinite without cells."""
        return self._due[0][0] if self._due else math.inf

    def last_ticks(self) -> dict[str, float]:
        """Return, by endpoint or check, the time of the tick before the next one."""
        return {self._cells[index].check: intended - self._cadence for intended, index, _ in self._due}

    def step(self, now: float, ahead: float = 0.0) -> Step:
        """Return the ticks due up to ``ahead`` seconds from ``now``, in time order, and those that are too late."""
        ticks: list[Tick] = []
        missed: list[Missed] = []
        while self._due and self._due[0][0] <= now + ahead:
            intended, index, number = self._due[0]
            cell = self._cells[index]
            count = self._count_missed(now - intended)
            if count:
                missed.append(Missed(cell, intended, count))
            else:
                ticks.append(Tick(cell, number, intended))
                count = 1
            heapq.heapreplace(self._due, (self._intended(index, number + count), index, number + count))
        return Step(tuple(ticks), tuple(missed))

    def _count_missed(self, lateness: float) -> int:
        """Return how many ticks in a row are missed if the first is ``lateness`` seconds late.

        One call counts at most a minute's worth of ticks.
        """
        if lateness < self._max_lateness:
            return 0
        chunk = max(1, int(MISSED_CHUNK_SECONDS / self._cadence))
        return min(chunk, 1 + math.floor((lateness - self._max_lateness) / self._cadence))


def schedules_of(
    config: CanaryConfig, host: Host, host_count: int, names: Container[str], *, origin: float, start: float
) -> list[Schedule]:
    """Return a host's schedules of the cells that belong to these endpoints or checks."""
    schedules = []
    for group in groups(config):
        phased = zip(group.cells, phases_of(group, host, host_count), strict=True)
        if selected := [(cell, phase) for cell, phase in phased if cell.check in names]:
            schedule = Schedule(
                cells=[cell for cell, _ in selected],
                phases=[phase for _, phase in selected],
                cadence_seconds=group.cadence_seconds,
                max_lateness_seconds=config.deadline_seconds,
                origin=origin,
                start=start,
            )
            schedules.append(schedule)
    return schedules

"""Accumulate a canary host's probe results until the next flush: failures in full, successes as counts (pure)."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from canary.schedule.plan import Cell
from fivenines_core.wire.categories import Connection, OperationClass, Outcome
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import Reading, Series, Unobserved

FLUSH_THRESHOLD = 128
"""The number of readings that triggers an early flush.

Flushing blocks for about 10 µs per reading, so a thousand at the end of a second would delay due probes by 10 ms.
"""


class _SecondCounts:
    """The counts of one series in one second, with the full records of its failures and warnings."""

    __slots__ = ("counts", "good", "latency", "observations")

    def __init__(self) -> None:
        self.good = 0
        self.latency: list[int] | None = None
        self.counts: dict[Outcome, int] = {}
        """The counts of all outcomes other than success."""
        self.observations: list[Observation] = []


@dataclass(frozen=True, slots=True)
class BatchContent:
    """Readings and unobserved counts that will go into a batch."""

    readings: tuple[Reading, ...] = ()
    unobserved: tuple[Unobserved, ...] = ()


class SeriesCounter:
    """The counts of one series. Callers keep it between probes, because looking it up costs more than counting.

    ``on_new_second`` is called whenever it begins to count another second, so that the next flush includes it.
    """

    __slots__ = ("_on_new_second", "_seconds", "series")

    def __init__(self, series: Series, on_new_second: Callable[[SeriesCounter], None]) -> None:
        self.series = series
        self._on_new_second = on_new_second
        self._seconds: dict[int, _SecondCounts] = {}

    def success(self, at: float, bucket: int) -> None:
        """Count a success at UTC ``at``. ``bucket`` is :func:`bucket_of` its latency from the intended start."""
        second = self._seconds.get(int(at)) or self._open(int(at))
        second.good += 1
        if second.latency is None:
            second.latency = [0] * BUCKETS
        second.latency[bucket] += 1

    def failure(self, observation: Observation) -> None:
        """Count a bad or excluded attempt, and keep its observation."""
        at = int(observation.at)
        second = self._seconds.get(at) or self._open(at)
        second.counts[observation.outcome] = second.counts.get(observation.outcome, 0) + 1
        second.observations.append(observation)

    def attach_to_success(self, observation: Observation) -> None:
        """Keep the observation of a success that was just counted, for its warning, step times or certificate."""
        self._seconds[int(observation.at)].observations.append(observation)

    def _open(self, at: int) -> _SecondCounts:
        self._on_new_second(self)
        second = self._seconds[at] = _SecondCounts()
        return second

    def drain(self) -> Iterator[Reading]:
        """Return and reset the readings counted since the last call."""
        seconds, self._seconds = self._seconds, {}
        return (_reading(self.series, at, second) for at, second in seconds.items())


class ResultCounts:
    """One host's counts since the last flush. A series and second may appear in several flushes, which add up."""

    def __init__(self) -> None:
        self._active_counters: list[SeriesCounter] = []
        """The counters to flush. Each is listed once per second that it holds, which is once per reading."""
        self._unobserved: dict[tuple[str, Connection, OperationClass, int, str], int] = {}

    def new_counter(self, series: Series) -> SeriesCounter:
        """Return a new counter for a series, which stays valid across flushes."""
        return SeriesCounter(series, self._mark_active)

    def _mark_active(self, counter: SeriesCounter) -> None:
        self._active_counters.append(counter)

    @property
    def is_full(self) -> bool:
        """True if there are enough readings to flush now rather than at the end of the second."""
        return len(self._active_counters) >= FLUSH_THRESHOLD

    def unobserved(self, cell: Cell, at: float, reason: str, count: int = 1) -> None:
        """Count ``count`` planned probes that gave no information about the target."""
        key = (cell.check, cell.connection, cell.operation, int(at), reason)
        self._unobserved[key] = self._unobserved.get(key, 0) + count

    def flush(self) -> BatchContent:
        """Return and reset everything counted since the last flush."""
        opened, self._active_counters = self._active_counters, []
        unobserved, self._unobserved = self._unobserved, {}
        return BatchContent(
            tuple(reading for counter in opened for reading in counter.drain()), as_unobserved(unobserved)
        )


def _reading(series: Series, at: int, second: _SecondCounts) -> Reading:
    latency = tuple(second.latency) if second.latency else ()
    counts = {Outcome.SUCCESS: second.good, **second.counts} if second.good else second.counts
    return Reading(series=series, at=at, counts=counts, latency=latency, failures=tuple(second.observations))


def as_unobserved(counts: dict[tuple[str, Connection, OperationClass, int, str], int]) -> tuple[Unobserved, ...]:
    """Convert counts keyed by (check, connection, operation, second, reason) to :class:`Unobserved` rows."""
    return tuple(
        Unobserved(check=check, connection=connection, operation=operation, at=at, count=count, reason=reason)
        for (check, connection, operation, at, reason), count in counts.items()
    )


def readings_as_unobserved(readings: Iterable[Reading], reason: str) -> tuple[Unobserved, ...]:
    """Convert readings that will never be delivered to unobserved counts, so that no loss goes unreported."""
    counts: dict[tuple[str, Connection, OperationClass, int, str], int] = {}
    for reading in readings:
        series = reading.series
        # Readings are by the second. Summing them by the minute keeps the report of a loss far smaller than the loss.
        minute_start = reading.at // 60 * 60
        key = (series.check or "", series.connection or Connection.FRESH, series.operation, minute_start, reason)
        counts[key] = counts.get(key, 0) + sum(reading.counts.values())
    return as_unobserved(counts)

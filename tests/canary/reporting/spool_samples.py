"""Sample results for a spool."""

from functools import cache

from canary.reporting.counts import BatchContent, ResultCounts
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source, bucket_of
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import Series


class CountsBySeries(ResultCounts):
    """Counts for a caller that keeps no counters of its own."""

    def __init__(self) -> None:
        super().__init__()
        self._counter_for = cache(self.new_counter)

    def success(self, series: Series, at: float, total_ms: float) -> None:
        """Count a success."""
        self._counter_for(series).success(at, bucket_of(total_ms))

    def failure(self, series: Series, observation: Observation) -> None:
        """Count a bad or excluded attempt."""
        self._counter_for(series).failure(observation)


def series(partition: str = "p1") -> Series:
    return Series(
        source=Source.CANARY,
        host="h",
        zone="z",
        operation=OperationClass.WRITE,
        resource="canary",
        check="standard",
        connection=Connection.FRESH,
        partition=partition,
    )


def observation(at: float, outcome: Outcome = Outcome.TIMEOUT) -> Observation:
    return Observation(
        at=at,
        check="standard",
        connection=Connection.FRESH,
        operation=OperationClass.WRITE,
        resource="canary",
        outcome=outcome,
        reason="deadline",
        detail="x" * 200,
        request_id="R" * 52,
    )


def second(at: int, failures: int = 0) -> BatchContent:
    tally = CountsBySeries()
    tally.success(series(), at, 3.0)
    for _ in range(failures):
        tally.failure(series(), observation(at))
    return tally.flush()

"""Sample results for a spool."""

from canary.reporting.counts import BatchContent, ResultCounts
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import Series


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
    tally = ResultCounts()
    tally.success(series(), at, 3.0)
    for _ in range(failures):
        tally.failure(series(), observation(at))
    return tally.flush()

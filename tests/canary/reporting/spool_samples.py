"""Sample results for a spool."""

from canary.reporting.counts import BatchContent, ResultCounts
from fivenines_core.wire.observation import Connection, Observation, OperationClass, Outcome, Vantage
from fivenines_core.wire.series import Series


def series(partition: str = "p1") -> Series:
    return Series(
        vantage=Vantage.CANARY,
        host="h",
        zone="z",
        operation=OperationClass.WRITE,
        table="canary",
        endpoint="standard",
        connection=Connection.FRESH,
        partition=partition,
    )


def observation(at: float, outcome: Outcome = Outcome.TIMEOUT) -> Observation:
    return Observation(
        at=at,
        endpoint="standard",
        connection=Connection.FRESH,
        operation=OperationClass.WRITE,
        table="canary",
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

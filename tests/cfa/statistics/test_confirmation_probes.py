"""Confirmation probes are evidence for a page, but count in no availability, window or budget."""

from typing import Any

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome, Phase, Source
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import FeedEntry, Reading, Series

START = 1_764_000_000.0


def reading(host: str, at: float, *, good: int = 0, bad: int = 0, level: Level = Level.ATTEMPT) -> Reading:
    series = Series(
        source=Source.CANARY, host=host, zone=host[:3], operation=OperationClass.WRITE, resource="canary",
        check="standard", connection=Connection.POOLED, address="az1-router-1", address_zone="az1", level=level,
    )  # fmt: skip
    failure = Observation(
        at=at, check="standard", connection=Connection.POOLED, operation=OperationClass.WRITE, resource="canary",
        outcome=Outcome.SERVER_FAULT, reason="http_500", phase=Phase.HTTP, address="az1-router-1", address_zone="az1", status=500,
    )  # fmt: skip
    counts = {outcome: n for outcome, n in ((Outcome.SUCCESS, good), (Outcome.SERVER_FAULT, bad)) if n}
    return Reading(series=series, at=int(at), counts=counts, failures=(failure,) * bad)


def feed(*what: tuple[float, Reading]) -> list[FeedEntry]:
    return [
        FeedEntry(
            cursor=i, received_at=START + at, host=one.series.host, zone=one.series.zone, source=Source.CANARY, readings=(one,)
        )
        for i, (at, one) in enumerate(what, start=1)
    ]  # fmt: skip


def evaluator_after(entries: list[FeedEntry]) -> Evaluator:
    evaluator = Evaluator(CfaConfig())
    for entry in entries:
        evaluator.step(entry)
    return evaluator


def counted(evaluator: Evaluator) -> Any:
    evaluator.statistics.windows.advance(evaluator.at)
    return evaluator.statistics.windows.sums.sum(axis=(0, 1, 2)).tolist()


HEALTHY = [(i, reading("az2-canary-1", START + i, good=5)) for i in range(10)]
FAILED = [*HEALTHY, (10.1, reading("az1-canary-1", START + 10, bad=1))]
BURST = [
    *FAILED,
    (10.2, reading("az2-canary-1", START + 10.1, bad=1, level=Level.CONFIRM)),
    (10.2, reading("az3-canary-1", START + 10.1, good=1, level=Level.CONFIRM)),
]


def test_windows_and_matrix_are_the_same_with_and_without_a_burst() -> None:
    """Extra samples taken because of a failure would make every availability look worse than it was."""
    without, with_burst = evaluator_after(feed(*FAILED)), evaluator_after(feed(*BURST))
    assert counted(without) == counted(with_burst)
    rows = [{**row, "at": 0} for row in with_burst.statistics.matrix.view(START + 11, 1e-4)]
    assert rows == [{**row, "at": 0} for row in without.statistics.matrix.view(START + 11, 1e-4)]


def test_a_confirming_failure_is_evidence() -> None:
    """Another host's failure weighs more than none; a confirming success weighs for the place."""
    alone = evaluator_after(feed(*FAILED)).statistics.evidence.log_evidence().max()
    confirmed = evaluator_after(feed(*FAILED, BURST[-2])).statistics.evidence.log_evidence().max()
    contradicted = evaluator_after(feed(*FAILED, BURST[-1])).statistics.evidence.log_evidence().max()
    assert contradicted <= alone < confirmed


def test_distrusting_a_host_does_not_subtract_its_confirmation_probes() -> None:
    """They were never counted."""
    evaluator = evaluator_after(feed(*BURST))
    before = counted(evaluator)
    rows = evaluator.statistics.attempts.rows()
    evaluator.statistics.retract(rows[rows["confirm"]])
    assert counted(evaluator) == before


def test_a_snapshot_remembers_which_attempts_were_confirmations() -> None:
    evaluator = evaluator_after(feed(*BURST))
    again = Evaluator.restore(CfaConfig(), evaluator.snapshot())
    assert (
        again.statistics.attempts.rows()["confirm"].tolist() == evaluator.statistics.attempts.rows()["confirm"].tolist()
    )
    assert any(again.statistics.attempts.rows()["confirm"])

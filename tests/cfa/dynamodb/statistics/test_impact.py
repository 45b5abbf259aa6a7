"""The two impact conditions for a page, and the definition of "sustained"."""

import numpy as np
import pytest

from cfa.dynamodb.statistics.impact import (
    FailureRun,
    SeverityInputs,
    budget_burned,
    decide_severity,
    latest_failure_run,
)

T = 1_764_000_000.0


def run(span: float, *, failures: int = 40, attempts: int = 40, ended: bool = False) -> FailureRun:
    """A run of failures."""
    return FailureRun(first_at=T, last_at=T + span, failures=failures, attempts=attempts, ended=ended)


def weigh(
    kind: str, of: FailureRun | None, *, evidence: float = 50.0, burned: float = 0.0, **more: int
) -> tuple[str | None, str]:
    """The decision on an explanation."""
    span = of.span if of else 0.0
    weight = SeverityInputs(
        kind=kind, log_evidence=evidence, log_threshold=24.0, run=of, span=span, burned=burned, **more
    )
    decision = decide_severity(weight)
    return decision.severity, decision.reason


@pytest.mark.parametrize(
    ("kind", "span", "severity"),
    [
        ("zone", 1.9, "ticket"),
        ("zone", 2.0, "page"),
        ("router", 2.0, "page"),
        ("endpoint", 2.0, "page"),
        ("zone_endpoint", 2.0, "page"),
        ("region", 2.0, "page"),
        ("node", 5.0, "ticket"),
        ("partition", 9.9, "ticket"),
        ("partition", 10.0, "page"),
        ("table", 10.0, "page"),
        ("observer", 60.0, "ticket"),
        ("observer_zone", 60.0, "ticket"),
    ],
)
def test_a_sustained_failure_pages(kind: str, span: float, severity: str) -> None:
    """Half failing pages within seconds. The storage layer must outlast a failover, and observers never page."""
    assert weigh(kind, run(span))[0] == severity


def test_a_significant_but_small_failure_is_a_ticket() -> None:
    assert weigh("region", run(30, failures=10, attempts=100)) == ("ticket", "evidence_without_materiality")


def test_a_large_but_insignificant_failure_is_only_watched() -> None:
    assert weigh("zone", run(3), evidence=10.0) == ("watch", "not_enough_evidence")


def test_spending_two_percent_of_the_budget_pages() -> None:
    """Two percent of the month's budget gone pages, however small the share."""
    partial = run(30, failures=10, attempts=100)
    assert weigh("endpoint", partial, burned=0.02) == ("page", "evidence_and_budget_burned")
    assert weigh("endpoint", partial, burned=0.019)[0] == "ticket"


def test_a_run_that_ended_does_not_page() -> None:
    assert weigh("zone", run(5, ended=True))[0] == "ticket"


def test_wrong_answers_page_by_count() -> None:
    """One wrong response is only a doubt. Two page, from one host or from two."""
    assert weigh("partition", None, evidence=0.0, wrong=1, wrong_hosts=1)[0] is None
    assert weigh("partition", None, evidence=0.0, wrong=2, wrong_hosts=1) == ("page", "wrong_answers")
    assert weigh("observer", None, evidence=0.0, wrong=9, wrong_hosts=1)[0] == "ticket"


def test_few_attempts_are_assessed_by_their_lower_bound() -> None:
    """Two of three is not half; nine of nine is."""
    assert not run(3, failures=2, attempts=3).fails_at_least(0.5)
    assert run(3, failures=9, attempts=9).fails_at_least(0.5)
    assert not run(3, failures=0, attempts=0).fails_at_least(0.5)


def rows(seconds: list[tuple[int, int]]) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """(good, bad) of each second."""
    at = np.array([T + i for i in range(len(seconds))])
    return at, np.array([g for g, _ in seconds], np.int32), np.array([b for _, b in seconds], np.int32)


def test_successes_between_failures_break_the_run() -> None:
    """Ten successes in seconds without a failure end a run; the next failure begins another."""
    found = latest_failure_run(*rows([(0, 9), (0, 9), (6, 0), (6, 0), (0, 9), (0, 9), (0, 9)]), T + 8)
    assert found is not None
    assert (found.first_at, found.last_at, found.ended) == (T + 4, T + 6, False)


def test_few_successes_between_failures_do_not_break_the_run() -> None:
    """They can happen by chance while half still fails."""
    found = latest_failure_run(*rows([(0, 9), (4, 0), (4, 0), (0, 9)]), T + 5)
    assert found is not None
    assert found.first_at == T


def test_successes_before_the_failure_do_not_count() -> None:
    """Half of the first second precedes the failure, and must not lower the ratio."""
    found = latest_failure_run(*rows([(20, 2), (0, 9), (0, 9), (0, 9)]), T + 6)
    assert found is not None
    assert (found.failures, found.attempts) == (27, 27)


def test_a_recovery_ends_the_run() -> None:
    """It takes enough successes after the last failure, old enough that no result is outstanding."""
    seconds = [(0, 9), (0, 9), *[(9, 0)] * 8]
    found = latest_failure_run(*rows(seconds), T + 10)
    assert found is not None
    assert found.ended


def test_without_failures_there_is_no_run() -> None:
    assert latest_failure_run(*rows([(9, 0)] * 3), T + 3) is None


def test_the_burned_budget_follows_from_the_failures_and_the_rate() -> None:
    """96 failures at 72 attempts a second and 99.99 % cost half a percent of the 30-day budget."""
    assert budget_burned(96, 96, 1e-4, 72.0) == pytest.approx(0.005, rel=0.05)


def test_a_second_full_of_failures_is_not_waited_for() -> None:
    """It has as many failures as a complete second had attempts, so late successes hardly matter."""
    found = latest_failure_run(*rows([(0, 3), (0, 3), (0, 3)]), T + 2.7)
    assert found is not None
    assert (found.failures, found.attempts) == (9, 9)
    found = latest_failure_run(*rows([(0, 3), (0, 3), (0, 2)]), T + 2.7)
    assert found is not None
    assert (found.failures, found.attempts) == (6, 6)

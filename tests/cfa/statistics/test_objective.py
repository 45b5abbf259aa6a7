"""Ratios, verdicts and intervals, including unknown values."""

from math import isnan

import pytest

from cfa.statistics.objective import (
    Objective,
    Verdict,
    availability,
    binomial_tail,
    budget_remaining,
    burn_rate,
    cell_verdict,
    jeffreys_interval,
    verdict,
)


def test_no_data_gives_no_availability_burn_rate_or_budget() -> None:
    assert availability(0, 0) is burn_rate(0, 0, 1e-4) is budget_remaining(0, 0, 1e-4) is None
    assert verdict(0, 0, 1e-4) is cell_verdict(0, 0, 1e-4) is Verdict.UNOBSERVED
    assert all(isnan(x) for x in jeffreys_interval(0, 0))


@pytest.mark.parametrize(
    ("good", "bad", "expected"),
    [
        (100, 0, Verdict.NOT_ENOUGH_EVIDENCE),
        (9_000, 0, Verdict.OK),
        (9_999, 1, Verdict.OK),
        (4_999, 1, Verdict.NOT_ENOUGH_EVIDENCE),
        (9_990, 10, Verdict.BREACH),
    ],
)
def test_a_windows_verdict_needs_enough_attempts_and_a_significant_breach(
    good: int, bad: int, expected: Verdict
) -> None:
    assert verdict(good, bad, 1e-4) is expected


@pytest.mark.parametrize(("objective", "one_in"), [(0.9, 10), (0.995, 200), (0.9999, 10_000), (0.999999, 1_000_000)])
def test_exactly_at_the_objective_is_met(objective: float, one_in: int) -> None:
    """The budget is then exactly spent, and one more failure overspends it."""
    allowed = Objective(objective, {}).allowed()
    for bad in (1, 7, 3_000_000):
        good = bad * (one_in - 1)
        assert (budget_remaining(good, bad, allowed), burn_rate(good, bad, allowed)) == (0.0, 1.0)
        assert verdict(good, bad, allowed) is Verdict.OK
        left = budget_remaining(good - 1, bad + 1, allowed)
        assert left is not None
        assert left < 0
        assert verdict(good - 1, bad + 1, allowed) is not Verdict.OK


@pytest.mark.parametrize(
    ("good", "bad", "expected"),
    [
        (3, 0, Verdict.NOT_ENOUGH_EVIDENCE),
        (30, 0, Verdict.OK),
        (29, 1, Verdict.NOT_ENOUGH_EVIDENCE),
        (28, 2, Verdict.BREACH),
    ],
)
def test_a_cell_is_in_doubt_after_one_failure_and_in_breach_after_two(good: int, bad: int, expected: Verdict) -> None:
    assert cell_verdict(good, bad, 1e-4) is expected


@pytest.mark.parametrize(
    ("failures", "attempts", "low", "high"),
    [(0, 300, 0, 8.3e-3), (3, 300, 2.82e-3, 2.64e-2), (26, 2_592_000, 6.7e-6, 1.45e-5)],
)
def test_the_jeffreys_interval_matches_known_values(failures: int, attempts: int, low: float, high: float) -> None:
    assert jeffreys_interval(failures, attempts) == pytest.approx((low, high), rel=0.02)


@pytest.mark.slow
def test_tail_is_an_upper_bound() -> None:
    """The binomial tail is never understated, and close."""
    from scipy.stats import binom

    for f, n, p in [(1, 60, 1e-4), (2, 60, 1e-4), (10, 10_000, 1e-4), (3, 300, 1e-5)]:
        exact = float(binom.sf(f - 1, n, p))
        assert exact <= binomial_tail(f, n, p) * (1 + 1e-9) <= exact * 1.2


def test_a_table_may_have_its_own_objective() -> None:
    """A table's objective replaces the default for that table only."""
    objective = Objective(0.9999, {"orders": 0.99999})
    assert objective.allowed("orders") == pytest.approx(1e-5)
    assert objective.allowed("canary") == objective.allowed() == pytest.approx(1e-4)


def test_burn_rate_and_remaining_budget_follow_from_the_counts() -> None:
    """Two failures of 10,000 at 99.99 % burn the budget twice as fast as allowed, and overspend it by one."""
    assert burn_rate(9_998, 2, 1e-4) == pytest.approx(2)
    assert budget_remaining(9_998, 2, 1e-4) == pytest.approx(-1)

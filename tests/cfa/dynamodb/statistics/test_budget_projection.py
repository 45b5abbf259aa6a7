"""A partial failure pages when it will have burned 2 % of the month's budget before anyone can act."""

import numpy as np
import pytest

from cfa.config.policy import PAGE_BUDGET_FRACTION
from cfa.dynamodb.statistics.impact import (
    IGNORED_BURST_SECONDS,
    FailureTrend,
    max_failures_in_burst,
    projected_budget_burn,
)


def steady(share: float, seconds: float, *, per_second: float = 3.0, tail: int = 0, part: float = 1.0) -> FailureTrend:
    """A failure of a constant share."""
    attempts = per_second * seconds
    return FailureTrend(
        failures=round(share * attempts),
        attempts=round(attempts),
        tail=tail,
        worst=round(share * per_second * IGNORED_BURST_SECONDS),
        seconds=seconds,
        part=part,
    )


@pytest.mark.parametrize(
    ("share", "allowed", "pages_at"),
    [(0.1, 1e-4, 20), (0.01, 1e-4, 230), (0.001, 1e-4, 5_000), (0.01, 1e-5, 30), (1.44e-3, 1e-4, 3_400)],
)
def test_a_steady_failure_pages_at_the_expected_time(share: float, allowed: float, pages_at: float) -> None:
    """1 % at four nines pages after four minutes, 14.4 times the allowed after almost the hour of the SRE workbook."""
    before, after = (projected_budget_burn(steady(share, pages_at * x, per_second=1e3), allowed) for x in (0.5, 1.1))
    assert after >= PAGE_BUDGET_FRACTION
    assert before < PAGE_BUDGET_FRACTION or pages_at <= 30


def test_a_failover_is_no_trend() -> None:
    """A burst of five seconds, with a stray failure a minute before it, projects no burn."""
    at = np.array([0.0, *np.arange(50, 55, 0.1)])
    worst = max_failures_in_burst(at, np.ones(len(at), np.int32))
    assert worst == 50
    assert projected_budget_burn(FailureTrend(failures=50, attempts=500, tail=3, worst=50, seconds=9.0), 1e-4) == 0
    assert (
        projected_budget_burn(FailureTrend(failures=51, attempts=5_000, tail=3, worst=50, seconds=55.0), 1e-4) < 0.001
    )


def test_the_last_failure_of_a_long_fail_over_is_no_trend() -> None:
    """Eighteen requests a second, most of them failing for ten seconds, and one more half a second later."""
    course = FailureTrend(failures=151, attempts=190, tail=0, worst=150, seconds=10.5)
    assert projected_budget_burn(course, 1e-4) < PAGE_BUDGET_FRACTION


def test_a_failure_that_has_probably_ended_does_not_page() -> None:
    """A failure ratio of a tenth would hardly ever give so many successes in a row."""
    assert projected_budget_burn(steady(0.1, 60, tail=20), 1e-4) > PAGE_BUDGET_FRACTION
    assert projected_budget_burn(steady(0.1, 60, tail=40), 1e-4) == 0


def test_a_component_is_assessed_by_what_the_region_loses() -> None:
    """The same share of a sixth of the region costs a sixth of its budget."""
    whole, sixth = (projected_budget_burn(steady(0.1, 60, part=part), 1e-4) for part in (1.0, 1 / 6))
    assert sixth == pytest.approx(whole / 6)


def test_without_failures_nothing_is_projected() -> None:
    assert max_failures_in_burst(np.arange(3.0), np.zeros(3, np.int32)) == 0

"""The benchmarks of many tenants have the dead and the quiet tenants that they describe."""

import numpy as np
import pytest

from benchmarks import tenant_traffic
from benchmarks.tenant_traffic import DAY, HOUR, WEEK, Situation, dead_weeks, draw_requests, situation_at
from cfa.reports.model.period import Period
from fivenines_core.wire.interval import INTERVAL_SECONDS

MONTH = Period.parse("2026-10")
STARTS = range(MONTH.start - WEEK, MONTH.end + 2 * DAY, INTERVAL_SECONDS)


@pytest.fixture(autouse=True)
def _with_dead_tenants(monkeypatch):
    monkeypatch.setattr(tenant_traffic, "HAS_DEAD_TENANTS", True)


@pytest.mark.parametrize("reported", [MONTH, Period.last_week(MONTH.end)])
def test_a_tenant_is_dead_across_each_end_of_the_reported_period(reported: Period) -> None:
    weeks = dead_weeks(reported, STARTS).values()
    assert len(weeks) == 10
    assert all(STARTS.start <= week.start and week.stop <= STARTS.stop for week in weeks)
    for edge in (reported.start, reported.end):
        assert any(edge - DAY in week and edge + DAY in week for week in weeks)


@pytest.mark.slow
def test_dead_tenants_have_no_success_and_half_of_them_fail_only_every_few_hours() -> None:
    weeks = dead_weeks(MONTH, STARTS)
    dice = np.random.default_rng(0)
    hours_between_failures = []
    for tenant, week in weeks.items():
        first_day = week[:DAY:INTERVAL_SECONDS]
        requests = np.array([draw_requests(situation_at(at, weeks), 25, 300, 0.001, dice) for at in first_day])
        good, failed = requests[:, :, tenant].T
        assert not good.any()
        hours_between_failures.append(np.diff(np.flatnonzero(failed)).max() * INTERVAL_SECONDS // HOUR)
    assert sorted(hours_between_failures) == [0] * 5 + [3] * 5


def test_a_fifth_of_the_tenants_are_idle_at_night() -> None:
    night = Situation(place_in_cycle=0, is_night=True, dead_tenants=())
    good, failed = draw_requests(night, 100, 300, 0.001, np.random.default_rng(0))
    assert np.count_nonzero(good + failed == 0) == 20

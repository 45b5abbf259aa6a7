"""Runs of hours and days count, cost the same in any period, and are cheap to look for."""

from collections import Counter

import pytest

from cfa.uptime.excuses import Excuse
from fivenines_core.wire.part import Part
from tests.cfa.uptime.quiet_weeks import (
    DAY,
    HOUR,
    MONDAY,
    PAUSES,
    WEEK,
    QuietLog,
    random_requests,
    slots_in_lasting_runs,
)

END = MONDAY + 5 * WEEK
SEEDS = range(3)


def with_neighbour(failures, successes=(), until=END):
    """Return the requests of elm, and those of a tenant that always works."""
    requests = [(at, "oak", True) for at in range(MONDAY, until, 2 * HOUR)]
    requests += [(MONDAY + at, "elm", False) for at in failures]
    return requests + [(MONDAY + at, "elm", True) for at in successes]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("failures", "successes", "seconds"),
    [
        pytest.param(range(0, 5 * DAY, DAY), [], 4 * DAY + 10, id="five days"),
        pytest.param(range(0, 5 * WEEK, WEEK), [], 4 * WEEK + 10, id="a week apart"),
        pytest.param([0, DAY, 2 * DAY, 3 * DAY, 3 * DAY + WEEK + 10], [], 50, id="over a week apart"),
        pytest.param(range(0, 8 * DAY, 2 * DAY), [], 40, id="four days"),
        pytest.param(range(0, 8 * DAY, DAY), [3 * DAY + 7 * HOUR], 80, id="a success between"),
        pytest.param([0, 600, DAY, DAY + 600, 2 * DAY + 700], [], 50, id="three hours and three days"),
    ],
)
async def test_failures_on_five_days_bridge_a_week(failures, successes, seconds):
    assert (await QuietLog(with_neighbour(failures, successes)).downtime(MONDAY, END))["api/elm"] == seconds


@pytest.mark.slow
async def test_a_day_without_a_request_is_down_if_a_run_bridges_it():
    log = QuietLog(with_neighbour(range(0, 5 * WEEK, 6 * DAY)))
    day = (MONDAY + 2 * DAY, MONDAY + 3 * DAY)
    assert (await log.downtime(*day))["api/elm"] == DAY
    assert Part("api", "elm") in (await log.lines(*day)).parts()


@pytest.mark.slow
async def test_planned_work_weeks_before_a_period_ends_a_run():
    log = QuietLog(with_neighbour(range(0, 5 * WEEK, WEEK)))
    last_week = (MONDAY + 3 * WEEK, MONDAY + 4 * WEEK)
    assert (await log.downtime(*last_week))["api/elm"] == WEEK
    assert (await log.downtime(*last_week, windows=[Excuse(MONDAY + DAY, MONDAY + DAY + 60, {})]))["api/elm"] == 10


@pytest.mark.parametrize(
    ("later_failures", "later_successes", "now", "seconds"),
    [
        pytest.param([], [], WEEK + HOUR, 2 * DAY - 20, id="nothing since"),
        pytest.param([8 * DAY], [], WEEK + 7 * DAY, 2 * DAY - 20, id="a further failure keeps it open"),
        pytest.param([], [6 * DAY + 2 * HOUR], WEEK + HOUR, 0, id="a success on the same day"),
        pytest.param([], [9 * DAY], WEEK + 3 * DAY, 0, id="a success after the period"),
        pytest.param([], [], 13 * DAY + HOUR, 0, id="a week of silence"),
        pytest.param([8 * DAY, 9 * DAY, 10 * DAY], [], WEEK + 4 * DAY, 0, id="it is lasting, and counts already"),
    ],
)
async def test_an_open_run_may_still_add_the_rest_of_its_period(later_failures, later_successes, now, seconds):
    requests = with_neighbour([5 * DAY, 6 * DAY, *later_failures], [HOUR, *later_successes], until=MONDAY + now)
    lines = await QuietLog(requests, now=MONDAY + now).lines(MONDAY, MONDAY + WEEK)
    assert lines.timeline(Part("api", "elm")).open_run_seconds([(MONDAY, MONDAY + WEEK)], MONDAY + now) == seconds


@pytest.mark.slow
async def test_scattered_errors_need_no_single_intervals_and_nothing_beyond_the_margins():
    requests = [(at, "elm", at % 43_200 != 18_000) for at in range(MONDAY, END, 100)]
    requests += [(at, "oak", at % (2 * DAY) != 0) for at in range(MONDAY, END, 3 * HOUR)]
    log = QuietLog(requests)
    await log.lines(MONDAY + WEEK, MONDAY + 4 * WEEK)
    assert not [query for query in log.ledger.asked if query[:2] == ("tables", "all")]
    assert min(start for _, _, start, _ in log.ledger.asked) == MONDAY + WEEK - 5 * HOUR
    assert max(end for _, _, _, end in log.ledger.asked) == MONDAY + 4 * WEEK + 5 * HOUR


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
async def test_a_tenant_is_wholly_down_in_its_lasting_runs_and_never_long_after_another_failure(seed):
    requests = random_requests(seed, days=35)
    lines = await QuietLog(requests).lines(MONDAY, END)
    for tenant in PAUSES:
        in_runs = slots_in_lasting_runs(requests, tenant)
        failed = {at // 10 * 10 for at, name, works in requests if name == tenant and not works}
        stretches = lines.timeline(Part("api", tenant)).stretches(MONDAY, END)
        wholly_down = {each.start for each in stretches if each.share > 0.999}
        near_failures = {at + seconds for at in failed for seconds in range(-300, 300, 10)}
        assert in_runs <= wholly_down
        assert {each.start // 10 * 10 for each in stretches} <= in_runs | near_failures


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
async def test_days_add_up_to_their_week_and_weeks_to_the_whole(seed):
    log = QuietLog(random_requests(seed, days=35))

    async def sum_of(start, end, step):
        total = Counter()
        for since in range(start, end, step):
            total.update(await log.downtime(since, since + step))
        return pytest.approx(dict(total), abs=0.01)

    assert await log.downtime(MONDAY, END) == await sum_of(MONDAY, END, WEEK)
    week = (MONDAY + (1 + seed % 3) * WEEK, MONDAY + (2 + seed % 3) * WEEK)
    assert await log.downtime(*week) == await sum_of(*week, DAY)

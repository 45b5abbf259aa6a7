"""Each run of a job counts once, on time or not."""

import msgspec
import pytest

from cfa.reports.model.period import Period
from cfa.statistics.run_tally import RunTally
from tests.cfa.detectors.jobs.story import DAILY, DAY, FIRST, HOUR, NIGHTLY, SECOND, JobStory, after_first_run


def counts(story):
    return story.job().runs_on_time, story.job().runs


@pytest.mark.slow
@pytest.mark.parametrize("heartbeat", [NIGHTLY, DAILY], ids=["cron", "every"])
@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        pytest.param([5, "success", DAY, "success", 20, "success"], (2, 2), id="repeated"),
        pytest.param([DAY, "fail", 5, "fail"], (1, 2), id="failed"),
        pytest.param([DAY, "fail", 60, "success"], (2, 3), id="failed and run again"),
        pytest.param([3 * DAY, "success"], (2, 4), id="missed twice"),
        pytest.param([26 * HOUR, "success", 5, "success", 22 * HOUR, "success"], (2, 3), id="late"),
        pytest.param([26 * HOUR, "start", 2 * HOUR, "success"], (1, 2), id="late and slow"),
        pytest.param([DAY - 2, "start", 2 * HOUR, "success"], (1, 2), id="slow"),
        pytest.param([DAY + 9, "start", DAY, "start", DAY, "start", 9, "success"], (2, 4), id="unfinished twice"),
        pytest.param([DAY + 9, "start", 26 * HOUR], (1, 3), id="unfinished and missed"),
        pytest.param([DAY, "fail", DAY + 3000, "start", 1800, "success"], (1, 3), id="late while failing"),
    ],
)
def test_each_run_counts_once(heartbeat, steps, expected) -> None:
    story = after_first_run(heartbeat)
    for step in steps:
        story.ping(step) if isinstance(step, str) else story.wait(step, step=1800)
    assert counts(story) == expected


def test_runs_with_ids_are_counted_separately() -> None:
    story = JobStory({"backup": {"heartbeat": DAILY}})
    assert counts(story) == (None, None)
    for run_id in (FIRST, SECOND, FIRST):
        story.ping(run_id=run_id)
    assert counts(story) == (2, 2)


def test_an_excused_run_is_not_counted_and_a_restart_loses_none() -> None:
    story = after_first_run()
    story.switch_off(26 * HOUR)
    story.wait(22 * HOUR, step=HOUR)
    story.ping()
    record = story.evaluator.uptime_record(0.0)
    assert record.runs_between("backup", story.now - 7 * DAY, story.now) == (2, 2)
    assert record.runs_between("backup", 0.0, story.now - 7 * DAY) is None


def test_a_job_that_runs_every_minute_has_every_run_counted() -> None:
    story = JobStory({"backup": {"heartbeat": NIGHTLY | {"cron": "* * * * *", "grace": "1m"}}})
    for seconds in (62, 85, 35, 58, 61):
        story.wait(seconds)
        story.ping()
    assert counts(story) == (5, 5)


def test_days_are_local_and_the_state_stays_small() -> None:
    month = Period.parse("2026-10", "Europe/Berlin")
    steady, uneven = RunTally(zone=month.zone), RunTally()
    for at in range(month.start - 3 * DAY, month.end + 3 * DAY, HOUR):
        steady.end("", at, at, has_succeeded=True)
    assert (steady.between(month.start, month.end), len(steady.days)) == ((745, 745), 4)
    for day in range(1000):
        uneven.end("", day * DAY, day * DAY, has_succeeded=day % 2 == 0)
    assert uneven.between(600 * DAY, 1000 * DAY) == (200, 400)
    assert len(msgspec.json.encode(uneven)) < 10_000

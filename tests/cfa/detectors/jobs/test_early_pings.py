"""Which cron time a ping counts for."""

import pytest

from tests.cfa.detectors.jobs.story import DAY, HOUR, NIGHTLY, JobStory, after_first_run


def cron_story(cron, grace, pings, until):
    """Send successes, or (second, kind), at these seconds after 16:00, and return the story."""
    story = JobStory({"backup": {"heartbeat": NIGHTLY | {"cron": cron, "grace": grace}, "remind": "off"}})
    for second, kind in (ping if isinstance(ping, tuple) else (ping, "success") for ping in pings):
        story.wait(second - story.second, step=60)
        story.ping(kind)
    story.wait(until - story.second, step=60)
    return story


@pytest.mark.parametrize(
    ("cron", "grace", "pings", "page"),
    [
        pytest.param("* * * * *", "10s", [40, 100, 160], 250, id="always 20 s early"),
        pytest.param("0 * * * *", "1m", [3300, 7200, 10780], 14460, id="5 minutes early, on time, 20 s early"),
        pytest.param("0 * * * *", "1h", [3600, 7180, 10801], 18000, id="a grace as long as the period"),
        pytest.param("0 * * * *", "1m", [3580, 3590], 7260, id="an early ping that is repeated"),
        pytest.param("0 * * * *", "1m", [(3400, "start"), 3430], 7260, id="an early start and end"),
        pytest.param("0 * * * *", "1m", [3600, 6840], 7260, id="6 minutes is too early"),
        pytest.param("*/5 * * * *", "290s", [300, 880], 1190, id="late, within the grace"),
        pytest.param("*/5 * * * *", "4m", [180, 480, 481], 840, id="a slow job, new or pinging twice"),
        pytest.param("*/5 * * * *", "4m", [300, (420, "start"), 590], 840, id="a second run that began long before"),
    ],
)
def test_the_first_run_that_is_missed_pages(cron, grace, pings, page):
    story = cron_story(cron, grace, pings, until=page - 1)
    assert story.sent == []
    story.wait(1)
    assert story.kinds() == ["trigger"]


def test_a_ping_after_a_missed_time_is_the_late_one_and_the_next_time_is_still_due():
    story = cron_story("*/5 * * * *", "1m", [300, 880], until=880)
    assert (story.kinds(), story.job().next_due_at) == (["trigger", "resolve"], story.now + 20)


@pytest.mark.slow
def test_a_job_that_is_always_early_pages_once_for_a_missed_night():
    story = cron_story("0 2 * * *", "1h", [10 * HOUR - 20 + night * DAY for night in (0, 2, 3)], until=4 * DAY)
    assert story.kinds() == ["trigger", "resolve"]


def test_an_early_ping_may_be_lost_in_a_downtime():
    story = after_first_run()
    story.wait(DAY - 120)
    story.ping()
    story.wait(DAY - 30)
    story.switch_off(60)
    story.wait(5 * HOUR)
    assert (story.sent, story.job().state) == ([], "waiting")

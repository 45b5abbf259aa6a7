"""When a job pages, over days and weeks of virtual time."""

from datetime import datetime

import pytest

from cfa.incidents.notification import REMINDER
from cfa.messages.compose import compose
from cfa.messages.message import MessageContext
from fivenines_core.model.job_schedule import JobSchedule
from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.jobs.story import DAILY, DAY, HOUR, NIGHTLY, TOKEN, JobStory, after_first_run

BOTH = pytest.mark.parametrize("heartbeat", [DAILY, NIGHTLY], ids=["every", "cron"])


def last_text(story):
    return compose(story.sent[-1], MessageContext("", story.config.cfa.inventory)).text


@pytest.mark.slow
@BOTH
def test_three_weeks_of_runs_page_nobody_and_one_missed_run_does(heartbeat):
    story = after_first_run(heartbeat)
    for night in range(21):
        late = 600 * (night % 5)
        story.wait(DAY + late - (story.second - 10 * HOUR) % DAY)
        story.ping()
    assert (story.sent, story.job().state) == ([], "healthy")
    story.wait(DAY + 300)
    assert story.job().state == "late"
    story.wait(5 * DAY)
    assert story.pages() == [10 + 22 * 24 + 1]
    story.ping("start")
    story.ping("log")
    assert story.kinds() == ["trigger"]
    story.ping()
    assert (story.kinds(), story.job().state) == (["trigger", "resolve"], "healthy")


@pytest.mark.slow
@pytest.mark.parametrize(("heartbeat", "hour"), [(DAILY, 25), (NIGHTLY, 11)])
def test_a_job_that_never_pings_is_not_healthy_and_pages_after_its_first_run_was_due(heartbeat, hour):
    story = JobStory({"backup": {"heartbeat": heartbeat}})
    story.wait(HOUR)
    story.switch_off(60)
    assert (story.job().state, story.states()) == ("new", {"backup": "no_data"})
    story.wait(2 * DAY, step=60)
    assert story.pages() == [hour]
    assert "has never pinged" in story.sent[0].title


@pytest.mark.slow
def test_a_failure_pages_at_once_and_further_ones_update_the_reminder():
    story = after_first_run(remind="1h")
    story.ping("log", output="disk full")
    story.ping("fail")
    assert (story.pages(), "disk full" in last_text(story)) == ([10], True)
    story.wait(600)
    story.ping("fail", exit_status=3, output="no route")
    assert story.kinds() == ["trigger"]
    story.wait(HOUR)
    assert story.sent[-1].reason == REMINDER
    assert "exit status 3" in last_text(story)
    assert "no route" in last_text(story)
    story.act("acknowledge", story.incident_id)
    story.switch_off(60)
    story.wait(3 * DAY)
    assert story.kinds() == ["trigger", "update", "update"]


def test_failures_within_a_second_that_are_each_resolved_by_hand_are_separate_incidents():
    story = after_first_run()
    for _ in range(3):
        story.ping("fail")
        story.act("resolve", story.incident_id)
    assert (story.kinds(), len(story.stored)) == (["trigger", "resolve"] * 3, 3)


def test_a_start_without_an_end_fails_after_the_grace():
    story = after_first_run()
    story.wait(5 * HOUR)
    story.ping("start")
    story.wait(600)
    assert story.job().state == "running"
    story.ping()
    assert story.job().last_run_seconds == 600
    story.wait(3000)
    story.ping("start")
    story.wait(2 * HOUR)
    assert (story.pages(), "did not finish" in last_text(story)) == ([17], True)


def test_starts_and_logs_do_not_stand_in_for_a_success():
    story = after_first_run()
    for _ in range(60):
        story.ping("start")
        story.ping("log")
        story.wait(HOUR // 2)
    assert story.pages() == [35]


@BOTH
@pytest.mark.parametrize("before_deadline", [HOUR + 1, 600, 1])
def test_a_reload_does_not_postpone_a_deadline(heartbeat, before_deadline):
    story = after_first_run(heartbeat)
    story.wait(DAY + HOUR - before_deadline)
    story.switch_off(15)
    story.wait(before_deadline + 5, step=5)
    assert story.pages() == [pytest.approx(35, abs=20 / HOUR)]


def test_a_ping_that_is_held_across_its_deadline_is_in_time():
    story = after_first_run()
    story.wait(DAY + HOUR - 2)
    story.switch_off(4)
    story.wait(1)
    story.ping()
    story.wait(HOUR)
    assert story.sent == []


def test_one_reload_after_another_postpones_a_deadline_once():
    story = after_first_run()
    story.wait(DAY + HOUR - 2)
    for _ in range(3):
        story.switch_off(4)
        story.wait(1)
    assert story.messages("log") == [("trigger", 35 * HOUR + 7)]


@pytest.mark.slow
@BOTH
@pytest.mark.parametrize("off", [16, 600, 5 * HOUR, 6 * DAY + 5 * HOUR])
def test_a_ping_that_was_lost_pages_nobody_but_a_dead_job_still_does(heartbeat, off):
    for is_alive in (True, False):
        story = after_first_run(heartbeat)
        story.wait(DAY - 1)
        story.switch_off(off)
        back = story.second
        story.wait(DAY - (story.second - 10 * HOUR) % DAY)
        assert (story.sent, story.job().state) == ([], "waiting")
        if is_alive:
            story.ping()
        story.wait(DAY - 1)
        assert len(story.pages()) == (not is_alive)
        assert all(hour * HOUR <= back + DAY + HOUR + 300 for hour in story.pages())


@BOTH
def test_downtime_at_another_time_of_day_postpones_nothing(heartbeat):
    story = after_first_run(heartbeat)
    story.wait(5 * HOUR)
    story.switch_off(10 * HOUR)
    story.wait(DAY)
    assert story.pages() == [35]


@BOTH
def test_two_lost_pings_in_a_row_page_nobody(heartbeat):
    story = after_first_run(heartbeat)
    story.wait(DAY - 5)
    for _ in range(2):
        story.switch_off(20)
        story.wait(DAY - 20)
    story.ping()
    assert story.sent == []


@pytest.mark.slow
@BOTH
def test_restarts_every_twenty_minutes_delay_the_page_by_two_runs(heartbeat):
    story = after_first_run(heartbeat)
    while story.second < 5 * DAY:
        story.wait(1180)
        story.second += 20
        story.evaluator.jobs.resume(story.now)
    assert story.pages() == [pytest.approx(10 + 3 * 24 + 2, abs=1.1)]


@pytest.mark.slow
@BOTH
def test_a_restart_that_covers_every_deadline_does_not_hide_a_dead_job(heartbeat):
    story = after_first_run(heartbeat | {"grace": "1m"})
    for _ in range(5):
        story.wait(int(story.job().next_due_at - story.now) - 120)
        story.switch_off(300)
    assert story.pages() == [pytest.approx(10 + 3 * 24, abs=0.2)]


def test_a_run_that_starts_late_after_downtime_has_its_whole_grace():
    story = after_first_run()
    story.wait(DAY - 60)
    story.switch_off(3060)
    story.ping("start")
    story.wait(2 * HOUR)
    assert story.pages() == [pytest.approx(35 + 50 / 60)]


def test_a_job_resolved_by_hand_is_not_healthy_and_pages_at_its_next_missed_run():
    story = after_first_run()
    story.wait(DAY + 5 * HOUR)
    story.act("resolve", story.incident_id)
    story.wait(HOUR)
    assert (story.job().state, "not confirmed" in last_text(story)) == ("waiting", True)
    story.wait(DAY)
    assert story.pages() == [35, 59]


def test_a_shorter_schedule_starts_at_the_reload_and_removal_closes_the_incident():
    story = after_first_run()
    story.wait(5 * HOUR)
    story.switch_off(0, {"backup": {"heartbeat": DAILY | {"every": "1h"}, "remind": "off"}})
    story.wait(3 * HOUR)
    assert story.pages() == [17]
    story.switch_off(0, {"backup": {}})
    assert story.sent[-1].incident.closed_reason == "no_longer_watched"


def test_incidents_of_checks_close_when_only_jobs_are_left():
    story = JobStory({"backup": {"heartbeat": DAILY}, "shop": {}})
    story.run(10, down("shop"))
    story.switch_off(1, {"backup": {"heartbeat": DAILY}})
    story.wait(HOUR)
    assert story.kinds() == ["trigger", "resolve"]


@pytest.mark.parametrize("kind", ["silence", "maintenance"])
def test_a_nightly_job_that_failed_while_muted_pages_when_the_mute_ends(kind):
    story = after_first_run()
    story.plan(3 * HOUR, kind=kind, scope={"service": "backup"})
    story.ping("fail")
    story.wait(5 * HOUR)
    assert story.pages() == [13]


@pytest.mark.parametrize("recovers", [True, False])
def test_a_frequent_job_gets_one_run_after_maintenance(recovers):
    story = JobStory({"backup": {"heartbeat": {"every": "10m", "grace": "5m", "token": TOKEN}}})
    story.ping()
    story.plan(HOUR, scope={"service": "backup"})
    story.wait(HOUR + 600)
    if recovers:
        story.ping()
    story.wait(600)
    assert story.pages() == ([] if recovers else [1.25])


def test_a_job_waits_behind_the_page_of_a_service_that_it_needs():
    story = JobStory({"db": {}, "backup": {"heartbeat": NIGHTLY, "needs": "db"}})
    story.run(10, down("db"))
    story.ping("fail")
    story.run(6)  # too short for a recovery
    story.run(10, down("db"))
    assert [(sent.notify, sent.incident.services) for sent in story.sent] == [
        ("trigger", ("db",)),
        ("update", ("backup",)),
    ]
    story.run(15)
    assert story.kinds() == ["trigger", "update", "resolve", "trigger"]
    assert "it needs db" in last_text(story)


def test_a_silenced_service_does_not_hide_a_job_that_needs_it():
    story = JobStory({"db": {}, "backup": {"heartbeat": NIGHTLY, "needs": "db"}})
    story.run(10, down("db"))
    story.plan(HOUR, kind="silence", scope={"service": "db"})
    story.ping("fail")
    assert story.kinds() == ["trigger", "trigger"]


def test_a_job_with_its_own_destination_pages_it_whatever_else_fails():
    own = {"heartbeat": NIGHTLY, "needs": "db", "notify": {"webhook": "http://dba.example/"}}
    story = JobStory({"db": {}, "backup": own}, notify={"webhook": "http://ops.example/"})
    story.run(10, down("db"))
    assert story.kinds("backup-webhook") == []
    story.ping("fail")
    assert story.kinds("backup-webhook") == ["trigger"]


def test_checks_and_heartbeat_of_one_service_do_not_resolve_each_other():
    story = JobStory({"backup": {"heartbeat": DAILY, "url": "http://backup.example/"}})
    story.ping("fail")
    story.run(60)
    assert (story.kinds(), story.states()) == (["trigger"], {"backup": "disrupted"})
    story.run(10, down("backup"))
    story.ping()
    assert (story.kinds(), story.states()) == (["trigger", "trigger", "resolve"], {"backup": "disrupted"})


def test_the_status_page_shows_each_day_without_an_availability():
    story = after_first_run()
    story.wait(DAY)
    story.ping()
    story.switch_off(3 * DAY - HOUR)
    for wait in (HOUR, DAY + 2 * HOUR, DAY - 2 * HOUR):
        story.wait(wait)
        story.ping()
    (service,) = story.summary().services
    assert (service.state, service.availability) == ("operational", None)
    days = ["no_data", "operational", "operational", "no_data", "no_data", "operational", "disrupted", "operational"]
    assert [day.state for day in service.days[-8:]] == days


@pytest.mark.parametrize(
    ("cron", "after", "due"),
    [
        ("30 2 * * *", "2026-03-28T02:31+01:00", "2026-03-29T03:00+02:00"),  # 02:30 does not exist
        ("30 2 * * *", "2026-10-24T02:31+02:00", "2026-10-25T02:30+02:00"),
        ("30 2 * * *", "2026-10-25T02:31+02:00", "2026-10-26T02:30+01:00"),  # it runs once in the repeated hour
        ("30 2 * * *", "2026-10-25T02:10+01:00", "2026-10-26T02:30+01:00"),
        ("30 * * * *", "2026-10-25T02:31+02:00", "2026-10-25T02:30+01:00"),  # an hourly job runs in both
        ("0 2 * * *", "2026-06-01T01:59:58+02:00", "2026-06-02T02:00+02:00"),  # the job's clock is ahead
    ],
)
def test_cron_times_follow_daylight_saving(cron, after, due):
    schedule = JobSchedule(cron=cron, time_zone="Europe/Berlin", grace_seconds=60)
    assert schedule.next_due(datetime.fromisoformat(after).timestamp()) == datetime.fromisoformat(due).timestamp()


@pytest.mark.parametrize(("own", "hour"), [({}, 10), ({"time_zone": "Asia/Tokyo"}, 2)])
def test_cron_uses_its_own_time_zone_or_else_the_top_level_one(own, hour):
    story = JobStory({"backup": {"heartbeat": NIGHTLY | own}}, time_zone="Europe/Berlin")
    story.wait(12 * HOUR)
    assert story.pages() == [hour]


def test_a_ping_is_expected_from_shortly_before_its_window():
    story = after_first_run()
    jobs = story.evaluator.jobs
    assert not jobs.expects_ping(story.now + DAY - 60)
    assert jobs.expects_ping(story.now + DAY - 10)
    assert jobs.expects_ping(story.now + DAY + HOUR - 1)

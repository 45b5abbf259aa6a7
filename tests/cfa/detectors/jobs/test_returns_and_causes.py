"""A job that fails again soon after its recovery, or while a service that it needs is down."""

import pytest

from cfa.reports.model.incidents import ReportedIncident
from tests.cfa.detectors.checks.story import down, team
from tests.cfa.detectors.jobs.story import NIGHTLY, TOKEN, JobStory

FREQUENT = {"every": "10m", "grace": "5m", "token": TOKEN}
NOTIFY = [{"webhook": "http://ops.test/"}, {"pagerduty": {"routing_key": "k" * 32, "url": "http://pager.test/"}}]


def run(story, *steps):
    """Send each ping, and wait for its seconds."""
    for kind, seconds in steps:
        story.ping(kind)
        story.wait(seconds, step=10)


def test_ten_quick_pairs_of_failed_and_good_pings_are_one_page():
    story = JobStory({"backup": {"heartbeat": NIGHTLY}}, notify=NOTIFY)
    run(story, *[("fail", 30), ("success", 30)] * 10)
    story.wait(600, step=10)
    assert story.messages("webhook") == [("trigger", 0), ("resolve", 30), ("update", 60), ("resolve", 1170)]
    assert story.pager_events("pagerduty") == [("trigger", 0), ("resolve", 30), ("trigger", 60), ("resolve", 1170)]
    assert len(story.stored) == 1


def test_a_return_that_lasts_pages_and_its_duration_leaves_out_the_wait_for_recovery():
    story = JobStory({"backup": {"heartbeat": NIGHTLY}})
    run(story, ("fail", 60), ("success", 240), ("fail", 420), ("success", 700))
    assert story.news()[2:] == [
        ("update", "returned", 300),
        ("trigger", "stays_down", 420),
        ("resolve", "recovered", 1320),
    ]
    assert "after 7 min" in story.text(story.sent[-1])
    (incident,) = story.stored.values()
    reported = ReportedIncident.of(incident, story.config.cfa.inventory)
    assert [outage.duration_seconds for outage in reported.outages] == [60, 420]
    assert reported.failing_seconds == 480


@pytest.mark.slow
@pytest.mark.parametrize("next_run", ["success", "fail"])
def test_a_job_that_follows_a_service_pages_only_if_its_next_run_fails_too(next_run):
    """Its own team, which had no page for the service, is paged at once."""
    story = JobStory({"db": {}, "backup": {"heartbeat": FREQUENT, "needs": "db", **team("dba")}}, notify=NOTIFY)
    story.run(60, down("db"), step=5)
    story.ping("fail")
    story.run(60, down("db"), step=5)
    story.run(540, step=5)
    run(story, (next_run, 10))

    def about_job(destination):
        return [sent for sent in story.to(destination) if sent.incident.job]

    end = ("resolve", "recovered") if next_run == "success" else ("trigger", "outlasted_cause")
    assert [(sent.notify, sent.reason) for sent in about_job("webhook")] == [("update", "follows"), end]
    assert [sent.events for sent in about_job("pagerduty")] == [(("trigger", ""),)] * (next_run == "fail")
    assert story.messages("backup-webhook") == [
        ("trigger", 60),
        ("resolve" if next_run == "success" else "update", 660),
    ]

"""Time in which fivenines was off gives a ticket, and is no outage on the status page."""

import pytest

from fivenines_core.wire.categories import Source
from fivenines_core.wire.series import FeedEntry
from tests.cfa.api.people.company import company_in
from tests.cfa.delivery.site import text_of
from tests.cfa.detectors.checks.story import down
from tests.cfa.status_story import StatusStory
from tests.cfa.world import START

DAYS = 3 * 86_400


def pause(story, seconds):
    story.second += seconds
    story.restart()
    story.evaluator.started_at = START + story.second


@pytest.mark.slow
@pytest.mark.parametrize("failing_seconds", [0, 20])
def test_days_in_which_nothing_was_probed_are_cut_out_of_an_outage(failing_seconds):
    story = StatusStory({"shop": {}})
    story.run(20, down("shop"))
    pause(story, DAYS)
    story.run(failing_seconds, down("shop"))
    story.run(120)
    after = [("shop", DAYS + 20, DAYS + 40)] if failing_seconds else []
    assert story.outages() == [("shop", 0, 20), *after]
    assert [day.state for day in story.summary().services[0].days[-4:-1]] == ["disrupted", "no_data", "no_data"]
    tickets = [sent.notify for sent in story.sent if sent.incident.finding == "monitoring_blind"]
    assert len(tickets) == 2


@pytest.mark.slow
async def test_a_gap_that_is_noticed_at_its_end_is_told_in_the_past_tense(tmp_path):
    async with company_in(tmp_path) as company:
        company.skip(39)
        await company.restart()
        await company.run(2)
    ticket, all_clear = map(text_of, company.got["hook"])
    assert ticket.startswith("TICKET monitoring was down for 40 s")
    assert all_clear.startswith("RESOLVED monitoring: back after 40 s")


@pytest.mark.slow
def test_a_reboot_is_no_downtime():
    story = StatusStory({"shop": {}})
    story.run(20, down("shop"))
    pause(story, 180)
    story.run(20, down("shop"))
    story.run(120)
    assert story.outages() == [("shop", 0, 20), ("shop", 200, 220)]


@pytest.mark.parametrize(("after_start", "tickets"), [(-6, 1), (-1, 0), (1, 0), (8, 0), (15, 1)])
def test_counters_that_arrive_first_after_a_start_give_the_canaries_a_moment(after_start, tickets):
    story = StatusStory({"shop": {}})
    story.run(20)
    pause(story, 40)
    at = story.evaluator.started_at + after_start
    entry = FeedEntry(cursor=1_000, received_at=at, host="web-1", zone="az1", source=Source.SERVER, readings=())
    assert len(story.evaluator.step(entry)) == tickets


def test_canaries_that_are_slow_to_start_are_not_reported_as_down():
    story = StatusStory({"shop": {}})
    story.run(20)
    pause(story, 40)
    for second in range(10):
        assert story.evaluator.tick(story.evaluator.started_at + second) == []
        assert story.evaluator.is_blind, "the state is unknown until they report"
    story.second += 10
    story.run(2)
    ticket, _all_clear = (sent.incident for sent in story.sent if sent.incident.finding == "monitoring_blind")
    assert ticket.recovery, "the gap is told in the past tense"


def test_canaries_that_do_not_come_back_are_reported_15_seconds_after_the_start():
    story = StatusStory({"shop": {}})
    story.run(20)
    last_report_at = story.evaluator.canary_at
    pause(story, 40)
    assert story.evaluator.tick(story.evaluator.started_at + 14) == []
    (event,) = story.evaluator.tick(story.evaluator.started_at + 15)
    assert (event.event, event.incident.finding) == ("opened", "monitoring_blind")
    assert event.incident.first_failure_at == last_report_at
    assert not event.incident.recovery


def restarting():
    story = StatusStory({"shop": {}})
    story.run(20)
    for _ in range(26):
        pause(story, 20)
        story.run(2)
    return story


@pytest.mark.slow
def test_restarts_that_go_on_share_one_ticket_until_ten_minutes_pass_without_one():
    story = restarting()
    story.run(590)
    assert len(story.sent) == 3
    story.run(20)
    assert [story.text(sent).splitlines()[0] for sent in story.sent] == [
        "TICKET monitoring was down for 21 s",
        "RESOLVED monitoring: back after 21 s",
        "TICKET monitoring keeps stopping",
        "RESOLVED monitoring: steady again after 9 min 9 s",
    ]


@pytest.mark.slow
def test_the_ticket_about_restarts_hides_no_long_gap():
    story = restarting()
    pause(story, 3599)
    story.run(2)
    assert story.text(story.sent[3]).startswith("TICKET monitoring was down for 1 h")


@pytest.mark.slow
def test_the_ticket_about_restarts_hides_no_silence_that_goes_on():
    story = restarting()
    (event,) = story.evaluator.tick(START + story.second + 30)
    assert (event.event, event.reason) == ("opened", "no_canary_heard")

"""A late, slow or silent writer hides no outage, and gives neither a needless page nor a false all-clear."""

import pytest

from fivenines_core.wire.categories import Outcome
from tests.cfa.detectors.traffic.writers import Server, WritersStory
from tests.cfa.world import START
from tests.collector.logs.stored_log import lines

PAGE_SECONDS = 50
"""A punctual writer's outage pages within its wait and two ticks."""
CLEAR_SECONDS = 70


def first_fails(number):
    return 1.0 if number == 0 else 0.0


def assert_one_page_and_a_true_all_clear(servers, shares, *, healthy_seconds=130, seconds=270, seed=0):
    delays = [server.delay for server, share in zip(servers, shares, strict=True) if share]
    story = WritersStory(*servers, seed=seed).play(healthy_seconds).play(seconds // 2, shares.__getitem__)
    story.restart()
    story.play(seconds - seconds // 2, shares.__getitem__)
    repaired_at = story.second
    story.play(max(delays) + CLEAR_SECONDS + 30)
    assert story.headings() == ["PAGE", "RESOLVED"], (story.told(), servers, shares, repaired_at)
    (_, paged_at), (_, cleared_at) = story.told()
    assert paged_at <= healthy_seconds + PAGE_SECONDS + max(delays)
    assert cleared_at > repaired_at


@pytest.mark.slow
@pytest.mark.parametrize(
    "habits",
    [
        {"behind": 45},
        {"behind": 3_600},
        {"lag": 100},
        {"every": 60, "batches": 4},
        {"timeout": 60},
        {"timeout": 300},
        {"stall": range(200, 320)},
    ],
    ids=str,
)
def test_one_servers_outage_is_one_page_and_a_true_all_clear(habits):
    assert_one_page_and_a_true_all_clear([Server(**habits), Server(every=10)], [0.75, 0.0])


@pytest.mark.slow
@pytest.mark.parametrize("others", [0, 1])
@pytest.mark.parametrize("behind", [150, 3_600])
def test_a_clock_that_is_still_before_the_cut_gets_the_same_messages_as_without_a_past(behind, others):
    def told(cut):
        story = WritersStory(Server(behind=behind), *[Server()] * others, cut=cut)
        return story.play(60).play(150, first_fails).play(120).told()

    with_past = told(START)
    assert with_past == told(None)
    assert {"PAGE", "RESOLVED"} <= dict(with_past).keys()


@pytest.mark.slow
def test_an_outage_in_a_backlog_from_before_the_cut_pages_nobody():
    server = Server(most_seconds=100)
    for second in range(-2_000, 0):
        status = 503 if -1_500 < second < -600 else 200
        server.waiting.append((second, lines("acme", START + second, status=status) * 4))
    assert "PAGE" not in WritersStory(server, cut=START).play(250).headings()


@pytest.mark.slow
def test_a_log_that_has_nothing_but_timeouts_pages():
    server = Server(timeout=300)
    story = WritersStory(server).play(30)
    server.per_second = 0
    story.play(300)
    server.per_second = 4
    assert story.play(70, first_fails).headings() == ["PAGE"]


@pytest.mark.slow
def test_a_failing_shipper_that_stays_silent_ends_as_closed_and_gets_a_ticket():
    story = WritersStory(Server(stall=range(100, 999)), Server(every=10)).play(30).play(400, first_fails)
    assert story.headings() == ["PAGE", "CLOSED", "TICKET"]


@pytest.mark.slow
def test_a_few_good_lines_just_before_a_stall_are_no_recovery():
    story = WritersStory(Server(stall=range(106, 999)), Server()).play(30).play(70, first_fails)
    assert story.play(100).headings() == ["PAGE"]


@pytest.mark.slow
def test_neither_a_healthy_server_that_falls_silent_nor_a_quiet_one_holds_back_the_all_clear():
    story = WritersStory(Server(), Server(stall=range(60, 999)), Server(per_second=0.01))
    assert story.play(30).play(70, first_fails).play(50).headings() == ["PAGE", "RESOLVED"]


@pytest.mark.slow
def test_a_failing_replica_that_is_replaced_holds_back_nothing():
    story = WritersStory(Server(stall=range(100, 999)), Server()).play(30).play(70, first_fails)
    story.left_writers = ("web0",)
    assert story.play(50).headings() == ["PAGE", "RESOLVED"]


@pytest.mark.slow
@pytest.mark.parametrize("most_seconds", [15, 3_600], ids=["slowly", "at once"])
def test_a_backlog_is_a_closed_ticket_for_what_is_over(most_seconds):
    story = WritersStory(Server(stall=range(20, 600), most_seconds=most_seconds))
    assert story.play(60).play(240, first_fails).play(660).headings() == ["TICKET"]
    (incident,) = story.evaluator.incidents()
    assert (incident.reason, incident.state) == ("learned_late", "closed")
    assert incident.duration_seconds == pytest.approx(240, abs=15)
    assert incident.affected[0].downtime_seconds == pytest.approx(240, abs=15)


@pytest.mark.slow
def test_a_failure_is_muted_by_its_own_time_although_it_arrives_later():
    story = WritersStory(Server(lag=120)).play(150)
    story.maintain("api", 100)
    assert "PAGE" not in story.play(10).play(80, first_fails).play(180).headings()


@pytest.mark.slow
def test_an_incident_has_the_times_under_which_the_ledger_keeps_its_requests():
    story = WritersStory(Server(behind=120)).play(30)
    began_at = story.evaluator.at
    story.play(60, first_fails)
    (failing,) = story.evaluator.recorder.failing_times["api"].values()
    assert failing.started_at == pytest.approx(began_at - 120, abs=10)


@pytest.mark.slow
def test_an_all_clear_does_not_call_the_time_of_a_slow_clock_unwatched():
    story = WritersStory(Server(behind=120)).play(30).play(180, first_fails).play(50)
    assert "back after 3 min" in story.text(story.to()[-1])
    assert "no results" not in story.text(story.to()[-1])


@pytest.mark.slow
def test_a_share_that_lacked_a_buffered_log_does_not_cover_the_failure_of_that_server_too():
    story = WritersStory(Server(per_second=2), Server(every=60, per_second=8)).play(125).play(120, first_fails)
    assert story.play(130, lambda _: 1.0).headings() == ["PAGE", "PAGE"]


@pytest.mark.slow
def test_the_all_clear_has_the_share_of_all_servers():
    story = WritersStory(Server(per_second=2), Server(every=60, per_second=8)).play(125).play(120, first_fails).play(70)
    assert "Problem: 20 % of requests fail" in story.text(story.to()[-1])


@pytest.mark.slow
def test_an_outage_that_ends_between_two_deliveries_has_its_whole_length():
    story = WritersStory(Server(every=60)).play(70).play(200, first_fails).play(50)
    (affected,) = story.to()[-1].incident.affected
    assert affected.until - affected.since == pytest.approx(200, abs=10)


@pytest.mark.slow
def test_failures_that_become_unreadable_are_no_recovery_beside_a_tenant_that_always_fails():
    server = Server(per_second=20)
    story = WritersStory(server)
    story.maintain("api/broken", 3_600, key="table")
    story.play(30).play(70, lambda _: 0.5)
    for _ in range(20):
        server.waiting.append(
            (story.second, "a new format\n" * 100 + lines("broken", START + story.second, status=500))
        )
        server.waiting.append((story.second, lines("broken", START + story.second - 1, status=500)))
        story.play(5)
    assert story.headings() == ["PAGE"]
    assert story.play(60).headings() == ["PAGE", "RESOLVED"]


@pytest.mark.slow
def test_a_slow_shippers_share_of_an_outage_is_no_worsening():
    assert_one_page_and_a_true_all_clear([Server(), Server(lag=100)], [1.0, 1.0])


@pytest.mark.slow
def test_a_later_outage_of_a_server_with_a_slow_clock_is_a_worsening():
    story = WritersStory(Server(), Server(behind=120)).play(30).play(70, first_fails)
    assert story.play(120, lambda _: 1.0).headings() == ["PAGE", "PAGE"]


@pytest.mark.slow
def test_a_blip_that_a_slow_shipper_repeats_does_not_page():
    story = WritersStory(Server(per_second=20), Server(per_second=20, lag=45), Server(per_second=20, lag=90))
    assert "PAGE" not in story.play(120).play(4, lambda _: 1.0).play(130).headings()


@pytest.mark.slow
def test_a_buffered_log_does_not_look_recovered_because_its_timeouts_are_dated_earlier():
    story = WritersStory(Server(every=120, timeout=60, per_second=20), Server()).play(300)
    assert story.play(200, lambda number: first_fails(number) / 2).headings() == ["PAGE"]


@pytest.mark.slow
def test_a_healthy_writers_silence_is_no_worsening():
    story = WritersStory(Server(), Server(stall=range(100, 999))).play(30)
    assert story.play(450, first_fails).headings() == ["PAGE"]


@pytest.mark.slow
def test_a_buffered_log_weighs_in_between_its_deliveries():
    story = WritersStory(Server(per_second=2), Server(every=60, per_second=8)).play(125).play(50, first_fails)
    assert "20 % of requests fail" in story.text(story.to()[0])


@pytest.mark.parametrize(("outcome", "heading"), [(Outcome.SERVER_FAULT, "PAGE"), (Outcome.TIMEOUT, "TICKET")])
def test_a_small_pushing_client_with_a_slow_clock_pages_if_the_service_has_answered(outcome, heading):
    story = WritersStory()
    for _ in range(10):
        story.push("web", Outcome.SUCCESS, 600)
        story.push("app", Outcome.SUCCESS, 350)
        story.push("batch", outcome, 50, behind=120)
        story.play(10)
    assert story.headings() == [heading]


def test_a_callers_page_from_before_its_replicas_were_told_apart_ends_with_its_recovery():
    story = WritersStory()
    for outcome, replica in [(Outcome.SERVER_FAULT, None)] * 7 + [(Outcome.SUCCESS, 7)] * 5:
        story.push("web", outcome, 100, replica=replica)
        story.play(10)
    assert story.headings() == ["PAGE", "RESOLVED"]


@pytest.mark.slow
def test_shippers_are_not_lost_because_fivenines_was_away():
    story = WritersStory(Server(), Server()).play(400)
    story.second += 400
    story.restart()
    for server in story.servers:
        server.stall = range(story.second, story.second + 25)
    assert story.play(120).headings() == []


@pytest.mark.slow
@pytest.mark.parametrize("healthy_seconds", [40, 90, 170])
@pytest.mark.parametrize("batches", [1, 8])
def test_an_outage_behind_the_only_shipper_is_a_ticket_however_soon_that_is_back(healthy_seconds, batches):
    story = WritersStory(Server(stall=range(60, 200 + healthy_seconds), batches=batches))
    assert story.play(80).play(120, first_fails).play(healthy_seconds + 60).headings() == ["TICKET"]

"""Errors that do not page have one ticket, which neither becomes a page nor hides one."""

import pytest

from cfa.services.open_incidents import open_incidents
from tests.cfa.detectors.traffic.busy_service import BALANCER, HOUR, PER_SECOND, BusyService
from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory, failing

pytestmark = pytest.mark.slow
DAY = 24 * HOUR


def test_the_usual_errors_are_one_ticket_that_is_updated_daily_and_ends_with_them():
    story = BusyService(sample_seconds=60)
    story.serve(DAY + HOUR)
    assert story.kinds() == ["ticket", "ticket"]
    assert len({sent.incident.id for sent in story.sent}) == 1
    assert not any(each.fails for each in open_incidents("api", story.evaluator.incidents(), {}))
    story.background = 0
    story.sample_seconds = 600
    story.serve(DAY + HOUR)
    assert story.sent[-1].incident.closed_reason == "recovered"


def test_after_a_restore_the_ticket_is_repeated_only_once_a_request_has_failed():
    story = BusyService(sample_seconds=60)
    story.serve(600)
    usual_share = story.background
    story.background = 0
    story.evaluator.triage.record_restore(story.evaluator.feed_at)
    story.serve(300)
    assert story.kinds() == ["ticket"]
    story.background = usual_share
    story.serve(300)
    assert "restored from a backup, and this still fails" in story.text(story.sent[-1])


def test_a_rare_route_that_dies_is_named_within_the_hour_and_shown_as_down():
    story = BusyService(PER_SECOND | {"export": 1 / 300}, sample_seconds=60)
    story.serve(2 * HOUR)
    while story.evaluator.traffic.fault_of_part("api", "export") != "failing":
        story.serve(60, export=1)
    story.serve(HOUR, export=1)
    assert story.kinds() == ["ticket", "ticket"]
    assert "export 100 %" in story.text(story.sent[-1])


@pytest.mark.parametrize("fault", [{"everybody": 1}, {"elm": 1}])
def test_the_failed_requests_of_an_outage_open_no_ticket(fault):
    story = BusyService(settings=BALANCER)
    story.background = 0.00002
    story.serve(60)
    story.serve(400, **fault)
    story.serve(900)
    assert story.kinds() == ["trigger", "resolve"]


def test_a_ticket_that_is_resolved_by_hand_stays_away_for_the_day():
    story = BusyService(sample_seconds=60)
    story.serve(600)
    story.act("resolve", story.sent[0].incident.id)
    story.serve(HOUR)
    assert [sent.incident.state for sent in story.sent] == ["open", "closed"]


@pytest.mark.parametrize("settings", [{}, BALANCER])
def test_a_part_that_has_always_failed_moves_to_the_ticket_and_hides_nothing(settings):
    story = BusyService(settings=settings, sample_seconds=30)
    story.always = {"elm": 1}
    story.serve(120)
    story.acknowledge()
    story.serve(HOUR + 300)
    assert story.headlines() == ["PAGE api: tenant elm is down", "CLOSED"]
    assert "not fixed" in story.text(story.about_pages()[-1])
    assert "elm 100 %" in story.text(story.tickets()[-1])
    assert story.evaluator.traffic.fault_of_part("api", "elm") == "failing"

    story.serve(2 * HOUR)
    story.serve(120, 0.03)
    story.serve(300, elm=0)
    assert [sent.notify for sent in story.about_pages()[2:]] == ["trigger", "resolve"]
    story.serve(120, elm=1)
    assert story.headlines()[4:] == ["PAGE api: tenant elm is down"]


@pytest.mark.parametrize(
    ("part", "is_taken", "moves"), [("elm", True, True), ("elm", False, False), ("birch", True, False)]
)
def test_only_an_acknowledged_failure_of_under_a_tenth_moves_after_a_day(part, is_taken, moves):
    story = BusyService(sample_seconds=60)
    story.serve(600)
    story.serve(180, **{part: 1})
    if is_taken:
        story.acknowledge()
    story.sample_seconds = 1_800
    story.serve(DAY - HOUR, **{part: 1})
    assert len(story.headlines()) == 1
    story.serve(2 * HOUR, **{part: 1})
    assert story.headlines()[1:] == (["CLOSED"] if moves else [])


def test_a_general_failure_that_has_moved_stays_quiet_and_an_outage_on_top_of_it_ends():
    story = BusyService(sample_seconds=60)
    story.serve(300, 0.07)
    story.acknowledge()
    story.serve(2 * HOUR, 0.07)
    story.serve(120, 1)
    story.serve(300, 0.07)
    assert [line.split()[0] for line in story.headlines()] == ["PAGE", "CLOSED", "PAGE", "RESOLVED"]


def test_an_acknowledgement_does_not_move_a_failure_that_has_grown_since():
    story = BusyService(sample_seconds=30)
    story.serve(300, elm=0.3)
    story.acknowledge()
    story.serve(600, elm=0.3)
    story.serve(HOUR, elm=1)
    assert [sent.notify for sent in story.about_pages()] == ["trigger", "trigger"]


@pytest.mark.slow
def test_errors_that_all_tenants_have_alike_are_not_blamed_on_the_largest():
    story = BusyService({"acme": 2_000, "birch": 1_000})
    story.serve(300)
    (ticket,) = story.tickets()
    assert story.text(ticket).splitlines()[0] == "TICKET api: standing errors"


@pytest.mark.slow
def test_a_failover_in_a_service_that_just_meets_its_objective_opens_no_ticket():
    story = BusyService({"acme": 400})
    story.background = 0.0001
    story.serve(800)
    story.serve(10, 0.012)
    story.serve(240)
    assert story.tickets() == []


def with_a_short_outage_of_one_address(fault, **per_second) -> TrafficStory:
    """Return a story in which a check has paged for one of two addresses, and too few requests have failed to page."""
    addresses = ["10.0.0.1:80", "10.0.0.2:80"]
    check = {"url": "http://api.example/", "addresses": addresses}
    story = TrafficStory({"api": {"checks": [check], "counters": COUNTED}}, every=5)
    story.per_second |= per_second
    story.address_of = lambda probe: addresses[probe.second % 2]
    story.play(45)
    story.play(20, fault, checks=lambda probe: probe.second % 2 == 0)
    return story


def test_the_requests_that_failed_while_a_check_paged_open_no_ticket_but_later_ones_do():
    story = with_a_short_outage_of_one_address(failing(1.0, host="az1"))
    story.play(30)
    story.restart()
    story.play(270)
    assert story.kinds() == ["trigger", "resolve"]
    story.play(300, failing(0.005))
    assert story.kinds() == ["trigger", "resolve", "ticket"]


def test_a_tenant_that_gave_up_while_a_check_paged_is_not_dead():
    story = with_a_short_outage_of_one_address(failing(1.0, part="elm"), elm=0.8)
    story.per_second["elm"] = 0
    story.play(720)
    assert story.kinds() == ["trigger", "resolve"]


@pytest.mark.parametrize("fault", [failing(1.0), failing(1.0, part="birch")], ids=["everybody", "one tenant"])
def test_an_outage_that_is_too_short_for_the_slower_source_opens_no_ticket(fault):
    story = TrafficStory()
    story.every["clients"] = 60
    story.play(125)
    story.play(45, fault)
    story.play(420)
    assert story.pages()
    assert "ticket" not in story.kinds()


def test_the_page_for_one_tenant_does_not_hide_the_standing_errors_of_another():
    story = BusyService(sample_seconds=30)
    story.background = 0
    story.serve(60)
    story.serve(900, elm=1, acme=0.002)
    assert "acme" in story.text(story.tickets()[-1])

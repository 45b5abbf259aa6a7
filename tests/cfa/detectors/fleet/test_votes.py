"""How locations vote on a check: with ``from``, several hosts, silent locations and spools."""

import pytest

from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.fleet.story import FleetStory, Host
from tests.cfa.world import START

TIMINGS = pytest.mark.parametrize("every", [5, 60])


def started(every, shop=None, **settings):
    """Return a story with two services, whose locations probe at different times within the interval."""
    story = FleetStory({"shop": {"every": f"{every}s"} | (shop or {}), "blog": {"every": f"{every}s"}}, **settings)
    for number, host in enumerate(story.hosts.values()):
        host.phase = number * every // 3
    story.run(60)
    return story


def between(since, until, *locations):
    """Return the rule that shop fails in this time, from these locations or from all."""
    return lambda p: p.service == "shop" and since <= p.second < until and p.location in (locations or (p.location,))


@pytest.mark.slow
@TIMINGS
def test_a_service_that_is_down_pages_once_and_counts_only_its_own_locations(every):
    story = started(every, only={"shop": ("az1", "az3")})
    story.run(200, down("shop"))
    story.run(100)
    assert story.kinds() == ["trigger", "resolve"]
    assert "from both locations" in story.composed()[0].lead


@TIMINGS
def test_a_cut_path_is_a_ticket_that_names_location_and_service(every):
    story = started(every)
    story.run(300, between(60, 260, "az2"))
    assert story.titles() == ["TICKET az2 cannot reach shop: HTTP 500", "RESOLVED shop from az2: back"]


def test_services_that_one_location_loses_one_after_another_share_a_ticket():
    story = started(5)
    story.run(120, lambda probe: probe.location == "az2" and probe.second >= (60 if probe.service == "shop" else 80))
    assert story.titles() == ["TICKET az2 cannot reach blog and shop: HTTP 500"]


@TIMINGS
def test_a_quorum_above_the_reporting_locations_still_pages(every):
    story = started(every, {"quorum": 3})
    story.set("az3", is_running=False)
    story.run(200, down("shop"))
    assert sorted(story.titles()) == ["PAGE shop: HTTP 500 on GET /", "TICKET location az3 is silent"]


@pytest.mark.parametrize("change", [{"only": {"shop": ("az1",)}}, {"locations": ("az1", "az4")}])
def test_a_location_that_is_no_longer_assigned_stops_voting_at_once(change):
    story = started(60)
    story.run(10, step=1)
    story.reload(**change)
    story.set("az2", "az3", rule=lambda _: False, is_running="only" in change)
    story.set("az1", rule=down("shop"))
    for second in (70, 74):  # a probe and its retry
        story.second = second
        story.deliver("az1", story.readings(second, "az1", down("shop"), phase=second))
    assert story.kinds() == ["trigger"]


def test_the_ticket_of_a_location_ends_unconfirmed_when_the_check_is_taken_from_it():
    story = started(5)
    story.run(60, between(60, 999, "az2"))
    story.reload(only={"shop": ("az1", "az3")})
    story.run(5)
    assert story.titles()[1:] == ["CLOSED shop from az2: no longer monitored"]


@pytest.mark.slow
@TIMINGS
def test_hosts_of_one_location_have_one_vote_and_do_not_flap(every):
    story = started(every, locations=("az1",))
    story.hosts["sick"] = Host("sick", "az1", phase=every // 2, rule=down("shop"))
    story.run(300)
    story.reload()
    story.run(300)
    assert story.titles() == ["TICKET az1 cannot reach shop: HTTP 500"]
    assert "host sick fails" in story.composed()[0].text
    story.run(130, down("shop"))
    assert story.kinds()[1:] == ["trigger"]
    story.set("sick", is_running=False)
    story.run(300)
    assert sorted(story.kinds()[2:]) == ["resolve", "ticket"]


@pytest.mark.slow
def test_two_failing_hosts_do_not_outvote_two_locations():
    story = started(5)
    story.hosts |= {name: Host(name, "az1") for name in ("second", "third")}
    story.run(120, between(60, 999, "az1"))
    assert story.titles() == ["TICKET az1 cannot reach shop: HTTP 500"]


@TIMINGS
def test_a_check_whose_only_location_is_silent_is_unknown_and_named(every):
    story = started(every, only={"shop": ("az2",)})
    story.set("az2", is_running=False)
    story.run(200)
    assert story.titles() == ["TICKET location az2 is silent; nothing watches shop"]
    states = [story.evaluator.alerts.current.status(name, START + story.second).state for name in ("shop", "blog")]
    assert states == ["unknown", "healthy"]


def return_one_by_one(story, rule, *, at_once=(), batch=7, pause=10):
    """Let the centre be away for five minutes, and deliver each spool in batches, ``pause`` seconds after the one before."""
    story.set(is_connected=False)
    for name in at_once:
        story.set(name, is_running=False)
    story.run(300, rule)
    story.reload()
    for host in story.hosts.values():
        while host.spool:
            story.flush(host, batch)
        host.is_connected = host.is_running = True
        story.run(pause, rule)
    story.run(120, rule)
    story.sent = [sent for sent in story.sent if sent.incident.reason != "no_canary_heard"]


@pytest.mark.slow
@TIMINGS
@pytest.mark.parametrize("at_once", [(), ("az1",)], ids=["all spool", "az1 was down with the centre"])
@pytest.mark.parametrize("seen_from", [(), ("az2", "az3")], ids=["seen by all", "seen by most"])
def test_an_outage_while_the_centre_is_away_is_on_record(every, at_once, seen_from):
    story = started(every)
    return_one_by_one(story, between(100, 260, *seen_from), at_once=at_once)
    (sent,) = story.sent
    incident = sent.incident
    assert (sent.notify, incident.closed_reason, incident.services) == ("ticket", "learned_late", ("shop",))
    assert 100 <= incident.first_failure_at - START <= 100 + every
    assert 260 <= incident.ended_at - START <= 260 + every
    assert set(incident.affected[0].locations) == set(seen_from or story.hosts) - set(at_once)


@pytest.mark.slow
@pytest.mark.parametrize(("within", "since"), [("4s", 344), ("30s", 320)])
def test_an_outage_just_before_the_centre_returns_is_on_record(within, since):
    story = started(2, {"within": within})
    return_one_by_one(story, between(since, since + 5), pause=0)
    (sent,) = story.sent
    assert (sent.notify, sent.incident.closed_reason, sent.incident.services) == ("ticket", "learned_late", ("shop",))


@pytest.mark.parametrize("timeout", ["2s", "30s"])
def test_a_short_outage_during_a_short_absence_is_on_record(timeout):
    story = FleetStory({"shop": {"every": "2s", "within": timeout}})
    story.run(10)
    story.set(is_connected=False)
    story.set("az1", is_running=False)
    story.run(15, between(14, 22))
    story.set(is_connected=True, is_running=True)
    story.run(15, step=1)
    assert [sent.incident.closed_reason for sent in story.sent if sent.incident.services] == ["learned_late"]


@pytest.mark.slow
def test_two_outages_while_the_centre_is_away_are_two_records():
    story = started(5)
    return_one_by_one(story, lambda probe: between(100, 140)(probe) or between(200, 260)(probe))
    assert [round(sent.incident.duration_seconds, -1) for sent in story.sent] == [40, 60]


def test_a_spool_that_ends_in_an_outage_is_on_record_only_after_a_good_result():
    story = started(5)
    story.set(is_connected=False)
    story.run(100, down("shop"))
    story.run(60, lambda _: None)
    story.set(is_connected=True)
    story.run(90, lambda _: None)
    assert [sent for sent in story.sent if sent.incident.services] == []
    story.run(10)
    (incident,) = [sent.incident for sent in story.sent if sent.incident.services]
    assert (incident.closed_reason, incident.duration_seconds < 120) == ("learned_late", True)


@TIMINGS
def test_the_first_spool_alone_is_no_outage(every):
    story = started(every)
    return_one_by_one(story, between(100, 260, "az1"))
    assert story.sent == []


@pytest.mark.slow
@TIMINGS
def test_an_outage_that_outlasts_the_centres_absence_is_one_page_with_its_true_start(every):
    story = started(every)
    return_one_by_one(story, between(100, 9_999))
    assert story.kinds() == ["trigger"]
    assert story.sent[0].incident.first_failure_at - START <= 100 + every

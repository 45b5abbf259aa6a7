"""Tickets about locations: when they open, what they say, and what closes them."""

import zlib
from dataclasses import replace

import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.canary_report import UnusableCheck
from tests.cfa.detectors.fleet.story import FleetStory, Host
from tests.cfa.engine.stored_snapshots import SNAPSHOTS, restore_old
from tests.cfa.on_call import older_message
from tests.cfa.world import START, ZONES, World, power_off

SERVICES = {"shop": {"every": "1m"}, "blog": {"every": "1m"}}
NO_TOKEN = UnusableCheck(check="shop", reason="secret_missing", detail="the variable SHOP_TOKEN is not set")


def started(**settings):
    story = FleetStory(SERVICES, **settings)
    story.run(10)
    return story


PROBLEMS = [
    ({"is_running": False}, "location az2 is silent", "location az2: reporting again"),
    ({"digest": "old"}, "location az2 runs an old configuration", "location az2: up to date"),
    ({"clock_offset": 40.0}, "location az2 has a wrong clock", "location az2: clock right again"),
    (
        {"clock_offset": -40.0, "measures_clock": False, "faults": ("clock_offset",)},
        "location az2 has a wrong clock",
        "location az2: clock right again",
    ),
    ({"faults": ("loop_lag",)}, "location az2 fails its self-check", "location az2: trusted again"),
    ({"unusable": (NO_TOKEN,)}, "location az2 cannot run check shop", "check shop at location az2: running"),
]


@pytest.mark.slow
@pytest.mark.parametrize(("fault", "opened", "closed"), PROBLEMS)
def test_a_problem_is_one_ticket_after_a_minute_also_across_restarts(fault, opened, closed):
    story = started()
    story.set("az2", **fault)
    story.run(50)
    story.reload()
    assert story.sent == []
    assert story.status("az2").state in ("silent", "problem")
    assert story.status("az2").problems[0].text.startswith(opened)
    story.run(25)
    story.reload()
    story.run(30)
    assert story.titles() == [f"TICKET {opened}"]
    story.hosts["az2"] = Host("az2", "az2")
    story.run(60)
    assert story.titles()[1:] == [f"RESOLVED {closed}"]
    assert story.composed()[-1].is_all_clear
    assert story.status("az2").state == "ok"


@pytest.mark.slow
@pytest.mark.parametrize("fault", [fault for fault, _, _ in PROBLEMS])
def test_missing_reports_close_no_ticket_and_removal_is_no_recovery(fault):
    story = started()
    story.set("az2", **fault)
    story.run(80)
    story.set("az2", is_running=False)
    story.run(80)
    assert all(title.startswith("TICKET") for title in story.titles())
    story.reload(locations=("az1", "az3"))
    story.run(5)
    assert {incident.closed_reason for incident in story.evaluator.incidents()} == {"location_removed"}
    assert not any(message.is_all_clear for message in story.composed())


@pytest.mark.slow
def test_a_new_location_gets_ten_minutes():
    story = started()
    story.reload(locations=("az1", "az2", "az3", "far"))
    assert story.status("far").state == "waiting"
    story.run(590, step=10)
    assert story.sent == []
    story.run(30)
    story.hosts["far"] = Host("far", "far")
    story.run(25)
    assert story.titles() == ["TICKET location far has never reported", "RESOLVED location far: reporting"]


def test_one_of_several_hosts_may_stop_and_its_problems_end_with_it():
    story = started()
    story.hosts["spare"] = Host("spare", "az1", digest="old")
    story.run(20)
    assert (story.status("az1").hosts, story.status("az1").up_to_date) == (("az1", "spare"), False)
    story.set("spare", is_running=False)
    story.run(120)
    assert (story.sent, story.status("az1").hosts, story.status("az1").up_to_date) == ([], ("az1",), True)


def test_no_location_is_blamed_while_the_centre_is_away_or_all_are_silent():
    story = started()
    story.set(is_connected=False)
    story.run(300)
    story._plan(story.evaluator.tick(START + story.second))
    assert {story.status(name).state for name in story.hosts} == {"silent"}
    story.reload()
    for name in story.hosts:
        story.set(name, is_connected=True)
        story.run(20)
    story.run(60)
    assert {sent.incident.reason for sent in story.sent} == {"no_canary_heard"}


def test_locations_that_fail_together_share_a_ticket_until_the_last_is_back():
    story = started(joined=("az2", "az3"))
    story.set("az2", is_connected=False)
    story.run(5)
    story.set("az3", is_connected=False)
    story.run(90)
    story.set("az2", is_connected=True)
    story.run(30)
    assert story.titles() == ["TICKET locations az2 and az3 are silent"]
    assert "the centre's port" in story.composed()[0].text
    assert [incident.scope for incident in story.evaluator.incidents()] == [{"observer_zone": "az3"}]
    story.set("az3", is_connected=True)
    story.run(30)
    assert story.titles()[1:] == ["RESOLVED locations az2 and az3: reporting again"]


def test_a_file_that_differs_is_reported_but_a_host_without_a_report_is_only_unknown():
    story = started(joined=())
    story.set("az3", digest=None)
    story.run(70)
    story.reload(digest="new")
    story.run(30)
    story.set("az1", digest="new")
    story.run(45)
    assert story.titles() == ["TICKET location az2 has a file that differs from the centre's"]
    assert [story.status(name).up_to_date for name in story.hosts] == [True, False, None]
    story.set("az2", digest=None)
    story.run(90)
    assert len(story.sent) == 1


def test_batches_from_a_spool_neither_open_nor_close_a_ticket():
    story = started()
    story.set("az2", unusable=(NO_TOKEN,))
    story.set("az3", is_running=False)
    for _ in range(30):
        story.run(5)
        story.flush(replace(story.hosts["az1"], digest="old", measures_clock=False), age=200)
        story.flush(replace(story.hosts["az2"], unusable=()), age=200)
    story.flush(story.hosts["az3"], age=140)
    story.run(30)
    assert sorted(story.titles()) == ["TICKET location az2 cannot run check shop", "TICKET location az3 is silent"]


def test_a_check_that_becomes_unusable_later_has_its_own_ticket():
    story = started()
    story.set(unusable=(NO_TOKEN,))
    story.run(70)
    assert "SHOP_TOKEN" in story.composed()[0].text
    assert story.sent[0].incident.finding == "monitoring_blind"
    assert story.evaluator.locations(START + story.second).unwatched == ("shop",)
    story.set("az1", unusable=(UnusableCheck(check="blog", reason="canary_too_old"),), unusable_count=21)
    story.set("az2", "az3", unusable=())
    story.run(70)
    assert story.titles() == [
        "TICKET locations az1, az2 and az3 cannot run check shop",
        "TICKET location az1 cannot run check blog",
    ]
    story.reload(only={"blog": ("az2",)})
    story.run(5)
    assert story.titles()[2:] == ["CLOSED check blog at location az1: no longer monitored"]


def test_a_check_without_a_location_is_a_ticket_until_one_runs_it():
    story = started(only={"blog": ("far",)})
    story.run(60)
    assert story.titles() == ["TICKET no location runs check blog"]
    assert "there is no location far" in story.composed()[0].text
    story.reload(locations=("az1", "az2", "az3", "far"))
    story.run(60)
    assert len(story.sent) == 1
    story.hosts["far"] = Host("far", "far")
    story.run(10)
    assert story.titles()[1:] == ["RESOLVED check blog: running"]


def test_a_check_that_is_given_to_a_silent_location_is_a_ticket_of_its_own():
    story = started()
    story.set("az2", is_running=False)
    story.run(70)
    story.reload(only={"blog": ("az2",)})
    story.run(70)
    assert story.titles() == ["TICKET location az2 is silent", "TICKET no location runs check blog"]
    assert "no usable results from az2" in story.composed()[1].text


@pytest.mark.slow
@pytest.mark.parametrize(("only", "tickets"), [((), []), (("az1",), ["location_silent"])])
def test_a_silent_zone_has_its_page_and_no_ticket_unless_a_check_runs_only_there(only, tickets):
    world, config = World(), CfaConfig()
    power_off(world, 5, 90, "az1")
    inventory = Inventory(locations=ZONES, endpoints={"carts": only})
    evaluator = Evaluator(config.model_copy(update={"inventory": inventory}))
    events = [event for entry in world.run(130) for event in evaluator.step(entry)]
    assert [event.incident.scope for event in events if event.event == "paged"] == [{"zone": "az1"}]
    assert [incident.reason for incident in evaluator.incidents() if incident.category == "monitoring"] == tickets


def test_a_resolved_ticket_returns_only_after_a_recovery():
    story = started()
    story.set("az2", is_running=False)
    story.run(70)
    story.act("resolve", story.sent[0].incident.id)
    story.run(90)
    story.set("az2", is_running=True)
    story.run(25)
    assert len(story.sent) == 2
    story.set("az2", is_running=False)
    story.run(70)
    assert story.titles()[2:] == ["TICKET location az2 is silent"]


def test_a_snapshot_from_before_the_fleet_detector_is_restored():
    """Version 11 has a page for shop and a certificate ticket for blog, and az3 has just stopped."""
    story = FleetStory({"shop": {}, "blog": {}})
    data = zlib.decompress((SNAPSHOTS / "three_locations.11").read_bytes())
    story.evaluator = restore_old(story.config.cfa, data)
    story.upgrade(20, [older_message(incident, "log") for incident in story.evaluator.incidents()])
    story.set("az3", is_running=False)
    assert (story.status("az3").state, story.status("az1").state) == ("silent", "ok")
    story.run(200)
    assert story.titles() == [
        "RESOLVED shop: back",
        "TICKET location az3 is silent",
        "RESOLVED certificate of blog: no more warnings",
    ]

"""A ticket for warnings ends as a recovery only if every location that warned has seen one."""

from dataclasses import replace

import pytest

from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import FeedEntry, Unobserved
from tests.cfa.detectors.fleet.story import FleetStory
from tests.cfa.world import START

CELL = {"check": "shop", "connection": Connection.FRESH, "operation": OperationClass.CHECK}


def warned_of_certificate():
    """Return a story in which only az2 has seen a certificate that expires soon, and has then stopped."""
    story = FleetStory({"shop": {"every": "5s"}})
    (reading,) = story.readings(0, "az2", lambda _: False)
    warning = Observation(
        at=START,
        outcome=Outcome.SUCCESS,
        reason="certificate_expires_soon",
        detail="ends today",
        resource="shop",
        **CELL,
    )
    story.deliver("az2", [replace(reading, failures=(warning,))])
    story.set("az2", is_running=False)
    story.run(200)
    return story


def endings(story, reason):
    return [incident.closed_reason for incident in story.evaluator.incidents() if incident.reason == reason]


def reject(story, reason, age=0):
    unobserved = (Unobserved(at=int(START) + story.second - age, count=1, reason=reason, **CELL),)
    entry = FeedEntry(
        cursor=0,
        received_at=START + story.second,
        host="az2",
        zone="az2",
        source=Source.CANARY,
        unobserved=unobserved,
    )
    story._plan(story.evaluator.step(entry))


@pytest.mark.slow
def test_only_the_location_that_warned_can_show_the_renewal():
    story = warned_of_certificate()
    story.reload()
    assert endings(story, "certificate_expires_soon") == [None]
    story.set("az2", is_running=True)
    story.run(110)
    assert endings(story, "certificate_expires_soon") == ["certificate_renewed"]


def test_removing_the_location_that_warned_is_no_renewal():
    story = warned_of_certificate()
    story.reload(locations=("az1", "az3"))
    story.reload()
    story.run(5)
    assert endings(story, "certificate_expires_soon") == ["no_recent_results"]


def test_a_warning_that_expires_is_no_all_clear_but_the_next_recovery_is():
    story = FleetStory({"shop": {"every": "1m"}})
    story.set("az2", rule=lambda _: None)
    reject(story, "key_expired")
    story.run(320, step=10)
    assert story.titles() == [
        "TICKET monitoring of shop from az2 has stopped",
        "CLOSED monitoring of shop from az2: closed for lack of results",
    ]
    assert not story.composed()[1].is_all_clear
    assert "Recovery was not confirmed" in story.composed()[1].lead
    reject(story, "key_expired")
    story.run(20)
    story.set("az2", rule=None)
    story.run(60)
    assert story.composed()[3].is_all_clear


def test_a_cut_uplink_is_one_ticket_although_its_spool_reports_a_missing_network():
    story = FleetStory({"shop": {"every": "1m"}})
    story.run(10)
    story.set("az2", is_connected=False, rule=lambda _: None)
    story.run(120)
    reject(story, "no_network", age=10)
    story.set("az2", is_connected=True, rule=None)
    story.run(90)
    assert story.titles() == ["TICKET location az2 is silent", "RESOLVED location az2: reporting again"]

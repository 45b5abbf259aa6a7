"""Incidents about services' counters that release 85ce5e7f left open wake nobody again, and hide no other failure."""

import lzma
from dataclasses import replace
from functools import cache

import msgspec
import pytest

from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from cfa.messages.store import services_in
from tests.cfa.engine.stored_snapshots import restore_old
from tests.promises.counter_stories import CONFIG, SNAPSHOTS, STORIES, Story, play

pytestmark = pytest.mark.slow

KNOWN = [
    "one part",
    "several parts",
    "ticket",
    "joined before the acknowledgement",
    "joined before, hours ago",
    "slow",
]
SWALLOWED = ["joined after the acknowledgement", "joined after, hours ago", "never told", "hidden by a mute"]


@cache
def snapshots() -> dict[str, bytes]:
    return msgspec.msgpack.decode(lzma.decompress(SNAPSHOTS.read_bytes()))


class Upgrade:
    """Today's evaluator, which has loaded a story's snapshot and has been restarted once since."""

    def __init__(self, name: str) -> None:
        assert msgspec.msgpack.decode(snapshots()[name])["version"] == 13
        self.evaluator = Evaluator.restore(CONFIG, restore_old(CONFIG, snapshots()[name]).snapshot())
        self.story = STORIES[name]
        self.second = self.story.upgraded_at
        self.old_ids = [incident.id for incident in self.evaluator.incidents()]

    def play(self, seconds: int, story: Story | None = None) -> list[IncidentEvent]:
        """Go on with the story, or with another, and return the events that are news."""
        self.second += seconds
        events = play(self.evaluator, story or self.story, self.second - seconds, self.second)
        return [event for event in events if event.reason != "figures"]

    def goes_on_for(self) -> set[str]:
        """Return the services of the old incidents that are open."""
        old = [each for each in self.evaluator.incidents() if each.id in self.old_ids and each.state == "open"]
        return {service for incident in old for service in incident.services or services_in(incident)}

    def of_old(self, events: list[IncidentEvent]) -> list[str]:
        """Return the names of the old incidents' events."""
        return [event.event for event in events if event.incident.id in self.old_ids]


def paged(events: list[IncidentEvent]) -> list[tuple[str, ...]]:
    """Return the services of each page."""
    return [event.incident.services or services_in(event.incident) for event in events if event.event == "paged"]


@pytest.mark.parametrize("name", KNOWN)
def test_a_known_failure_sends_nothing_until_it_is_resolved_under_its_old_key(name: str) -> None:
    upgrade = Upgrade(name)
    (old_id,) = upgrade.old_ids
    assert upgrade.goes_on_for() == ({part.partition("/")[0] for part in upgrade.story.failing} or {"shop"})
    # A slow incident learns anew which parts are slow, which no destination is told.
    unsent = ("changed",) if upgrade.story.is_slow else ()
    assert [event for event in upgrade.play(200) if event.reason not in unsent] == []
    events = upgrade.play(200 if upgrade.story.is_slow else 150, Story())
    assert [(event.incident.id, event.event, event.reason) for event in events] == [(old_id, "closed", "recovered")]
    assert not upgrade.goes_on_for()


@pytest.mark.parametrize("name", SWALLOWED)
def test_a_swallowed_service_gets_a_page_of_its_own(name: str) -> None:
    upgrade = Upgrade(name)
    assert upgrade.goes_on_for() == {"shop"}
    events = upgrade.play(60)
    assert upgrade.of_old(events) == []
    assert paged(events) == [("billing",)]


@pytest.mark.parametrize("name", ["never told", "hidden by a mute", "joined after the acknowledgement"])
def test_the_all_clear_names_only_the_services_that_have_recovered(name: str) -> None:
    upgrade = Upgrade(name)
    events = upgrade.play(100, Story({"billing/pay": 0}))
    assert [(event.event, event.incident.services) for event in events if event.incident.id in upgrade.old_ids] == [
        ("closed", ("shop",))
    ]
    assert paged(events) == [("billing",)]


def test_a_table_that_shared_the_incident_gets_a_page_of_its_own() -> None:
    upgrade = Upgrade("with a table")
    assert upgrade.goes_on_for() == {"shop"}
    assert paged(upgrade.play(200)) == [("store",)]
    assert upgrade.of_old(upgrade.play(150, Story())) == ["closed"]


def test_a_muted_failure_pages_once_when_its_window_ends() -> None:
    upgrade = Upgrade("hidden by a mute")
    upgrade.play(100)
    events = upgrade.play(200)
    assert paged(events) == [("shop",)]
    assert events[-1].incident.affected[0].traffic.sources[0].share == pytest.approx(0.2)


@pytest.mark.parametrize(("table", "service"), [("billing/pay", "billing"), ("orders", "store"), ("shop/r9", "shop")])
def test_a_later_outage_pages_by_itself(table: str, service: str) -> None:
    upgrade = Upgrade("several parts")
    events = upgrade.play(70, Story(upgrade.story.failing | {table: 0}, share=1.0))
    assert "closed" not in upgrade.of_old(events)
    assert any(service in services for services in paged(events))


def test_a_further_part_of_the_service_pages_as_it_does_without_an_upgrade() -> None:
    upgrade = Upgrade("several parts")
    further = Story(upgrade.story.failing | {"shop/r9": 0})
    evaluator = Evaluator(CONFIG)
    play(evaluator, upgrade.story, 0, upgrade.second)
    without_upgrade = play(evaluator, further, upgrade.second, upgrade.second + 100)
    assert paged(upgrade.play(100, further)) == paged(without_upgrade) == [("shop",)]


def test_an_old_ticket_does_not_hold_back_a_page() -> None:
    upgrade = Upgrade("ticket")
    assert [incident.severity for incident in upgrade.evaluator.incidents()] == ["ticket"]
    events = upgrade.play(60, replace(upgrade.story, share=1.0))
    assert upgrade.of_old(events) == []
    assert paged(events) == [("shop",)]


def test_a_failure_that_had_not_paged_yet_pages_once() -> None:
    assert paged(Upgrade("not yet paged").play(60)) == [("shop",)]

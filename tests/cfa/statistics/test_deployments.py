"""Which versions are deployments, and what pages say about them."""

from dataclasses import replace

import msgspec
import pytest
from msgspec import structs

from cfa.engine import snapshots
from cfa.engine.evaluator import Evaluator
from cfa.migrations.snapshots.conversion import upgrade_snapshot
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, PartReadings, Series
from fivenines_core.wire.versions import HEADER_VERSION_PREFIX, VERSIONS_MAX
from tests.cfa.detectors.checks.story import Story, down, team
from tests.cfa.world import START


class VersionStory(Story):
    """``versions`` has the header that each check or service sends."""

    def __init__(self, services=None, **versions):
        super().__init__(services or {"shop": {}})
        self.versions = versions or {"shop": "1"}
        self.found = []

    def readings(self, second, location, rule, phase=0):
        """Add the versions to the results."""
        readings = super().readings(second, location, rule, phase)
        for number, reading in enumerate(readings):
            series = reading.series
            if version := self.versions.get(series.check) or self.versions.get(series.resource):
                series = structs.replace(series, software_version=HEADER_VERSION_PREFIX + version)
                readings[number] = replace(reading, series=series)
        return readings

    def show(self, version, seconds, step=1):
        """Let time pass while the shop's header has this version."""
        self.versions["shop"] = version
        self.run(seconds, step=step)

    def scrape(self, *versions, requests=50):
        """Let 15 seconds pass, in which the servers are scraped in turn."""
        for number, version in enumerate(versions):
            at = START + self.second + number * 15 // len(versions)
            fields = {"source": Source.SERVER, "host": f"web-{number}", "zone": ""}
            series = Series(operation=OperationClass.CHECK, resource="shop", software_version=version, **fields)
            counts = {Outcome.SUCCESS: {"acme": requests}}
            parts = PartReadings(series=series, at=int(at), counts=counts, covered_seconds=15)
            self.evaluator.step(FeedEntry(cursor=0, received_at=at, readings=(), by_part=(parts,), **fields))
        self.second += 15

    def record(self, version, service="shop"):
        """Record a deployment as a pipeline does."""
        self.act("deployed", version, services=(service,))

    def deployments(self):
        """Return the version, the second and the witness of each deployment so far."""
        self.found += self.evaluator.deployments.take_unsaved()
        return [(each.version, int(each.at - START), each.by or each.source) for each in self.found]


def test_only_the_first_sight_of_a_new_version_is_a_deployment():
    story = VersionStory()
    story.show("1", 20)
    for version in "2121222":
        story.show(version, 2)
    story.restart()
    story.show("2", 5)
    assert story.evaluator.deployments.latest("shop").at == START + 20
    assert story.evaluator.deployments.take_unsaved() == ()


def test_servers_that_differ_at_the_first_start_and_further_servers_of_a_rollout_are_none():
    story = VersionStory()
    for _ in range(4):
        story.scrape("1", "1", "2")
    for versions in ("312", "332", "333"):
        story.scrape(*versions)
    assert story.deployments() == [("3", 60, "servers")]


@pytest.mark.parametrize(
    ("seconds", "requests", "is_deployment"), [(600, 3, True), (570, 1000, False), (900, 1, False)]
)
def test_a_return_needs_ten_minutes_and_a_hundred_responses_of_others(seconds, requests, is_deployment):
    story = VersionStory()
    for _ in range(5):
        story.scrape("1")
    for _ in range(seconds // 15):
        story.scrape("2", requests=requests)
    story.scrape("1")
    assert [version for version, *_ in story.deployments()] == (["2", "1"] if is_deployment else ["2"])


def test_a_stop_of_a_day_replaces_no_version():
    story = VersionStory()
    story.show("1", 10)
    story.second += 86_400
    story.restart()
    story.show("1", 10)
    assert story.deployments() == []


def test_the_first_start_after_an_upgrade_finds_none():
    story = VersionStory()
    story.show("1", 10)
    old = msgspec.msgpack.decode(story.evaluator.snapshot()) | {"version": snapshots.VERSION - 1}
    del old["deployments"]
    upgraded, _ = upgrade_snapshot(msgspec.msgpack.encode(old), story.config.cfa)
    story.evaluator = Evaluator.restore(story.config.cfa, upgraded)
    story.show("1", 10)
    story.show("2", 1)
    assert story.deployments() == [("2", 20, "checks")]


def test_a_rare_check_of_another_program_does_not_return_each_time():
    checks = [
        {"url": "http://a.example/", "name": "front"},
        {"url": "http://b.example/", "name": "api", "every": "15m"},
    ]
    story = VersionStory({"shop": {"checks": checks}})
    front, api = (check.id for check in story.config.cfa.inventory.services["shop"].checks.values())
    story.versions = {front: "1", api: "7"}
    story.run(1805, step=5)
    assert set(story.evaluator.deployments.services["shop"].sightings) == {"1", "7"}
    assert story.deployments() == []


def test_a_header_and_the_servers_show_one_deployment():
    story = VersionStory()
    for version in "111122":
        story.scrape(version)
        story.show(version, 1)
    assert story.deployments() == [("2", 64, "servers")]


def test_a_record_its_retry_and_a_much_later_sighting_are_one_deployment():
    story = VersionStory()
    story.show("1", 10)
    story.record("2")
    story.show("1", 900, step=5)
    story.record("2")
    story.show("2", 10)
    assert story.deployments() == [("2", 10, "ada")]


def test_a_record_after_the_sighting_adds_none_but_a_recorded_rollback_does():
    story = VersionStory()
    story.show("1", 10)
    story.show("2", 10)
    story.record("2")
    story.record("1")
    story.show("1", 10)
    assert story.deployments() == [("2", 10, "checks"), ("1", 20, "ada")]


def test_a_header_that_always_differs_takes_bounded_memory():
    story = VersionStory()
    for number in range(100):
        story.show(f"request-{number}", 1)
    assert len(story.evaluator.deployments.services["shop"].sightings) == 2 * VERSIONS_MAX


def test_a_renamed_service_keeps_its_versions_and_a_removed_one_is_forgotten():
    story = VersionStory()
    story.show("1", 10)
    story.show("2", 10)
    story.restart({"market": {"was": "shop"}})
    story.versions = {"market": "2"}
    story.run(10)
    latest = story.evaluator.deployments.latest("market")
    assert (latest.service, latest.version, story.deployments()) == ("market", "2", [])
    story.restart({"blog": {}})
    assert story.evaluator.deployments.services == {}


def outage_after(seconds, version="2"):
    story = VersionStory()
    story.show("1", 10)
    story.show(version, seconds, step=5)
    story.run(40, down("shop"))
    return story


def test_every_message_names_the_deployment_before_the_page_and_not_the_later_fix():
    story = outage_after(15)
    story.record("3")
    story.restart()
    story.act("acknowledge", story.sent[0].incident.id)
    story.show("3", 150)
    assert story.kinds()[0] == "trigger"
    assert story.kinds()[-1] == "resolve"
    for sent in story.sent:
        assert "shop 2 was deployed at" in story.text(sent)
        assert "15 s before the problem began." in story.text(sent)
        assert "shop 3" not in story.text(sent)


@pytest.mark.parametrize(("seconds", "is_named"), [(1795, True), (1805, False)])
def test_a_page_looks_back_for_half_an_hour(seconds, is_named):
    story = outage_after(seconds)
    assert ("deployed" in story.text(story.sent[0])) == is_named


def test_a_deployment_changes_neither_the_time_nor_the_facts_of_a_page():
    without, with_one = outage_after(15, "1"), outage_after(15, "2")
    assert with_one.news() == without.news()
    plain, named = (story.text(story.sent[0]).splitlines() for story in (without, with_one))
    assert named[1].startswith(plain[1])
    assert named[2:] == plain[2:]


def test_a_team_is_told_only_of_its_own_services_deployment():
    story = VersionStory({"shop": team("a"), "blog": team("b")}, shop="1", blog="1")
    story.run(10)
    story.record("2", "blog")
    story.run(40, down("shop", "blog"))
    pages = [sent for sent in story.sent if sent.notify == "trigger" and sent.destination != "log"]
    assert len({sent.incident.id for sent in pages}) == 1
    assert {sent.incident.services: "blog 2 was deployed" in story.text(sent) for sent in pages} == {
        ("shop",): False,
        ("blog",): True,
    }

"""Which locations vote, what confirms a recovery, and which failures are current."""

import zlib
from pathlib import Path

import pytest
from msgspec import structs

from fivenines_core.wire.categories import Source
from fivenines_core.wire.series import FeedEntry, Health
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.engine.stored_snapshots import restore_old
from tests.cfa.world import START

HOURLY = {"every": "1h", "page_after": "3s"}


def play(story, seconds, results, *, silent=lambda _second, _location: False):
    """Let every location report each second. ``results`` maps (second, location) to whether a probe then fails."""
    for second in range(story.second, story.second + seconds):
        for location in (name for name in story.locations if not silent(second, name)):
            fails = results.get((second, location))
            story.deliver(
                location,
                [] if fails is None else story.readings(second, location, lambda _, fails=fails: fails, second),
            )
        story.second += 1


def failures(location, *seconds):
    return {(second, location): True for second in seconds}


@pytest.mark.parametrize(("dies_at", "pages_at"), [(10, 103), (98, 113), (None, None)])
def test_a_good_vote_holds_only_while_its_location_reports(dies_at, pages_at):
    story = Story({"shop": HOURLY | {"method": "POST"}}, locations=("az1", "az2"))
    results = {(0, "az1"): False, (0, "az2"): False} | failures("az1", 100, 101, 103)
    play(story, 200, results, silent=lambda second, name: name == "az2" and second >= (dies_at or 999))
    pages = [second for kind, second in story.messages() if kind == "trigger"]
    assert pages == ([pages_at] if pages_at else [])


def test_a_vote_that_lapses_long_after_the_last_retry_still_pages():
    story = Story({"shop": HOURLY | {"method": "POST"}}, locations=("az1", "az2"))
    results = {(0, "az1"): False, (0, "az2"): False} | failures("az1", 10, 11, 13)
    play(story, 100, results, silent=lambda second, name: name == "az2" and second >= 60)
    assert story.messages()[0] == ("trigger", 75)


def test_locations_that_each_saw_the_whole_wait_page_without_a_further_retry():
    story = Story({"shop": HOURLY | {"method": "POST"}}, locations=("az1", "az2"))
    play(story, 20, {(0, "az1"): False, (0, "az2"): False} | failures("az1", 10, 13) | failures("az2", 11, 14))
    assert story.messages() == [("trigger", 14)]


def test_a_blip_beside_a_broken_path_is_no_outage():
    story = Story({"shop": HOURLY}, locations=("az1", "az2"))
    results = {(0, "az2"): False, (23, "az2"): False} | failures("az1", 0, 10, 21, 22, 25) | failures("az2", 20, 22)
    play(story, 28, results)
    assert story.kinds() == []


def test_failures_without_retries_are_one_outage_and_not_chronic_too():
    checks = [{"name": name, "url": f"http://x.example/{name}", "every": "1m", "retries": 0} for name in "ab"]
    story = Story({"shop": {"checks": checks}})
    story.run(200, down("shop"))
    assert [incident.reason for incident in story.evaluator.incidents()] == ["down"]


def test_one_good_result_resolves_nothing_while_a_spool_may_hold_the_retry():
    story = Story({"shop": HOURLY | {"method": "POST"}})
    play(story, 90, failures("az1", 0, 1, 4) | {(20, "az1"): False}, silent=lambda second, _: 25 < second < 80)
    story.deliver("az1", story.readings(30, "az1", down("shop"), 30))
    play(story, 30, {})
    assert [kind for kind, sent in zip(story.kinds(), story.sent, strict=True) if sent.incident.services] == ["trigger"]


def test_a_gap_in_the_whole_feed_changes_no_vote():
    story = Story({"shop": HOURLY}, locations=("az1", "az2"))
    results = {(0, "az1"): False, (0, "az2"): False} | failures("az1", 100, 101, 104, 108)
    play(story, 140, results, silent=lambda second, name: 10 <= second < (100 if name == "az1" else 110))
    assert story.kinds() == []
    story = Story({"shop": HOURLY}, locations=("az1", "az2"))
    play(story, 110, results, silent=lambda second, name: 50 <= second < 100 or (name == "az2" and second > 5))
    assert story.messages() == [("trigger", 104)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "later", "resolved_at"),
    [
        ({}, {}, None),
        ({}, {29: False}, None),
        ({}, {30: False}, 30),
        ({}, {25: True, 30: False}, None),
        ({"method": "POST"}, {}, 53),
        ({"retries": 0}, {}, 53),
        ({"method": "POST"}, {30: False}, 30),
    ],
)
def test_a_recovery_needs_a_second_good_result_unless_retries_are_limited(settings, later, resolved_at):
    story = Story({"shop": HOURLY | {"within": "10s"} | settings})
    play(
        story,
        120,
        failures("az1", 0, 1, 4) | {(second, "az1"): fails for second, fails in ({20: False} | later).items()},
    )
    assert story.messages() == [("trigger", 4), *([("resolve", resolved_at)] if resolved_at else [])]


def test_a_location_ticket_needs_a_second_good_result_too():
    story = Story({"shop": HOURLY}, locations=("az1", "az2", "az3"))
    results = {(5, "az2"): False, (5, "az3"): False, (50, "az1"): False} | failures("az1", 0, 10, 35)
    play(story, 100, results)
    assert story.kinds() == ["ticket"]
    play(story, 2, {(100, "az1"): False})
    assert story.news()[1:] == [("ticket", "recovered", 100)]


@pytest.mark.slow
@pytest.mark.parametrize(("fails_until", "resolved_at"), [(0, 315), (500, 555)])
def test_an_address_that_a_reload_removes_ends_with_the_recovery_of_the_rest(fails_until, resolved_at):
    story = Story({"shop": {"every": "1m", "addresses": ["10.0.0.1", "10.0.0.2"]}})
    story.address_of = lambda _: "10.0.0.2"
    story.run(301, lambda probe: probe.second < 300 or None)
    story.restart({"shop": {"every": "1m", "addresses": ["10.0.0.1"]}})
    story.address_of = lambda _: None
    story.deliver("az1", story.readings(300, "az1", lambda _: fails_until > 0))
    story.run(400, lambda probe: probe.second < fails_until)
    assert [second for kind, second in story.messages() if kind == "resolve"] == [pytest.approx(resolved_at, abs=5)]


@pytest.mark.slow
def test_an_address_that_hangs_is_not_taken_for_retired_after_a_restart():
    story = Story({"shop": {"every": "2s", "within": "20s"}})
    for second in range(200):
        story.second, readings = second, []
        for address, started in (("10.0.0.1", second), ("10.0.0.2", second - 20)):
            story.address_of = lambda _, address=address: address
            if started >= 0 and not (started < 140 and second >= 80):
                readings += story.readings(started, "az1", lambda _, address=address: address == "10.0.0.2")
        story.deliver("az1", readings)
    assert story.kinds() == ["trigger"]


def test_spooled_failures_page_once_no_later_result_can_be_on_its_way():
    story = Story({"shop": HOURLY | {"method": "POST"}})
    play(story, 300, {(0, "az1"): False}, silent=lambda second, _: second > 5)
    story.deliver("az1", [each for at in (100, 101, 104) for each in story.readings(at, "az1", down("shop"), at)])
    play(story, 30, {})
    assert story.messages() == [("trigger", 315)]


def test_timeouts_that_stalls_have_extended_are_no_backlog():
    story = Story({"shop": {"within": "30s"}})
    story.failure_of = lambda _: {"total_ms": 55_000.0}
    story.run(5)
    for second in range(5, 70):
        story.second = second
        story.deliver("az1", story.readings(second - 55, "az1", down("shop")) if second >= 60 else [])
    assert story.messages() == [("trigger", 63)]


def test_the_checks_of_an_untrusted_host_page_and_count():
    story = Story({"shop": {}})
    for second in range(5):
        at, host = START + second + 0.5, "az1-canary-1"
        readings = tuple(story.readings(second, "az1", down("shop")))
        entry = FeedEntry(cursor=second, received_at=at, host=host, zone="az1", source=Source.CANARY, readings=readings)
        story.evaluator.step(
            structs.replace(entry, health=(Health(host=host, zone="az1", at=at, untrusted=second > 0),))
        )
    assert story.evaluator.alerts.current.status("shop", at).state == "firing"
    assert story.evaluator.statistics.windows.sums[0, :, :, 1].sum(axis=1).max() == 5


def test_each_kind_of_alert_goes_on_from_a_snapshot_of_version_12():
    """Release 7a433890 wrote it at 600 s: shop is down, blog fails now and then, and az1 cannot reach wiki."""
    story = Story({"blog": {}, "shop": {}, "wiki": {}}, locations=("az1", "az2", "az3"))
    snapshot = (Path(__file__).parents[3] / "recordings/engine_snapshots/three_kinds.12").read_bytes()
    story.evaluator = restore_old(story.config.cfa, zlib.decompress(snapshot))
    story.upgrade(600, [])
    before = {each.id: each.reason for each in story.evaluator.incidents() if each.state == "open"}
    assert sorted(before.values()) == ["chronic_failures", "down", "minority_of_locations"]
    story.run(12)
    assert {each.id for each in story.evaluator.incidents()} >= before.keys()
    assert [each.reason for each in story.evaluator.incidents() if each.state == "open"] == ["chronic_failures"]


def test_one_good_result_resolves_nothing_if_its_canary_dies_before_the_retry_has_ended():
    story = Story({"shop": HOURLY | {"within": "10s", "method": "POST"}}, locations=("az1", "az2"))
    play(story, 45, failures("az1", 0, 1, 4) | {(20, "az1"): False})
    story.locations = ("az2",)
    story.run(120, lambda _: None)
    assert [sent.notify for sent in story.sent if sent.incident.affected] == ["trigger"]

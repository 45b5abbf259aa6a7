"""Downtime and uptime from the real detector's record."""

import random

import pytest

from cfa.detectors.checks.downtime import DowntimeMeter
from cfa.detectors.checks.ended_stretches import MAX_STRETCHES
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.maintenance import MaintenanceLog
from cfa.incidents.silence import Mute
from cfa.services.open_incidents import is_note
from cfa.services.reading import read_record
from cfa.state.database import Commit, EngineDatabase, Snapshot
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.excuses import Excuse, excluded_windows
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.series import CutOff
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.world import START

THREE = ("az1", "az2", "az3")
TWO_CHECKS = {"checks": [{"get": f"http://shop.example/{name}", "name": name} for name in ("home", "pay")]}


def between(*spans):
    return lambda probe: any(start <= probe.second < end for start, end in spans)


def figures(story, windows=(), exclusions=(), *, service="shop", record=None):
    now, record = START + story.second, record or story.evaluator.uptime_record(0.0, windows)
    timeline = UptimeCalculator(story.config.cfa.inventory, record, now, exclusions).timeline(service)
    uptime = timeline.uptime(START, now, 0.9)
    assert sum(row.downtime_seconds for row in timeline.rows(START, now)) == pytest.approx(
        uptime.downtime_seconds or 0, abs=0.001
    )
    return uptime


@pytest.mark.slow
@pytest.mark.parametrize(
    ("spans", "seconds", "verdict"),
    [
        ([], 0, "met"),
        ([(10, 11)], 0, "met"),
        ([(10, 12)], 2, "met"),
        ([(10, 30)], 20, "met"),
        ([(10, 31)], 21, "missed"),
        ([(10, 30), (60, 80), (150, 165)], 55, "missed"),
        ([(150, 999)], 50, "missed"),
    ],
    ids=["healthy", "one probe", "blip", "the allowance", "more", "flapping", "open"],
)
def test_downtime_is_the_length_of_the_outages(spans, seconds, verdict):
    story = Story({"shop": {}})
    story.run(70, between(*spans))
    story.restart()
    story.run(130, between(*spans))
    uptime = figures(story)
    assert (uptime.downtime_seconds, uptime.uptime_verdict, uptime.uptime) == (seconds, verdict, 1 - seconds / 200)
    assert uptime.downtime_budget_remaining == pytest.approx(1 - seconds / 20)


def test_outages_of_two_checks_count_once():
    story = Story({"shop": TWO_CHECKS})
    story.run(100, lambda probe: between((10, 40) if "pay" in probe.check else (30, 60))(probe))
    assert figures(story).downtime_seconds == 50


@pytest.mark.slow
def test_one_location_alone_adds_nothing():
    story = Story({"shop": {}}, locations=THREE)
    story.run(100, lambda probe: probe.location == "az1" or 50 <= probe.second < 70)
    assert figures(story).downtime_seconds == 20


@pytest.mark.slow
@pytest.mark.parametrize(("dead", "seconds"), [(1, 60), (2, 120), (3, 180)])
def test_addresses_count_with_their_share(dead, seconds):
    story = Story({"shop": {}})
    story.address_of = lambda probe: f"10.0.0.{probe.second % 3}"
    story.run(240, lambda probe: 30 <= probe.second < 210 and probe.second % 3 < dead)
    assert figures(story).downtime_seconds == pytest.approx(seconds, abs=3)


@pytest.mark.slow
@pytest.mark.parametrize("locations", [THREE[:1], THREE])
@pytest.mark.parametrize("share", [0.03, 0.2, 0.5, 0.8])
def test_a_partial_failure_counts_with_the_share_of_its_worst_check(share, locations):
    story, rng = Story({"shop": TWO_CHECKS}, locations=locations), random.Random(1)
    story.run(1200, lambda probe: rng.random() < (share if "pay" in probe.check else share / 3))
    assert 1 - figures(story).uptime == pytest.approx(share, rel=0.1, abs=0.01)


def test_time_in_which_fivenines_was_off_is_neither_up_nor_down():
    story = Story(
        {"shop": {"checks": [{"get": "http://shop.example/"}, {"get": "http://shop.example/a", "every": "1h"}]}}
    )
    story.run(40, between((20, 999)))
    story.second += 600
    story.restart()
    story.run(60, between((20, 650)))
    uptime = figures(story)
    assert (uptime.downtime_seconds, uptime.watched_seconds, uptime.uptime_verdict) == (30, 100, "not_enough_watched")
    assert uptime.most_downtime_seconds == 630


def test_a_service_without_results_has_no_uptime():
    story = Story({"shop": {}})
    story.run(5, lambda _: None)
    assert (figures(story).uptime, figures(story).downtime_seconds) == (None, None)


@pytest.fixture
def outage():
    story = Story({"shop": TWO_CHECKS})
    story.run(100, lambda probe: "pay" in probe.check and 20 <= probe.second < 80)
    return story


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scope", "seconds"),
    [({"service": "sh*,blog"}, 43), ({"service": "blog"}, 60), ({"endpoint": "*pay"}, 43), ({"endpoint": "*home"}, 60)],
)
def test_a_repeating_window_takes_out_exactly_what_it_covers(outage, scope, seconds):
    first, log = START + 30 - 3 * 86_400, MaintenanceLog()
    mute = Mute(
        id="m",
        kind="maintenance",
        scope=scope,
        starts_at=first,
        ends_at=first + 17,
        author="ada",
        repeat="daily",
        exclude=True,
    )
    log.extend(
        [
            RecordedAction(
                number=1, after=0, at=first, action=OperatorAction(kind="mute", by="ada", object_id="m", mute=mute)
            )
        ]
    )
    uptime = figures(outage, excluded_windows(log.windows(0.0, START + 100), "local"))
    assert (uptime.downtime_seconds, uptime.planned_downtime_seconds) == (seconds, 60 - seconds)


def test_an_exclusion_of_the_ledger_counts_until_it_is_undone_or_its_window_is_ended(outage):
    excluded, undone = (LedgerExclusion(1, START, START + 50, {"table": "shop"}, each) for each in (True, False))
    ended_early = Excuse(START, START + 25, {"service": "shop"}, exclusion=1)
    assert figures(outage, (), [excluded]).downtime_seconds == 30
    assert figures(outage, [ended_early], [excluded]).downtime_seconds == 55
    assert figures(outage, [ended_early], [undone]).downtime_seconds == 60


def test_a_false_alarm_of_a_centre_that_was_cut_off_is_taken_back(outage):
    outage.evaluator.alerts.retract(CutOff(hosts=("az1-canary-1",), since=START + 19, until=START + 81), START + 100)
    assert figures(outage).downtime_seconds == 0


@pytest.mark.slow
def test_a_renamed_service_keeps_its_past(outage):
    outage.restart({"market": TWO_CHECKS | {"was": "shop"}})
    outage.run(20)
    assert figures(outage, service="market").uptime == 0.5
    assert figures(outage, [Excuse(START, START + 90, {"service": "sh*"})], service="market").uptime == 1


@pytest.mark.slow
def test_the_engines_file_has_ended_and_open_outages(outage, tmp_path):
    outage.run(20, down("shop"))
    evaluator, path = outage.evaluator, tmp_path / "cfa.sqlite"
    with EngineDatabase(path) as database:
        snapshot = Snapshot(1, evaluator.at, evaluator.snapshot(), b"[]")
        database.apply(Commit(snapshot=snapshot, outages=evaluator.recorder.take_unsaved()), evaluator.at)
    assert figures(outage, record=read_record(path, "local", evaluator.config.inventory, 0.0, evaluator.at)) == figures(
        outage
    )
    assert figures(outage).downtime_seconds == 80


def test_endless_flapping_takes_bounded_room_and_keeps_its_sum():
    meter = DowntimeMeter()
    for number in range(2_000):
        meter.add(Stretch(30.0 * number, 30.0 * number + 7))
    assert len(meter.ended) <= MAX_STRETCHES
    assert sum(each.seconds for each in meter.stretches(1e6)) == pytest.approx(14_000)


@pytest.mark.slow
def test_a_broken_path_adds_nothing_when_the_other_location_falls_silent():
    story = Story({"shop": {}}, locations=THREE[:2])
    for locations in (THREE[:2], THREE[:1], THREE[:2]):
        story.locations = locations
        story.run(50, lambda probe: probe.location == "az1")
    assert figures(story).downtime_seconds == 0


def test_resolving_by_hand_neither_heals_a_service_nor_ends_its_downtime():
    story = Story({"shop": {"every": "20s"}})
    story.run(45, between((20, 100)))
    story.act("resolve", story.sent[0].incident.id)
    assert story.evaluator.alerts.current.status("shop", START + 45).state == "unknown"
    story.run(80, between((20, 100)))
    assert figures(story).downtime_seconds == 80


@pytest.mark.slow
def test_one_locations_lossy_path_is_only_a_note():
    story = Story({"shop": {}}, locations=THREE[:2])
    story.run(200, lambda probe: probe.location == "az1" and probe.second % 10 == 0)
    assert ([is_note(each) for each in story.evaluator.incidents()], figures(story).downtime_seconds) == ([True], 0)

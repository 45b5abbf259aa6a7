"""The choice among gateways, the centre's time, the host's name, and ticks across reloads."""

import shutil
from types import SimpleNamespace

import msgspec
import pytest

from canary.joining.centre_clock import CentreClock
from canary.joining.folder import JoinedFolder
from canary.joining.offers import ORPHANED_SECONDS, Offers
from canary.kinds.registry import CanarySection
from canary.schedule.open_loop import OpenLoop
from canary.schedule.plan import Host
from canary.schedule.schedule import schedules_of
from fivenines_core.wire.assignment import Assignment

OLD, NEW, NEWEST = (Assignment(location="far", digest=digest, settings={}) for digest in ("old", "new", "newest"))


def pair(saved=OLD):
    offers = Offers(saved)
    offers.add_gateway("a")
    offers.add_gateway("b")
    return offers


@pytest.mark.parametrize(("reloaded", "other"), ["ab", "ba"])
def test_a_reload_at_either_gateway_is_followed_and_kept(reloaded, other):
    offers = pair()
    for url in "ab":
        offers.record_offer(url, OLD, 0)
    for at in range(1, 200, 5):
        offers.record_offer(reloaded, NEW, at)
        assert offers.chosen == NEW
        if at % 2:
            offers.record_failure(reloaded, is_refusal=False)
        offers.record_offer(other, OLD, at)
        assert offers.chosen == NEW
    offers.record_offer(other, NEWEST, 200)
    assert offers.chosen == NEWEST


def test_the_remaining_gateway_prevails_after_a_while_and_keeps_the_canary():
    offers = pair(NEW)
    offers.record_offer("b", OLD, 0)
    assert offers.chosen == NEW
    offers.record_offer("b", OLD, ORPHANED_SECONDS)
    offers.record_offer("a", NEW, ORPHANED_SECONDS + 1)
    assert offers.chosen == OLD


def test_a_refusal_is_final_only_from_a_gateway_that_should_know_the_token_and_if_none_accepts():
    offers = pair()
    offers.record_failure("a", is_refusal=False)
    offers.record_failure("b", is_refusal=True)
    assert offers.refused_by is None
    offers.record_offer("b", OLD, 0)
    offers.record_failure("a", is_refusal=True)
    assert offers.refused_by is None
    offers.record_failure("b", is_refusal=False)
    assert offers.refused_by == "a"


def test_the_centres_time_survives_slow_responses_steps_and_restarts(monkeypatch):
    machine = SimpleNamespace(wall=1_003_600.0, uptime=50.0)
    monkeypatch.setattr("canary.joining.centre_clock.time", SimpleNamespace(time=lambda: machine.wall))
    monkeypatch.setattr("canary.joining.centre_clock.uptime", lambda: machine.uptime)
    monkeypatch.setattr("canary.joining.centre_clock._kernel_boot_id", lambda: "this boot")
    clock = CentreClock()
    assert clock.offset_seconds() is None
    clock.correct(1_000_000.0, 0.0)
    clock.correct(999_990.0, 10.0)
    assert (clock.now(), clock.offset_seconds()) == (1_000_000.0, 3600.0)
    saved = clock.saved()
    assert CentreClock(msgspec.structs.replace(saved, boot="earlier", booted_at=0.0)).now() == 1_000_000.0
    machine.wall -= 3600
    assert (clock.now(), clock.offset_seconds(), CentreClock(saved).now()) == (1_000_000.0, 0.0, 1_000_000.0)


def test_host_names_are_stable_and_distinct(tmp_path, monkeypatch):
    def name(folder, machine):
        monkeypatch.setattr("socket.gethostname", lambda: machine)
        with (joined := JoinedFolder(tmp_path / folder)).lock():
            return joined.host_name("far")

    first = name("one", "pod-0")
    assert name("one", "another container") == first
    shutil.copytree(tmp_path / "one", tmp_path / "copy")
    assert len({first, name("two", "pod-0"), name("copy", "pod-0")}) == 3
    shutil.rmtree(tmp_path / "one")
    assert name("one", "pod-0") == first
    shutil.rmtree(tmp_path / "one")
    assert name("one", "pod-1") != first


@pytest.mark.slow
def test_frequent_reloads_neither_starve_nor_repeat_a_rare_check(monkeypatch):
    host, ticks, start, now = Host("far-canary-1", "far", 0, is_joined=True), [], 0.0, 0.0
    monkeypatch.setattr("canary.schedule.open_loop.monotonic", lambda: now)
    for reload in range(900):
        names = [*(f"other{number}" for number in range(reload % 4)), "rare"]
        checks = [{"kind": "tcp", "name": name, "host": "db", "port": 1, "cadence_seconds": 300} for name in names]
        schedules = schedules_of(CanarySection(checks=checks), host, 1, {"rare"}, origin=0.0, start=start)
        now += 1.9
        start = OpenLoop(schedules, prepare=ticks.append, start=print, missed=pytest.fail).hand_over()
    numbers = [tick.number for tick in ticks]
    assert numbers in (list(range(5)), list(range(6)))

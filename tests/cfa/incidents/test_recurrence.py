"""Maintenance that repeats: at the same local time, over changes of clocks, restarts and upgrades."""

import zlib
from dataclasses import replace
from datetime import UTC, datetime
from itertools import groupby

import pytest
from msgspec import structs

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.recurrence import Repeat
from cfa.incidents.silence import Mute
from tests.cfa.engine.stored_snapshots import SNAPSHOTS, restore_old
from tests.cfa.service_world import feed
from tests.cfa.world import START


def repeating(first: float, repeat: Repeat, zone: str = "UTC", seconds: float = 3600) -> Mute:
    once = Mute(
        id="m", kind="maintenance", scope={"service": "shop"}, starts_at=first, ends_at=first + seconds, author="ann"
    )
    return replace(once, repeat=repeat, time_zone=zone)


@pytest.mark.parametrize(
    ("first", "repeat", "zone", "starts"),
    [
        ("2027-03-27T02:30+01:00", "daily", "Europe/Berlin", ["03-27 01:30", "03-28 01:30", "03-29 00:30"]),
        ("2026-10-24T02:30+02:00", "daily", "Europe/Berlin", ["10-24 00:30", "10-25 00:30", "10-26 01:30"]),
        ("2027-03-07T23:30-05:00", "weekly", "America/New_York", ["03-08 04:30", "03-15 03:30", "03-22 03:30"]),
        ("2027-04-02T06:00+13:00", "weekdays", "Pacific/Auckland", ["04-01 17:00", "04-04 18:00", "04-05 18:00"]),
        ("2027-01-02T23:30+00:00", "weekdays", "UTC", ["01-04 23:30", "01-05 23:30", "01-06 23:30"]),
    ],
)
def test_each_window_begins_at_its_local_time_and_lasts_its_hour(
    first: str, repeat: Repeat, zone: str, starts: list[str]
) -> None:
    at = int(datetime.fromisoformat(first).timestamp())
    moments = groupby(range(at - 8 * 86_400, at + 15 * 86_400, 600), repeating(at, repeat, zone).is_active)
    windows = [list(window) for in_force, window in moments if in_force][:3]
    assert [f"{datetime.fromtimestamp(one[0], UTC):%m-%d %H:%M}" for one in windows] == starts
    assert [len(one) for one in windows] == [6, 6, 6]


@pytest.mark.slow
def test_a_later_window_holds_a_page_back_until_it_ends_also_after_a_restart() -> None:
    """A clock that is set back afterwards does not move the windows."""
    evaluator = Evaluator(CfaConfig())
    mute = evaluator.triage.mutes["m"] = repeating(START - 70 * 86_400, "weekly", seconds=20)
    evaluator = Evaluator.restore(evaluator.config, evaluator.snapshot())
    entries = list(feed(25, lambda second, service, *_: service == "shop" and second > 2))
    (page,) = [event for entry in entries for event in evaluator.step(entry) if event.event == "paged"]
    assert (int(page.at - START), page.reason) == (20, "maintenance_ended")
    evaluator.step(structs.replace(entries[-1], received_at=START - 3600, readings=()))
    assert (evaluator.at, evaluator.triage.mutes) == (START - 3600, {"m": mute})


def test_a_window_in_a_snapshot_of_version_8_happens_once() -> None:
    evaluator = restore_old(CfaConfig(), zlib.decompress((SNAPSHOTS / "maintenance.8").read_bytes()))
    assert [len(evaluator.triage.active_mutes(1_764_000_001 + days * 86_400)) for days in (0, 1, 7)] == [1, 0, 0]

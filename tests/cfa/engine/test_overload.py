"""When the stalls of the event loop mean that the machine cannot keep up."""

import pytest

from cfa.api.overload_watch import TICK_SECONDS
from cfa.engine.overload import OverloadRule

CALM = (120, 0.001)


def changes(*phases: tuple[float, float]) -> list[float]:
    """Return the times at which the verdict changes. A phase has a length, and the lateness of each timer in it."""
    rule = OverloadRule(started_at=0.0)
    now = 0.0
    times = []
    for seconds, late_seconds in phases:
        end = now + seconds
        while now < end:
            was_overloaded = rule.is_overloaded
            due_at = now + TICK_SECONDS
            now = due_at + late_seconds
            rule.record(due_at, now)
            if rule.is_overloaded != was_overloaded:
                times.append(now)
    return times


def test_a_slow_start_is_no_overload():
    assert changes((30, 2.0), CALM) == []


def test_single_pauses_are_no_overload():
    assert changes(CALM, (1, 3600.0), CALM, (1, 20.0), CALM) == []


def test_a_second_of_work_now_and_then_is_no_overload():
    assert changes(*[(5, 0.05), (1, 1.0)] * 100) == []


@pytest.mark.parametrize("late_seconds", [0.15, 1.0, 10.0])
def test_an_overload_shows_within_half_a_minute_and_ends_about_a_minute_after_it(late_seconds):
    began_at, ended_at = changes(CALM, (300, late_seconds), CALM)
    assert 120 < began_at < 150
    assert 450 < ended_at < 490


def test_stalls_longer_than_the_window_are_an_overload():
    assert len(changes(CALM, (300, 45.0))) == 1


def test_load_that_comes_in_waves_does_not_flicker():
    assert len(changes(CALM, *[(15, 1.0), (45, 0.001)] * 10)) == 1

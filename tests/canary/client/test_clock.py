"""The time of day of a probe that is in flight when the clock is set."""

from types import SimpleNamespace

import pytest

from canary.client import clock


@pytest.mark.parametrize(("step", "started_at"), [(600, 1_005), (-600, 405)])
def test_a_probe_is_dated_neither_in_skipped_time_nor_in_the_future(monkeypatch, step, started_at):
    now, offset = 10, 1_000
    monkeypatch.setattr(clock, "time", SimpleNamespace(monotonic=lambda: now, time=lambda: now + offset))
    own = clock.Clock()
    now, offset = 12, offset + step
    assert (own.wall(5), own.wall()) == (started_at, 1_012 + step)
    now = 30
    assert (own.wall(5), own.wall(12)) == (started_at, 1_012 + step)

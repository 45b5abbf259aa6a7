"""A failing target gets extra probes from all zones, within a budget, until it stays healthy."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from canary.dynamodb.extra_probes import (
    MAX_QUARANTINED,
    QUARANTINE_GAP_SECONDS,
    RECOVERY_SECONDS,
    WATCH_GAP_SECONDS,
    WATCH_SECONDS,
    CloseWatch,
    Quarantine,
    QuarantineTarget,
)
from canary.schedule.confirmations import Confirmation
from canary.schedule.plan import Cell, PartitionKey
from fivenines_core.wire.categories import Connection, OperationClass

CELL = Cell(0, "standard", OperationClass.STRONG_READ, Connection.POOLED)
CELLS = tuple(Cell(i, f"e{i}", OperationClass.WRITE, Connection.FRESH) for i in range(5))


def place(number: int) -> QuarantineTarget:
    return QuarantineTarget(CELL, PartitionKey(f"canary-{number}", f"p{number}"))


def test_a_healthy_target_gets_no_extra_probes() -> None:
    pool = Quarantine(1.0)
    pool.record_result(place(1), bad=False, at=0.0)
    assert len(pool) == 0
    assert pool.due(100.0) == ()


def test_a_failed_target_is_probed_again_after_a_gap_and_one_probe_at_a_time() -> None:
    pool = Quarantine(10.0)
    pool.record_result(place(1), bad=True, at=0.0)
    assert pool.due(QUARANTINE_GAP_SECONDS * 0.9) == ()
    assert pool.due(QUARANTINE_GAP_SECONDS) == (place(1),)
    assert pool.due(QUARANTINE_GAP_SECONDS * 3) == ()
    pool.record_result(place(1), bad=True, at=QUARANTINE_GAP_SECONDS * 3)
    assert pool.due(QUARANTINE_GAP_SECONDS * 4) == (place(1),)
    pool.record_no_result(place(1))
    assert pool.due(QUARANTINE_GAP_SECONDS * 5) == (place(1),)


def test_extra_probes_end_after_the_target_has_been_healthy_for_a_while() -> None:
    """Three successes within ten seconds of the last failure are not enough, and a failure starts the wait again."""
    pool = Quarantine(10.0)
    pool.record_result(place(1), bad=True, at=0.0)
    for at in (1.0, 2.0, 3.0, 4.0):
        pool.record_result(place(1), bad=False, at=at)
    assert len(pool) == 1
    pool.record_result(place(1), bad=True, at=9.0)
    pool.record_result(place(1), bad=False, at=RECOVERY_SECONDS + 8.0)
    pool.record_result(place(1), bad=False, at=RECOVERY_SECONDS + 8.5)
    assert len(pool) == 1
    pool.record_result(place(1), bad=False, at=RECOVERY_SECONDS + 9.0)
    assert len(pool) == 0


def test_keys_that_a_new_plan_lacks_are_forgotten() -> None:
    pool = Quarantine(10.0)
    for number in (1, 2):
        pool.record_result(place(number), bad=True, at=0.0)
    pool.retain_keys(frozenset({place(2).key}))
    assert pool.due(1.0) == (place(2),)


@pytest.mark.slow
@given(
    places=st.integers(1, 400),
    rate=st.floats(0.1, 20.0),
    waits=st.lists(st.floats(0.05, 3.0), min_size=1, max_size=60),
)
def test_the_budget_holds_however_much_fails(places: int, rate: float, waits: list[float]) -> None:
    """Never more than the rate times the time and one bucket, and the pool is bounded."""
    pool, now, probes = Quarantine(rate), 1.0, 0
    for number in range(places):
        pool.record_result(place(number), bad=True, at=0.0)
    assert len(pool) == min(places, MAX_QUARANTINED)
    for wait in waits:
        for one in pool.due(now):
            probes += 1
            pool.record_result(one, bad=True, at=now)
        now += wait
    assert probes <= max(1.0, rate) + rate * (now - 1.0) + 1e-6


@pytest.mark.slow
@given(places=st.integers(2, 20), rounds=st.integers(1, 10))
def test_all_failed_targets_are_probed_evenly(places: int, rounds: int) -> None:
    """The one that has waited longest comes first, so no target gets two probes more than another."""
    pool, now = Quarantine(1.0), 1.0
    counts = dict.fromkeys(range(places), 0)
    for number in counts:
        pool.record_result(place(number), bad=True, at=0.0)
    for _ in range(places * rounds):
        for one in pool.due(now):
            counts[int(one.key.pk.rsplit("-", 1)[1])] += 1
            pool.record_result(one, bad=True, at=now)
        now += 1.0
    assert max(counts.values()) - min(counts.values()) <= 1


def test_a_budget_of_zero_turns_extra_probes_off() -> None:
    pool = Quarantine(0.0)
    pool.record_result(place(1), bad=True, at=0.0)
    assert len(pool) == 0


def due_probes(watch: CloseWatch, start: float, seconds: float) -> list[Confirmation]:
    """Return the probes that are due when polled every tenth of a second."""
    return [look for step in range(int(seconds * 10)) for look in watch.due(start + step / 10)]


def test_a_failed_cell_is_watched_for_a_while() -> None:
    """It is probed four times a second, until it has been healthy for over a minute."""
    watch = CloseWatch(4.0)
    assert due_probes(watch, 0.0, 5.0) == []
    watch.failed(CELLS[0], "a:1", 5.0)
    assert 38 <= len(due_probes(watch, 5.0, 10.0)) <= 42
    watch.failed(CELLS[0], None, 15.0)
    assert due_probes(watch, 14.0 + WATCH_SECONDS, 0.5)
    assert due_probes(watch, 15.0 + WATCH_SECONDS, 5.0) == []
    assert len(watch) == 0


def test_one_extra_probe_in_three_follows_the_normal_rotation() -> None:
    """If all went to the failed address, a wider fault would look like that address's own."""
    watch = CloseWatch(4.0)
    watch.failed(CELLS[0], "a:1", 0.0)
    there = [look.address for look in due_probes(watch, 0.0, 30.0)]
    assert set(there) == {"a:1", None}
    assert abs(there.count(None) / len(there) - 1 / 3) < 0.05


def test_the_budget_is_for_all_cells_together_and_shared_evenly() -> None:
    """A large outage gets no more extra probes than a small one."""
    watch = CloseWatch(4.0)
    for cell in CELLS:
        watch.failed(cell, None, 0.0)
    found = [look.cell for look in due_probes(watch, 0.0, 30.0)]
    assert 115 <= len(found) <= 125
    assert all(abs(found.count(cell) - len(found) / 5) <= 2 for cell in CELLS)


def test_without_a_budget_nothing_is_watched() -> None:
    """It can be switched off."""
    watch = CloseWatch(0.0)
    watch.failed(CELLS[0], None, 0.0)
    assert len(watch) == 0


def test_extra_probes_of_one_cell_always_have_a_pause_between_them() -> None:
    watch = CloseWatch(9.0)
    watch.failed(CELLS[0], None, 0.0)
    assert len(due_probes(watch, 0.0, 10.0)) <= 10.0 / WATCH_GAP_SECONDS + 1

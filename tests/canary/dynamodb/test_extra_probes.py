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
from fivenines_core.wire.observation import Connection, OperationClass

CELL = Cell(0, "standard", OperationClass.STRONG_READ, Connection.POOLED)
CELLS = tuple(Cell(i, f"e{i}", OperationClass.WRITE, Connection.FRESH) for i in range(5))


def place(number: int) -> QuarantineTarget:
    return QuarantineTarget(CELL, PartitionKey(f"canary-{number}", f"p{number}"))


def test_nothing_is_asked_while_all_is_well() -> None:
    """Good answers bring nobody in."""
    pool = Quarantine(1.0)
    pool.record_result(place(1), bad=False, at=0.0)
    assert len(pool) == 0
    assert pool.due(100.0) == ()


def test_a_failed_place_is_asked_again_after_a_gap_and_once_at_a_time() -> None:
    """Not at once, not twice while the answer is out, again a gap after the answer."""
    pool = Quarantine(10.0)
    pool.record_result(place(1), bad=True, at=0.0)
    assert pool.due(QUARANTINE_GAP_SECONDS * 0.9) == ()
    assert pool.due(QUARANTINE_GAP_SECONDS) == (place(1),)
    assert pool.due(QUARANTINE_GAP_SECONDS * 3) == ()
    pool.record_result(place(1), bad=True, at=QUARANTINE_GAP_SECONDS * 3)
    assert pool.due(QUARANTINE_GAP_SECONDS * 4) == (place(1),)
    pool.record_no_result(place(1))
    assert pool.due(QUARANTINE_GAP_SECONDS * 5) == (place(1),)


def test_a_place_leaves_when_it_has_been_well_for_a_while() -> None:
    """Three good answers are not enough within ten seconds of the last failure; a failure starts it all anew."""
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


def test_keys_that_are_no_more_are_forgotten() -> None:
    """After a new plan only its keys are asked."""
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
    pool, now, asked = Quarantine(rate), 1.0, 0
    for number in range(places):
        pool.record_result(place(number), bad=True, at=0.0)
    assert len(pool) == min(places, MAX_QUARANTINED)
    for wait in waits:
        for one in pool.due(now):
            asked += 1
            pool.record_result(one, bad=True, at=now)
        now += wait
    assert asked <= max(1.0, rate) + rate * (now - 1.0) + 1e-6


@given(places=st.integers(2, 20), rounds=st.integers(1, 10))
def test_all_failed_places_are_asked_evenly(places: int, rounds: int) -> None:
    """The one that waited longest comes first: no place is asked twice more often than another."""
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


def test_without_a_budget_nothing_is_kept() -> None:
    """0 switches it off."""
    pool = Quarantine(0.0)
    pool.record_result(place(1), bad=True, at=0.0)
    assert len(pool) == 0


def looks(watch: CloseWatch, start: float, seconds: float) -> list[Confirmation]:
    """All that is due when somebody asks every tenth of a second."""
    return [look for step in range(int(seconds * 10)) for look in watch.due(start + step / 10)]


def test_a_cell_that_failed_is_looked_at_for_a_while() -> None:
    """Four times a second, until it has been well for over a minute."""
    watch = CloseWatch(4.0)
    assert looks(watch, 0.0, 5.0) == []
    watch.failed(CELLS[0], "a:1", 5.0)
    assert 38 <= len(looks(watch, 5.0, 10.0)) <= 42
    watch.failed(CELLS[0], None, 15.0)
    assert looks(watch, 14.0 + WATCH_SECONDS, 0.5)
    assert looks(watch, 15.0 + WATCH_SECONDS, 5.0) == []
    assert len(watch) == 0


def test_one_look_in_three_goes_wherever_the_turn_goes() -> None:
    """Were all at the address that failed, what is as ill elsewhere would be taken for this address's trouble."""
    watch = CloseWatch(4.0)
    watch.failed(CELLS[0], "a:1", 0.0)
    there = [look.address for look in looks(watch, 0.0, 30.0)]
    assert set(there) == {"a:1", None}
    assert abs(there.count(None) / len(there) - 1 / 3) < 0.05


def test_the_budget_is_for_all_cells_together_and_shared_evenly() -> None:
    """A large outage is looked at no more often than a small one."""
    watch = CloseWatch(4.0)
    for cell in CELLS:
        watch.failed(cell, None, 0.0)
    found = [look.cell for look in looks(watch, 0.0, 30.0)]
    assert 115 <= len(found) <= 125
    assert all(abs(found.count(cell) - len(found) / 5) <= 2 for cell in CELLS)


def test_without_a_budget_nothing_is_watched() -> None:
    """It can be switched off."""
    watch = CloseWatch(0.0)
    watch.failed(CELLS[0], None, 0.0)
    assert len(watch) == 0


def test_one_cell_is_never_asked_in_step() -> None:
    """There is a pause between two looks, whatever the budget."""
    watch = CloseWatch(9.0)
    watch.failed(CELLS[0], None, 0.0)
    assert len(looks(watch, 0.0, 10.0)) <= 10.0 / WATCH_GAP_SECONDS + 1

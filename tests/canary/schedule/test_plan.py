"""Phases, keys and addresses of the cells."""

from collections import Counter
from fractions import Fraction
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from canary.config import CanaryConfig, EndpointConfig
from canary.dynamodb.rotation import (
    SINGLE_ITEM_OPERATIONS,
    ItemKind,
    address_index,
    is_delete_cycle,
    item_kind,
    item_prefix,
    key_index,
    peer,
    should_keep_searching,
)
from canary.kinds.http import HttpCheck
from canary.schedule.plan import Cell, cells, groups, hosts, phases_of, quick_cells, slots
from canary.schedule.schedule import Schedule, Tick
from fivenines_core.wire.categories import OperationClass

SIZES = {"cell_count": st.integers(1, 40), "host_count": st.integers(1, 12)}


@given(**SIZES)
def test_no_two_probes_of_the_region_share_an_instant(cell_count: int, host_count: int) -> None:
    """Cells × hosts fill every slot of the cadence exactly once."""
    taken = sorted(slot for rank in range(host_count) for slot in slots(cell_count, host_count, rank))
    assert taken == list(range(cell_count * host_count))


@pytest.mark.slow
@given(**SIZES)
def test_n_hosts_see_a_cell_every_nth_of_the_cadence(cell_count: int, host_count: int) -> None:
    """The slots of one cell over the hosts are exactly evenly spaced."""
    for cell in range(cell_count):
        seen = sorted(slots(cell_count, host_count, rank)[cell] for rank in range(host_count))
        assert {b - a for a, b in pairwise(seen)} <= {cell_count}


@given(**SIZES)
def test_one_hosts_probes_are_evenly_spaced(cell_count: int, host_count: int) -> None:
    """A host's own probes never bunch: no gap is twice the even one."""
    total = cell_count * host_count
    mine = sorted(slots(cell_count, host_count, 0))
    gaps = [(b - a) % total or total for a, b in zip(mine, [*mine[1:], mine[0]], strict=True)]
    assert max(gaps) < 2 * Fraction(total, cell_count) or cell_count == 1


@pytest.mark.slow
@given(keys=st.integers(1, 12), addresses=st.integers(1, 9), cell=st.integers(0, 30), rank=st.integers(0, 6))
def test_every_key_meets_every_address(keys: int, addresses: int, cell: int, rank: int) -> None:
    """A cell walks over all pairs of partition key and address, the next key at each tick."""
    pairs = {
        (key_index(n, cell, rank, keys), address_index(n, cell, rank, keys) % addresses)
        for n in range(keys * addresses)
    }
    assert len(pairs) == keys * addresses


def settings() -> CanaryConfig:
    return CanaryConfig(endpoints=tuple(EndpointConfig(name=n, host=f"{n}.test") for n in ("a", "b", "c", "d")))


def quick() -> tuple[Cell, ...]:
    return groups(settings())[0].cells


def test_hosts_and_cells_are_named_after_the_configuration() -> None:
    """Two hosts in each of three zones; every endpoint × operation × connection once; read twins share the items."""
    config = settings()
    assert [h.name for h in hosts(config)][:4] == ["az1-canary-1", "az2-canary-1", "az3-canary-1", "az1-canary-2"]
    mine = cells(config)
    assert len({(c.check, c.operation, c.connection) for c in mine}) == len(mine) == 4 * 2 * len(config.operations)
    assert len({item_prefix("eu/eu", "az1-canary-1", c.check, c.connection) for c in mine}) == 4 * 2


def test_cells_are_grouped_by_their_cadence_and_none_is_lost() -> None:
    """The three single-item operations at the common cadence, the others and each check at their own."""
    check = HttpCheck(kind="http", name="shop", url="http://shop.test/", cadence_seconds=7.0)
    config = CanaryConfig(endpoints=settings().endpoints, checks=(check,))
    plan = groups(config)
    assert [group.cadence_seconds for group in plan] == [2.0, 7.0, 20.0, 30.0]
    assert Counter(cell for group in plan for cell in group.cells) == dict.fromkeys(cells(config), 1)
    assert {cell.operation for cell in plan[0].cells} == SINGLE_ITEM_OPERATIONS
    assert quick_cells(config) == 4 * 3 * 2


def test_each_address_of_a_check_keeps_its_cadence() -> None:
    """Three addresses that are each probed every six seconds give a probe every two."""
    addresses = ("10.0.1.5", "10.0.2.5", "10.0.3.5")
    check = HttpCheck(kind="http", name="shop", url="https://shop.test/", cadence_seconds=6.0, addresses=addresses)
    assert [group.cadence_seconds for group in groups(CanaryConfig(endpoints=(), checks=(check,)))] == [2.0]


@pytest.mark.slow
@given(rank=st.integers(0, 5), keys=st.integers(1, 12))
def test_reads_cover_own_short_lived_and_other_zones_items_with_every_key(rank: int, keys: int) -> None:
    everyone = hosts(settings())
    me = everyone[rank]
    seen: dict[tuple[int, ItemKind], set[str]] = {}
    for tick in range(keys * 4 * 8):
        about = item_kind(OperationClass.STRONG_READ, tick, keys)
        other = peer(everyone, me, tick, keys)
        assert other is not None
        assert other.zone != me.zone
        seen.setdefault((key_index(tick, 0, rank, keys), about), set()).add(other.name)
    assert set(seen) == {(key, about) for key in range(keys) for about in ItemKind}
    assert all(len(names) == 4 for (_, about), names in seen.items() if about is ItemKind.PEER)


@given(keys=st.integers(1, 12))
def test_writers_put_and_delete_the_brief_item_in_turns(keys: int) -> None:
    """Writes never touch another zone's item; the brief item of each key is put, then deleted, then put."""
    turns = [
        (key_index(tick, 0, 0, keys), is_delete_cycle(tick, keys))
        for tick in range(keys * 16)
        if item_kind(OperationClass.WRITE, tick, keys) is ItemKind.BRIEF
    ]
    assert {item_kind(OperationClass.WRITE, tick, keys) for tick in range(keys * 16)} == {ItemKind.MAIN, ItemKind.BRIEF}
    for key in range(keys):
        assert [second for k, second in turns if k == key] == [False, True, False, True]


def test_key_discovery_ends() -> None:
    """All partitions found, or sixty tries in vain; after a split, six tries in vain for each partition found."""
    assert should_keep_searching(3, fruitless=59, wanted=9)
    assert not should_keep_searching(3, fruitless=60, wanted=9)
    assert not should_keep_searching(9, fruitless=0, wanted=9)
    assert should_keep_searching(9, fruitless=59, wanted=None)
    assert not should_keep_searching(9, fruitless=60, wanted=None)
    assert should_keep_searching(100, fruitless=599, wanted=None)


def schedule(cadence: float, start: float, max_delay: float = 2.0) -> Schedule:
    mine = quick()
    phases = [slot / 144 for slot in slots(24, 6, 1)]
    return Schedule(mine, phases, cadence_seconds=cadence, max_lateness_seconds=max_delay, origin=-1000.0, start=start)


@pytest.mark.slow
@given(
    start=st.floats(0, 100),
    steps=st.lists(st.floats(0.0, 9.0), min_size=1, max_size=30),
    cadence=st.sampled_from([0.5, 1.0, 2.0, 5.0]),
)
def test_every_intended_probe_is_started_or_counted_as_missed(start: float, steps: list[float], cadence: float) -> None:
    """However the loop stalls, ticks and missed ones together are exactly what was intended, in order, none twice."""
    plan = schedule(cadence, start)
    now, missed = start, 0
    started: list[Tick] = []
    for wait in steps:
        now += wait
        step = plan.step(now)
        assert all(now - tick.intended < min(cadence, 2.0) for tick in step.ticks)
        started += step.ticks
        missed += sum(m.count for m in step.missed)
    assert len({(t.cell, t.number) for t in started}) == len(started)
    whole = sum(
        1
        for phase in (slot / 144 for slot in slots(24, 6, 1))
        for n in range(int((start + 1000) / cadence) - 2, int((now + 1000) / cadence) + 2)
        if start <= -1000.0 + (n + phase) * cadence <= now
    )
    assert abs(len(started) + missed - whole) <= 1  # a boundary may fall on either side of a rounding
    assert plan.next_at > now


def test_a_long_sleep_is_reported_minute_by_minute() -> None:
    """After an hour without the CPU, missed probes are reported in pieces of at most a minute."""
    plan = schedule(2.0, 0.0)
    step = plan.step(3600.0)
    assert max(m.count for m in step.missed) <= 30
    assert sum(m.count for m in step.missed) + len(step.ticks) == 24 * 1800


def check_phases(names, zones=("az1",), cadence=20.0):
    """Each check's cell and phase on each host."""
    checks = tuple(
        HttpCheck(kind="http", name=name, url="http://shop.test/", cadence_seconds=cadence) for name in names
    )
    config = CanaryConfig(zones=zones, checks=checks)
    (group,), everyone = groups(config), hosts(config)
    return {
        (host.name, cell): phase
        for host in everyone
        for cell, phase in zip(group.cells, phases_of(group, host, len(everyone)), strict=True)
    }


@pytest.mark.slow
def test_other_checks_and_locations_change_neither_the_cell_nor_the_phase_of_a_check():
    crowd = [f"other{number}" for number in range(3000)]
    assert check_phases(["shop"]).items() <= check_phases([*crowd, "shop"], ("az0", "az1", "az2")).items()


def test_checks_are_spread_over_the_cadence_and_the_hosts_of_a_zone_take_turns():
    found = check_phases([f"shop{number}" for number in range(1000)], ("az1", "az2"))
    first, second, elsewhere = (
        [phase for (name, _), phase in found.items() if name == host]
        for host in ("az1-canary-1", "az1-canary-2", "az2-canary-1")
    )
    assert [abs(a - b) for a, b in zip(first, second, strict=True)] == pytest.approx([0.5] * 1000, abs=0.001)
    for fractions in (first, [(a - b) % 1 for a, b in zip(first, elsewhere, strict=True)]):
        tenths = Counter(int(fraction * 10) for fraction in fractions)
        assert all(70 < tenths[tenth] < 130 for tenth in range(10))


def test_checks_do_not_move_the_probes_of_tables():
    alone = CanaryConfig(endpoints=settings().endpoints)
    beside = alone.model_copy(update={"checks": (HttpCheck(kind="http", name="shop", url="http://shop.test/"),)})
    before, after = (phases_of(groups(config)[0], hosts(config)[1], 6) for config in (alone, beside))
    assert after[:-1] == before

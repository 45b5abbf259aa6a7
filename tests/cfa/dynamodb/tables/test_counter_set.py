"""Counts of tables and their roll-ups match a dictionary fed the same data."""

from collections import Counter

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.layout import SERVICE_ROWS
from cfa.dynamodb.tables.policy import SEGMENTS
from cfa.statistics.objective import Objective
from tests.cfa.dynamodb.tables.feeding import BEGIN, FeedBuilder

ENTRIES = st.lists(
    st.tuples(
        st.sampled_from([0.0, 1.0, 4.0, 10.0, 61.0, 4_000.0]),
        st.sampled_from([-20, 0, 0, 0, 3, 30, 3_000]),
        st.sampled_from(["success", "server_fault", "timeout", "throttled", "bucket_3"]),
        st.dictionaries(st.integers(0, 7), st.sampled_from([1, 30, 100_000]), min_size=1, max_size=5),
    ),
    min_size=1,
    max_size=25,
)
KINDS = {"success": 0, "server_fault": 1, "timeout": 1, "throttled": 2}


def fleet_of(feeding: FeedBuilder, group: str | None = None) -> CounterSet:
    """Return a counter set with all series registered."""
    fleet = CounterSet(Objective(0.9999, {}), 1.0, group)
    fleet.add_series(feeding.names(0))
    return fleet


@pytest.mark.slow
@settings(max_examples=60, deadline=None)
@given(ENTRIES)
def test_windows_of_tables_groups_and_the_service_match_a_recount(
    entries: list[tuple[float, int, str, dict[int, int]]],
) -> None:
    """The input has two vantages, late and future counts, and jumps in time."""
    feeding = FeedBuilder()
    feeding.register(["a-1", "b-1"])
    feeding.register(["a-1", "c"], source="server")
    fleet, now = fleet_of(feeding, r"^(\w)-"), float(BEGIN)
    added: list[tuple[int, int, int, int]] = []
    for step, late, place, counts in entries:
        now += step
        entry = feeding.entry(now, {place: counts}, int(now) - late)
        if fleet.is_tick_due(now):
            fleet.tick(now)
        fleet.ingest(*entry)
        fleet.ingest(*entry)
        if place in KINDS:
            at = min(int(now) - late, int(now)) // 10 * 10
            added += [(at, number, KINDS[place], count) for number, count in counts.items()]
    now += 10
    fleet.tick(now)
    tick = int(now) // 10 * 10
    rows_of = {
        n: [n, SERVICE_ROWS + 2 * fleet.table_index.group[n // 2] + n % 2, 2 * (n >= 4) + n % 2] for n in range(8)
    }
    for w, segment in enumerate(SEGMENTS):
        since = (tick // segment.width - segment.seconds // segment.width) * segment.width
        expected: list[Counter[tuple[int, int]]] = [Counter(), Counter(), Counter()]
        for at, number, kind, count in added:
            if at >= since:
                for level, row in enumerate(rows_of[number]):
                    expected[level][row, kind] += count
        tables = fleet.tables.rings.window(w, slice(0, 8))
        assert {(r, k): int(tables[k][r]) for r in range(8) for k in range(3) if tables[k][r]} == dict(expected[0])
        rollups = fleet.rollups.rings.window(w, slice(0, fleet.rollups.rows))
        assert {
            (r, k): int(rollups[k][r]) for r in range(fleet.rollups.rows) for k in range(3) if rollups[k][r]
        } == dict(expected[1] + expected[2])


def test_calls_and_canaries_are_not_counted() -> None:
    """Whole calls would count retries twice, and canaries are evaluated separately."""
    feeding = FeedBuilder()
    feeding.register(["orders"], level="call")
    feeding.register(["orders"], source="canary", host="lb-1")
    feeding.register(["orders"])
    fleet = fleet_of(feeding)
    assert fleet.table_index.row_of_series.tolist() == [-1, -1, -1, -1, 0, 1]
    fleet.ingest(*feeding.entry(BEGIN, {"success": dict.fromkeys(range(6), 7)}))
    fleet.tick(BEGIN + 10.0)
    assert fleet.tables.rings.window(0, slice(0, 2))[0].tolist() == [7, 7]


def test_tables_may_be_added_between_entries_of_one_tick() -> None:
    """Known tables keep their counts."""
    feeding = FeedBuilder()
    feeding.register(["one"])
    fleet = fleet_of(feeding)
    fleet.ingest(*feeding.entry(BEGIN, {"success": {0: 5}}))
    feeding.register([f"t{n}" for n in range(3000)])
    late = feeding.entry(BEGIN + 1.0, {"success": {1: 6, 6001: 8}})
    assert not fleet.has_all_series(late[1])
    fleet.add_series(feeding.names(2))
    assert fleet.has_all_series(late[1])
    fleet.ingest(*late)
    fleet.tick(BEGIN + 10.0)
    good = fleet.tables.rings.window(6, slice(0, 6002))[0]
    assert (good[0], good[1], good[6001], int(good.sum())) == (5, 6, 8, 19)

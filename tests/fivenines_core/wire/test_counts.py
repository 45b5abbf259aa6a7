"""Merging counts gives the same totals in any order and grouping."""

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from collector.ledger import columns, rollup
from fivenines_core.wire import counts as merge
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.counts import EMPTY, WIDTH, CountVector, LedgerKey
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import Reading
from tests.collector.ledger import packed_rows
from tests.collector.samples import make_series

counts = st.integers(0, 10**9)
tallies: st.SearchStrategy[CountVector] = st.tuples(*[counts] * WIDTH)
readings = st.builds(
    Reading,
    series=st.builds(
        make_series, host=st.sampled_from(["az1-canary-1", "az2-canary-1"]), partition=st.sampled_from(["p-1", None])
    ),
    at=st.integers(1_764_000_000, 1_764_000_900),
    counts=st.dictionaries(st.sampled_from(Outcome), counts, max_size=7),
    latency=st.one_of(st.just(()), st.tuples(*[counts] * merge.BUCKETS)),
)
rows = st.dictionaries(st.tuples(st.integers(1, 50), st.integers(0, 1)), tallies, max_size=30)


@pytest.mark.slow
@given(tallies, tallies, tallies)
def test_merge_is_associative_and_commutative_with_a_neutral_element(
    a: CountVector, b: CountVector, c: CountVector
) -> None:
    """The three laws that let collectors shard and combine."""
    assert merge.merge(merge.merge(a, b), c) == merge.merge(a, merge.merge(b, c))
    assert merge.merge(a, b) == merge.merge(b, a)
    assert merge.merge(a, EMPTY) == a


@pytest.mark.slow
@given(st.lists(readings, max_size=20), st.randoms(use_true_random=False))
def test_order_and_grouping_of_readings_do_not_matter(given_readings: list[Reading], rng: random.Random) -> None:
    """Readings shuffled and cut into batches anywhere give the ledger of one batch."""
    whole = merge.collect(given_readings, untrusted=False)
    shuffled = rng.sample(given_readings, len(given_readings))
    cut = rng.randint(0, len(shuffled))
    pieces: dict[LedgerKey, CountVector] = {}
    for piece in (shuffled[:cut], shuffled[cut:]):
        for key, tally in merge.collect(piece, untrusted=False).items():
            pieces[key] = merge.merge(pieces.get(key, EMPTY), tally)
    assert pieces == whole


@pytest.mark.slow
@given(readings)
def test_a_tally_gives_back_the_readings_counts(reading: Reading) -> None:
    """Only zeros are dropped between a reading and its row."""
    ((key, tally),) = merge.collect([reading], untrusted=True).items()
    assert key == LedgerKey(interval_of(reading.at), reading.series, untrusted=True)
    assert merge.counts_of(tally) == {outcome: n for outcome, n in reading.counts.items() if n}
    assert merge.latency_of(tally) == (reading.latency if any(reading.latency) else ())


@pytest.mark.slow
@given(rows)
def test_packed_columns_round_trip(given_rows: dict[columns.RowKey, CountVector]) -> None:
    """Equal rows give equal bytes."""
    body = packed_rows.pack(given_rows)
    assert packed_rows.unpack(body) == given_rows
    assert packed_rows.pack(dict(reversed(given_rows.items()))) == body


@pytest.mark.slow
@given(rows, rows)
def test_late_rows_are_added_to_the_sealed_ones(
    sealed: dict[columns.RowKey, CountVector], late: dict[columns.RowKey, CountVector]
) -> None:
    """The next version is the sum of the last one and what came late."""
    together = columns.table_to_rows(columns.sum_tables([columns.rows_to_table(late), columns.rows_to_table(sealed)]))
    for key in sealed.keys() | late.keys():
        assert together[key] == merge.merge(sealed.get(key, EMPTY), late.get(key, EMPTY))


@pytest.mark.slow
@given(rows)
def test_rollups_equal_a_plain_sum(given_rows: dict[columns.RowKey, CountVector]) -> None:
    """A group that is added later changes nothing."""
    names = {
        number: make_series(host=f"az{number % 3 + 1}-canary-{number}", partition=f"p-{number}")
        for number in range(1, 51)
    }
    expected: dict[tuple[str, int], CountVector] = {}
    for (number, untrusted), tally in given_rows.items():
        key = (names[number].zone, untrusted)
        expected[key] = merge.merge(expected.get(key, EMPTY), tally)
    grouping = rollup.SeriesGrouping(("zone",))
    grouping.update({number: names[number] for number in range(1, 20)})
    grouping.update(names)
    rolled = grouping.roll_up(columns.unpack_table(packed_rows.pack(given_rows)))
    assert {(grouping.names[group].zone, untrusted): tally for (group, untrusted), tally in rolled.items()} == expected


def test_damaged_columns_are_noticed() -> None:
    """A torn body is an error, not other numbers."""
    with pytest.raises(ValueError, match="damaged"):
        packed_rows.unpack(packed_rows.pack({(1, 0): EMPTY})[:-3])

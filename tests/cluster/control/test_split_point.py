"""Whether and where a partition is split."""

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.control.split_point import MOST_SAMPLES, Heat, NoSplit, by_heat, by_weight


def sample(requests, seconds=21.0, throttled=lambda _at: True):
    """What a partition keeps of requests that come at an even pace."""
    heat = Heat()
    for number, position in enumerate(requests):
        at = seconds * number / len(requests)
        if throttled(at):
            heat.throttled(at)
        if heat.hot:
            heat.saw([position])
    return heat.take(20.0, seconds)


@pytest.mark.slow
@given(st.dictionaries(st.integers(0, 2**64 - 1), st.integers(1, 100), min_size=1))
def test_no_other_cut_is_more_even(weights):
    """The cut is the best there is, and it is refused only when the best leaves a half with less than a fifth."""
    total = sum(weights.values())

    def smaller(cut):
        below = sum(weight for position, weight in weights.items() if position < cut)
        return min(below, total - below)

    best, point = max(map(smaller, weights)), by_weight(weights)
    assert 5 * best <= total if point is NoSplit.SINGLE_KEY else smaller(point) == best > 0


@pytest.mark.parametrize("keys", [2, 3, 4, 8, 16, 25, 100])
def test_a_loop_over_hot_keys_is_cut_in_its_middle(keys):
    """The sample stays small, and does not fall into step with a client that repeats its keys in order."""
    kept = sample([1000 * (number % keys) for number in range(20_000)])
    assert len(kept) <= MOST_SAMPLES
    assert by_heat(kept) == pytest.approx(500 * (keys - 1), abs=500 + 30 * keys)


def test_one_hot_item_among_others_is_not_split():
    """Nine requests of ten go to one key."""
    draw = random.Random(1)
    requests = [500 if draw.random() < 0.9 else draw.randrange(1000) for _ in range(5000)]
    assert by_heat(sample(requests)) is NoSplit.SINGLE_KEY


@pytest.mark.parametrize("position", [lambda n: n, lambda n: n // 250 * 7919 % 100], ids=["sweep", "key of the second"])
def test_keys_in_sequence_are_not_split(position):
    """Only one half would be busy at a time."""
    assert by_heat(sample([position(number) for number in range(5000)])) is NoSplit.SEQUENTIAL


def test_bursts_do_not_add_up():
    """Two short periods of throttling with a calm between them are no reason to split."""
    assert sample(range(5000), throttled=lambda at: not 8 < at < 13) == []

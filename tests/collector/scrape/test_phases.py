"""Targets are read in small groups, which are spread over the interval."""

from collections import Counter

from collector.scrape.phases import GROUP_SIZE, phases_of


def test_a_few_targets_are_read_together():
    assert phases_of(3, 2.0) == [0.0, 0.0, 0.0]


def test_many_targets_are_spread_evenly_over_the_interval():
    sizes = Counter(phases_of(3 * GROUP_SIZE + 1, 2.0))
    assert sizes == {0.0: GROUP_SIZE, 0.5: GROUP_SIZE, 1.0: GROUP_SIZE, 1.5: 1}

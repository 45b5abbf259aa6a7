"""Rolling windows equal a naive recount, whatever the order of arrival."""

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from cfa.config.policy import WINDOWS
from cfa.statistics.windows import RESOLUTIONS, RollingWindows

START = 1_764_000_000


def counts(good: int, bad: int = 0, nodes: int = 1) -> np.ndarray:
    """Counts of the first node, reads."""
    value = np.zeros((nodes, 2, 3), np.int64)
    value[0, 0, :2] = good, bad
    return value


def naive(added: list[tuple[float, int]], now: float, window: int) -> int:
    """Recount: what lies within the buckets of a window that ends with the present one."""
    width = next(r.seconds for r in RESOLUTIONS if window in r.windows)
    last = now // width
    return sum(n for at, n in added if last - WINDOWS[window][1] // width < min(at // width, last) <= last)


@pytest.mark.slow
@settings(max_examples=60, deadline=None)
@given(st.lists(st.tuples(st.floats(0, 20_000), st.floats(0, 9_000), st.integers(1, 9)), min_size=1, max_size=40))
def test_windows_equal_a_recount(steps: list[tuple[float, float, int]]) -> None:
    """Every window holds what a recount of all additions gives, late ones too."""
    windows, now, added = RollingWindows(), float(START), []
    for forward, late, n in steps:
        now += forward
        windows.advance(now)
        windows.add(now - late, counts(n))
        added.append((now - late, n))
    for window in range(len(WINDOWS)):
        assert windows.sums[window, 0, 0, 0] == naive(added, now, window)


def test_subtracted_counts_leave_no_trace() -> None:
    windows = RollingWindows()
    windows.advance(START)
    windows.add(START, counts(5, 2))
    windows.add(START, -counts(5, 2))
    assert not windows.sums.any()
    windows.advance(START + 40 * 86_400)
    assert not windows.sums.any()


@pytest.mark.slow
@settings(max_examples=60, deadline=None)
@given(
    st.lists(st.tuples(st.integers(0, 599), st.integers(0, 9), st.integers(0, 9)), max_size=20), st.integers(0, 7000)
)
def test_excluded_counts_leave_the_windows_and_come_back(seen: list[tuple[int, int, int]], later: int) -> None:
    """Of one interval's counts nothing is good or bad while it is excluded; undone, every window is as it was."""
    windows, other = RollingWindows(), RollingWindows()
    for each in (windows, other):
        each.advance(START + 600)
    for at, good, bad in seen:
        for each in (windows, other):
            each.add(START + at, counts(good, bad))
    first = [(good, bad) for at, good, bad in seen if at < 300]
    excluded = counts(sum(good for good, _ in first), sum(bad for _, bad in first))
    windows.exclude(START, excluded)
    second = [(good, bad) for at, good, bad in seen if at >= 300]
    assert windows.sums[3, 0, 0, :2].tolist() == [sum(good for good, _ in second), sum(bad for _, bad in second)]
    assert (windows.sums.sum(axis=3) == other.sums.sum(axis=3)).all()
    windows.advance(START + 600 + later)
    assert (windows.sums >= 0).all()
    windows.exclude(START, -excluded)
    other.advance(START + 600 + later)
    assert (windows.sums[3:] == other.sums[3:]).all()


def test_counts_that_were_never_received_cannot_be_excluded() -> None:
    """An engine that started hours after the interval has nothing to subtract or restore."""
    windows = RollingWindows()
    windows.advance(START + 7_200)
    windows.add(START + 7_200, counts(5, 1))
    before = windows.sums.copy()
    for sign in (1, -1):
        windows.exclude(START, sign * counts(50, 50))
        assert (windows.sums == before).all()


def test_new_nodes_can_be_added_and_old_ones_keep_their_counts() -> None:
    windows = RollingWindows()
    windows.advance(START)
    windows.add(START, counts(5))
    windows.reserve(1_000)
    windows.add(START, counts(2, nodes=1_000))
    assert windows.sums[0, 0, 0, 0] == 7


def test_a_month_of_silence_empties_everything() -> None:
    """After 30 days without data nothing is left."""
    windows = RollingWindows()
    windows.advance(START)
    windows.add(START, counts(5))
    windows.advance(START + 31 * 86_400)
    assert not windows.sums.any()


def test_state_round_trip() -> None:
    """A snapshot's windows go on as the original."""
    windows, copy = RollingWindows(), RollingWindows()
    windows.advance(START)
    windows.add(START, counts(5, 1))
    copy.load(windows.state())
    for each in (windows, copy):
        each.advance(START + 1_000)
    assert (windows.sums == copy.sums).all()


def test_a_status_request_before_the_first_result_does_not_hide_results_with_earlier_times() -> None:
    windows = RollingWindows()
    windows.advance(2_000_000_000.0)
    windows.advance(1_000_000_000.0)
    windows.add(1_000_000_000.0, np.ones((1, 2, 3), np.int64))
    assert windows.sums[:, 0].min() == 1

"""The detector's false alarm bound, checked exactly, by simulation, and for any set of failing nodes."""

from fractions import Fraction
from math import exp, log

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from cfa.config.policy import SECONDS_PER_YEAR
from cfa.statistics.evidence import SequentialTest, alternatives, shared_threshold

NODE = np.array([0], np.int32)
P0 = Fraction(1, 100)
C = Fraction(7, 20)


def exact(probes: list[tuple[int, bool]]) -> Fraction:
    """M after ``probes`` of (host, failed), by the definition and nothing else."""
    states, failed = {}, {}
    grid = [Fraction(p) for p in alternatives(float(P0))]
    for k, p in enumerate(grid):
        states[k], failed = Fraction(0), {}
        for host, bad in probes:
            if bad:
                factor = max(p, C) / C if failed.get(host) else p / P0
            elif failed.get(host) and p >= C:
                factor = (1 - p) / (1 - C)
            else:
                factor = (1 - p) / (1 - P0)
            states[k], failed[host] = (1 + states[k]) * factor, bad
    return sum(states.values(), Fraction(0)) / len(grid)


@pytest.mark.slow
@settings(max_examples=60, deadline=None)
@given(st.lists(st.tuples(st.integers(0, 2), st.booleans()), min_size=1, max_size=12))
def test_equals_a_recomputation_in_fractions(probes: list[tuple[int, bool]]) -> None:
    """The arrays hold what exact arithmetic gives, probe by probe, hosts apart."""
    evidence = SequentialTest(float(C))
    evidence.reserve([float(P0)])
    hosts = [evidence.host_index(name) for name in "abc"]
    for host, bad in probes:
        if bad:
            evidence.add_failures(NODE, 0, hosts[host], 1, 0.0)
        else:
            evidence.add_successes(np.array([[1, 0]]), hosts[host], 0.0)
    assert exp(evidence.log_evidence()[0, 0]) == pytest.approx(float(exact(probes)), rel=1e-9)


@pytest.mark.slow
@settings(max_examples=40, deadline=None)
@given(st.lists(st.tuples(st.integers(0, 400), st.integers(1, 3)), min_size=1, max_size=6))
def test_gaps_in_closed_form_equal_single_steps(runs: list[tuple[int, int]]) -> None:
    """Runs of successes and of failures count the same at once as one by one; restored in the middle, too."""
    at_once, single = SequentialTest(), SequentialTest()
    for evidence in (at_once, single):
        evidence.reserve([1e-3])
        evidence.host_index("a")
    for good, bad in runs:
        if good:
            at_once.add_successes(np.array([[good, 0]]), 0, 0.0)
        at_once.add_failures(NODE, 0, 0, bad, 0.0)
        for _ in range(good):
            single.add_successes(np.array([[1, 0]]), 0, 0.0)
        for _ in range(bad):
            single.add_failures(NODE, 0, 0, 1, 0.0)
        restored = SequentialTest()
        restored.load(at_once.state())
        at_once = restored
    assert at_once.log_evidence()[0, 0] == pytest.approx(single.log_evidence()[0, 0], rel=1e-9)


@pytest.mark.slow
@pytest.mark.parametrize("again", [0.05, 0.35])
def test_expected_evidence_is_at_most_the_number_of_updates(again: float) -> None:
    """E[M] ≤ updates at the objective, for independent failures and for bursts as dense as c: what the threshold rests on.

    Simulated at 5 % allowed, where no rare path carries the mean: 20,000 series of 30 probes.
    """
    p0, series, rng = 0.05, 20_000, np.random.default_rng(11)
    evidence = SequentialTest()
    evidence.reserve([p0] * series)
    host, failed = evidence.host_index("a"), np.zeros(series, np.bool_)
    for n in range(1, 31):
        failed = rng.random(series) < np.where(failed, again, p0)
        nodes = np.nonzero(failed)[0].astype(np.int32)
        good = np.zeros((series, 2), np.int64)
        good[~failed, 0] = 1
        evidence.add_successes(good, host, 0.0)
        evidence.add_failures(nodes, 0, host, 1, 0.0)
        m = np.exp(evidence.log_evidence()[:, 0])
        assert m.mean() <= n + 4 * m.std() / np.sqrt(series)


@pytest.mark.slow
def test_extra_probes_after_a_failure_keep_the_false_alarm_bound() -> None:
    """A cell is probed five times after each failure.

    E[M] ≤ updates still holds, because the choice depends only on the past.
    """
    p0, series, rng = 0.05, 20_000, np.random.default_rng(12)
    evidence = SequentialTest()
    evidence.reserve([p0] * 3 * series)  # of each series: one cell, the other, and both together
    host, every = evidence.host_index("a"), np.arange(series)
    looks, turn, updates = np.zeros(series, np.int64), np.zeros(series, np.int64), np.zeros((3, series))
    for n in range(1, 31):
        turn = np.where(looks > 0, turn, n % 2)
        failed = rng.random(series) < p0
        looks = np.where(failed, 5, looks - 1)
        for nodes in (turn * series + every, 2 * series + every):
            good = np.zeros((3 * series, 2), np.int64)
            good[nodes[~failed], 0] = 1
            evidence.add_successes(good, host, 0.0)
            evidence.add_failures(nodes[failed].astype(np.int32), 0, host, 1, 0.0)
        updates[turn, every] += 1
        updates[2] += 1
        m = np.exp(evidence.log_evidence()[:, 0]).reshape(3, series)
        assert (m.mean(axis=1) <= updates.mean(axis=1) + 4 * m.std(axis=1) / np.sqrt(series) + 1e-9).all()


def test_a_burst_of_one_cell_is_a_burst_in_every_node() -> None:
    """The host's probes of other cells, answered in between, do not make a cell's burst look independent."""
    alone, together = SequentialTest(), SequentialTest()
    for evidence in (alone, together):
        evidence.reserve([1e-4])
        evidence.host_index("a")
    for second in range(4):
        alone.add_failures(NODE, 0, 0, 1, second)
        again = together.mark_failing(("a", "cell"), second)
        together.add_failures(NODE, 0, 0, 1, second, again=again)
        together.add_successes(np.array([[11, 0]]), 0, second)
        together.mark_succeeded(("a", "another cell"), second)
    assert together.log_evidence()[0, 0] < alone.log_evidence()[0, 0]
    together.mark_succeeded(("a", "cell"), 4)
    assert not together.mark_failing(("a", "cell"), 5)


def test_bursts_that_every_host_sees() -> None:
    """``shared`` counts a failure directly after any host's failure as part of a burst."""
    evidence = SequentialTest(shared=True)
    evidence.reserve([1e-5])
    for n in range(9):
        evidence.add_failures(NODE, 0, evidence.host_index(str(n % 3)), 1, float(n))
    assert evidence.log_evidence()[0, 0] < log(10_000 * SECONDS_PER_YEAR)


evidences = st.lists(st.floats(-5, 40), min_size=1, max_size=30).map(np.array)


@pytest.mark.slow
@settings(max_examples=200, deadline=None)
@given(evidences)
def test_combined_evidence_follows_the_e_d_bh_rule(log_m: np.ndarray) -> None:
    """Exactly the k* largest are reported, k* being the largest k with M_(k) ≥ A / k.

    One that passes alone still passes.
    """
    log_a = 24.0
    ordered = np.sort(log_m)[::-1]
    best = max((k for k in range(1, len(ordered) + 1) if ordered[k - 1] >= log_a - log(k)), default=0)
    threshold = shared_threshold(log_m, log_a)
    assert (log_m >= threshold).sum() == best
    assert log_a - log(len(log_m)) - 1e-9 <= threshold <= log_a


@pytest.mark.slow
@settings(max_examples=200, deadline=None)
@given(evidences)
def test_combined_evidence_never_exceeds_the_sum(log_m: np.ndarray) -> None:
    """Something is reported only when the sum of all evidence reaches A, so the bound holds for dependent nodes too."""
    log_a = 24.0
    if (log_m >= shared_threshold(log_m, log_a)).any():
        assert np.exp(log_m).sum() >= exp(log_a) * (1 - 1e-9)


def test_successes_from_before_the_change_do_not_weaken_the_evidence() -> None:
    """Two successes from the second in which the outage began arrive after its failures."""
    dated, undated = SequentialTest(), SequentialTest()
    for evidence, probed_at in ((dated, 100.0), (undated, None)):
        evidence.reserve([1e-4])
        for n, at in enumerate((100.4, 100.7, 101.0)):
            evidence.add_failures(NODE, 0, evidence.host_index(str(n)), 1, at)
        evidence.add_successes(np.array([[2, 0]]), evidence.host_index("2"), 101.1, requested_at=probed_at)
    assert dated.log_evidence()[0, 0] > undated.log_evidence()[0, 0] + 2
    before = dated.log_evidence()[0, 0]
    dated.add_successes(np.array([[2, 0]]), 2, 102.1, requested_at=101.0)
    assert dated.log_evidence()[0, 0] < before - 1

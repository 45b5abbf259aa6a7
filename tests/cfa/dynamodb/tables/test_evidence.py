"""The vectorized detector matches :mod:`cfa.statistics.evidence`, and bounds false alarms in any request order."""

from math import log

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from cfa.config.policy import CLUSTERING, SECONDS_PER_YEAR
from cfa.dynamodb.statistics.count_evidence import (
    ORDERED,
    UNORDERED_FACTORS,
    BulkSequentialTest,
    likelihood_factors,
    log_threshold,
    significant_mask,
)
from cfa.statistics.evidence import SequentialTest

TICKS = st.lists(
    st.tuples(st.sampled_from([0, 0, 0, 1, 2, 9]), st.sampled_from([0, 1, 50, 3_000])), min_size=1, max_size=25
)


@pytest.mark.slow
@settings(max_examples=60, deadline=None)
@given(TICKS, st.sampled_from([1e-5, 1e-4, 1e-3]), st.booleans())
def test_the_seven_alternatives_match_the_scalar_evidence(
    ticks: list[tuple[int, int]], allowed: float, often: bool
) -> None:
    """They agree to single precision, whether updated on failures only or at every tick."""
    ours, theirs = BulkSequentialTest(), SequentialTest()
    ours.level_of(allowed)
    theirs.reserve([allowed])
    who, node = theirs.host_index("a"), np.array([0], np.int32)
    row = np.array([0])
    for bad, good in ticks:
        if bad:
            theirs.add_failures(node, 0, who, bad, 0.0)
        if good:
            theirs.add_successes(np.array([[good, 0]]), who, 0.0)
        if bad or often:
            ours.update_rows(row, np.array([bad]), np.array([good]))
        ours.add_successes(np.array([good]))
    ours.update_rows(row, np.array([0]), np.array([0]))
    assert ours.r[0, :ORDERED] == pytest.approx(np.minimum(theirs._r[0, 0], 1e37), rel=3e-5, abs=1e-30)


@pytest.mark.parametrize("allowed", [1e-5, 1e-4, 1e-2])
def test_counted_alternatives_are_fair_from_every_state(allowed: float) -> None:
    """For a failure with probability p0 after a success and c after a failure, neither step raises the weighted expectation above 1."""
    f, c = likelihood_factors(np.array([allowed])), CLUSTERING
    for k, u in enumerate(UNORDERED_FACTORS, start=ORDERED):
        v, h = f.good[0, k], 1 / f.unit[0, k]
        assert h >= 1
        assert c * u < 1
        assert allowed * u * h + (1 - allowed) * v <= 1 + 1e-12
        assert c * u * h + (1 - c) * v <= h * (1 + 1e-12)


@pytest.mark.slow
def test_the_mean_of_the_evidence_is_at_most_the_number_of_updates() -> None:
    """Rows whose failures come in bursts as clustered as is allowed: E[M] ≤ t, which is what bounds false pages."""
    rng, rows, p0, c = np.random.default_rng(3), 2_000, 1e-2, CLUSTERING
    detector = BulkSequentialTest()
    detector.level_of(p0)
    detector.reserve(rows)
    failed, every = np.zeros(rows, bool), np.arange(rows)
    n, ticks = 50, 40
    for _ in range(ticks):
        bad = np.zeros(rows, np.int64)
        for _ in range(n):
            failed = rng.random(rows) < np.where(failed, c, p0)
            bad += failed
        log_m = detector.update_rows(every, bad, n - bad)
        detector.add_successes(n - bad)
    assert np.exp(log_m).mean() <= n * ticks
    assert (log_m >= log(n * ticks * 1000)).mean() <= 3 / 1000


def ticks_until(detector: BulkSequentialTest, rate: int, share: float, threshold: float) -> int:
    """Ticks of ten seconds until a row of ``rate`` requests a second, ``share`` of which fail, crosses."""
    row = np.array([0])
    for tick in range(1, 200):
        bad = round(rate * 10 * share)
        if detector.update_rows(row, np.array([bad]), np.array([rate * 10 - bad]))[0] >= threshold:
            return tick
        detector.add_successes(np.array([rate * 10 - bad]))
    return 200


@pytest.mark.parametrize(
    ("rate", "share", "most"), [(1000, 0.01, 1), (1000, 0.5, 1), (100, 0.05, 1), (10, 1.0, 1), (1, 1.0, 3)]
)
def test_an_outage_of_one_table_among_a_million_is_detected_quickly(rate: int, share: float, most: int) -> None:
    """With one false page a year for all, a busy table takes one tick, and one with a request a second takes three."""
    detector = BulkSequentialTest()
    detector.level_of(1e-4)
    detector.add_successes(np.array([86_400 * rate]))
    threshold = float(log_threshold(np.array([float(rate)]), 2_000_000, 1.0)[0])
    assert ticks_until(detector, rate, share, threshold) <= most


def test_rows_that_fail_together_are_detected_on_combined_evidence() -> None:
    """A thousand rows with a thousandth of the threshold each are found together, but not one alone."""
    assert significant_mask(np.full(1000, -log(1000) + 1e-9)).all()
    assert not significant_mask(np.array([-log(1000)])).any()
    assert significant_mask(np.array([-50.0, 0.1, -50.0])).tolist() == [False, True, False]
    assert not significant_mask(np.empty(0)).any()


@pytest.mark.slow
@pytest.mark.parametrize("clustered", [False, True])
def test_false_alarms_at_the_objective_stay_within_the_bound(clustered: bool) -> None:
    """Three hundred rows are exactly at their objective, and a failure follows another with probability 0.3."""
    rng, rows, ticks, n, p0, allowed = np.random.default_rng(8), 300, 1_200, 100, 1e-3, 20
    detector, every, alarms = BulkSequentialTest(), np.arange(rows), 0
    detector.level_of(p0)
    detector.reserve(rows)
    false_pages = allowed / (ticks * 10 / SECONDS_PER_YEAR)
    log_a = log_threshold(np.full(rows, n / 10), rows, false_pages)
    for _ in range(ticks):
        bad = rng.binomial(n, p0, rows)
        if clustered:
            bad += rng.negative_binomial(np.maximum(bad, 1), 0.7) * (bad > 0)
        good = np.maximum(n - bad, 0)
        log_m = detector.update_rows(every, bad, good)
        detector.add_successes(good)
        found = significant_mask(log_m - log_a)
        if found.any():
            alarms += 1
            detector.reset(every[found])
    assert alarms <= allowed

"""Burn rates and verdicts in arrays are those of :mod:`cfa.statistics.objective`, window by window."""

import numpy as np
import pytest

from cfa.dynamodb.statistics.count_evidence import BulkSequentialTest
from cfa.dynamodb.tables.assessment import VERDICTS, WindowAssessment, top_rows
from cfa.dynamodb.tables.policy import SEGMENTS
from cfa.dynamodb.tables.rings import SegmentedWindows
from cfa.statistics.objective import burn_rate, verdict


@pytest.mark.slow
@pytest.mark.parametrize("objectives", [[1e-4], [1e-5, 1e-3, 1e-4]])
def test_every_row_and_window_matches_the_scalar_objective(objectives: list[float]) -> None:
    """Rows range from idle to a billion requests, and from no failures to all failing."""
    rng, rows = np.random.default_rng(11), 6_000
    detector, rings, assessment = BulkSequentialTest(), SegmentedWindows(), WindowAssessment()
    levels = [detector.level_of(one) for one in objectives]
    detector.reserve(rows)
    rings.reserve(rows)
    detector.level[:rows] = rng.choice(levels, rows)
    for segment in range(len(SEGMENTS)):
        good = np.where(rng.random(rows) < 0.3, 0, 10 ** rng.uniform(0, 8, rows)).astype(np.int64)
        share = np.where(rng.random(rows) < 0.4, 0, 10 ** rng.uniform(-6, 0, rows))
        rings.sums[0][segment, :rows] = good
        rings.sums[1][segment, :rows] = rng.poisson(good * share)
    assessment.recompute(rings, rows, detector.level, detector.allowed)
    for w in range(len(SEGMENTS)):
        good, bad, _ = rings.window(w, slice(0, rows))
        allowed = detector.allowed[detector.level[:rows]]
        verdicts = [VERDICTS[n] for n in assessment.verdict[w, :rows]]
        expected = [verdict(int(g), int(b), float(p)) for g, b, p in zip(good, bad, allowed, strict=True)]
        wrong = [i for i in range(rows) if verdicts[i] != expected[i]]
        assert not wrong, (w, [(int(good[i]), int(bad[i]), verdicts[i], expected[i]) for i in wrong[:5]])
        burns = [burn_rate(int(g), int(b), float(p)) for g, b, p in zip(good, bad, allowed, strict=True)]
        expected_burn = np.array([np.nan if one is None else one for one in burns])
        np.testing.assert_allclose(assessment.burn[w, :rows], expected_burn, rtol=1e-5)
    assert assessment.verdict_counts.sum(axis=1).tolist() == [rows] * len(SEGMENTS)


def test_rows_are_ranked_by_burn_rate() -> None:
    """Idle rows and those without failures are left out."""
    burn = np.array([np.nan, 3.0, 0.0, 9.0, 3.0], np.float32)
    assert top_rows(burn, 3).tolist() == [3, 1, 4]
    assert top_rows(burn, 100).tolist() == [3, 1, 4]
    assert top_rows(np.empty(0, np.float32), 5).tolist() == []

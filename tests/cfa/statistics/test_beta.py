"""Quantiles and factorials agree with scipy's, which is large and slow to load."""

import numpy as np
import pytest
from scipy.special import betaincinv, gammaln

from cfa.statistics.beta import log_factorial, quantile

COUNTS = [(0, 1), (1, 1), (0, 10), (3, 10), (10, 10), (1, 300), (150, 300), (299, 300), (7, 10**5), (10**4, 10**6)]
LARGE = [(0, 10**8), (1, 10**8), (5 * 10**7, 10**8), (10**8 - 3, 10**8)]


@pytest.mark.slow
@pytest.mark.parametrize("share", [0.001, 0.025, 0.4, 0.5, 0.6, 0.975, 0.999])
@pytest.mark.parametrize(("failures", "attempts"), COUNTS + LARGE)
def test_a_quantile_is_exact_for_few_and_for_many_attempts(failures: int, attempts: int, share: float) -> None:
    """Both ends: no failure among a hundred million attempts, and nothing but failures."""
    a, b = failures + 0.5, attempts - failures + 0.5
    assert quantile(a, b, share) == pytest.approx(float(betaincinv(a, b, share)), rel=1e-7, abs=0)


def test_factorials_are_exact_on_both_sides_of_the_table() -> None:
    """Small ones are looked up, large ones are Stirling's."""
    counts = np.concatenate([np.arange(100.0), 10.0 ** np.arange(3, 12)])
    np.testing.assert_allclose(log_factorial(counts), gammaln(counts + 1), rtol=1e-12, atol=1e-12)

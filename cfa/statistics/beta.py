"""Numerical routines for confidence intervals and tail probabilities: beta CDF, beta quantile, log factorial (pure)."""

from collections.abc import Iterator
from math import exp, inf, lgamma, log, log1p, pi, sqrt

import numpy as np
from numpy.typing import NDArray

MAX_NEWTON_STEPS = 100
"""The iteration limit for Newton's method, which usually needs about five steps."""
MAX_FRACTION_TERMS = 10_000
"""The term limit for the continued fraction, which needs fewer than a hundred except near the median of huge counts."""
_SMALL = 16
_LOG_FACTORIALS = np.array([lgamma(n + 1) for n in range(_SMALL)])


def quantile(a: float, b: float, probability: float) -> float:
    """Return the quantile of Beta(a, b) at ``probability``, which must lie strictly between 0 and 1."""
    if probability > 0.5:
        return _logistic(-_quantile_log_odds(b, a, 1 - probability))
    return _logistic(_quantile_log_odds(a, b, probability))


def beta_cdf(a: float, b: float, x: float) -> float:
    """Return P(X < x) for X ~ Beta(a, b) and 0 < x < 1.

    Evaluates the tail on x's side of the mean, where the continued fraction converges quickly.
    """
    if x < (a + 1) / (a + b + 2):
        return _scaled_density(a, b, x) * _continued_fraction(a, b, x)
    return 1 - _scaled_density(a, b, x) * _continued_fraction(b, a, 1 - x)


def _logistic(log_odds: float) -> float:
    return 1 / (1 + exp(-log_odds))


def _quantile_log_odds(a: float, b: float, probability: float) -> float:
    """Return the log odds of the quantile, by Newton's method on ln P(X < x).

    The curve is concave in the log odds of x, so the iteration converges to the only root from any start.
    """
    estimate = log(a / b) - 2 * sqrt(1 / a + 1 / b)
    for _ in range(MAX_NEWTON_STEPS):
        density = _scaled_density(a, b, _logistic(estimate))
        below = density * _continued_fraction(a, b, _logistic(estimate))
        step = log(below / probability) * below / density
        estimate -= step
        if abs(step) < 1e-11:
            break
    return estimate


def _scaled_density(a: float, b: float, x: float) -> float:
    """Return the density at x times x · (1 − x), computed around the mean to avoid cancellation at large counts."""
    mean = a / (a + b)
    log_relative = a * log1p((x - mean) / mean) + b * log1p((mean - x) / (1 - mean))
    correction = _stirling_error(a + b) - _stirling_error(a) - _stirling_error(b)
    return sqrt(a * b / (2 * pi * (a + b))) * exp(log_relative + correction)


def _continued_fraction(a: float, b: float, x: float) -> float:
    """Return P(X < x) divided by :func:`_scaled_density`, using continued fraction DLMF 8.17.22 and Lentz's method."""
    upper, lower, value = inf, 1.0, 1 / a
    for term in _fraction_terms(a, b, x):
        lower = 1 / (1 + term * lower)
        upper = 1 + term / upper
        value *= upper * lower
        if abs(upper * lower - 1) < 1e-15:
            break
    return value


def _fraction_terms(a: float, b: float, x: float) -> Iterator[float]:
    yield -(a + b) * x / (a + 1)
    for m in range(1, MAX_FRACTION_TERMS):
        yield m * (b - m) * x / ((a + 2 * m - 1) * (a + 2 * m))
        yield -(a + m) * (a + b + m) * x / ((a + 2 * m) * (a + 2 * m + 1))


def _stirling_error(z: float) -> float:
    """Return ln Γ(z) minus Stirling's approximation (z − ½) ln z − z + ½ ln 2π."""
    if z < _SMALL:
        return lgamma(z) - (z - 0.5) * log(z) + z - 0.5 * log(2 * pi)
    return (1 / 12 - (1 / 360 - (1 / 1260 - 1 / 1680 / z**2) / z**2) / z**2) / z


def log_factorial(counts: NDArray[np.float64]) -> NDArray[np.float64]:
    """Return ln n! for each non-negative integer n in ``counts``."""
    z = np.maximum(counts, _SMALL) + 1
    square = 1 / (z * z)
    large = (z - 0.5) * np.log(z) - z + 0.5 * log(2 * pi) + (1 / 12 - (1 / 360 - square / 1260) * square) / z
    return np.where(counts < _SMALL, _LOG_FACTORIALS[np.minimum(counts, _SMALL - 1).astype(np.int64)], large)

"""Quantiles of the beta distribution, and the logarithm of a factorial (pure): what intervals and tails of counts are made of."""

from collections.abc import Iterator
from math import exp, inf, lgamma, log, log1p, pi, sqrt

import numpy as np
from numpy.typing import NDArray

STEPS_AT_MOST = 100
"""Newton's method needs about five."""
TERMS_AT_MOST = 10_000
"""The fraction needs fewer than a hundred, but for medians of huge counts."""
_SMALL = 16
_LOG_FACTORIALS = np.array([lgamma(n + 1) for n in range(_SMALL)])


def quantile(a: float, b: float, share: float) -> float:
    """The value that ``share`` of Beta(a, b) lies below; 0 < share < 1."""
    if share > 0.5:
        return _ratio(-_log_odds(b, a, 1 - share))
    return _ratio(_log_odds(a, b, share))


def share_below(a: float, b: float, x: float) -> float:
    """The share of Beta(a, b) that lies below x; 0 < x < 1. The fraction converges fast on the near side of the mean."""
    if x < (a + 1) / (a + b + 2):
        return _density(a, b, x) * _tail(a, b, x)
    return 1 - _density(a, b, x) * _tail(b, a, 1 - x)


def _ratio(log_odds: float) -> float:
    return 1 / (1 + exp(-log_odds))


def _log_odds(a: float, b: float, share: float) -> float:
    """Newton's method for ln P(X < x) over the log odds of x: the curve is concave there, so every start leads to the one root."""
    at = log(a / b) - 2 * sqrt(1 / a + 1 / b)
    for _ in range(STEPS_AT_MOST):
        density = _density(a, b, _ratio(at))
        below = density * _tail(a, b, _ratio(at))
        step = log(below / share) * below / density
        at -= step
        if abs(step) < 1e-11:
            break
    return at


def _density(a: float, b: float, x: float) -> float:
    """The density at x, times x · (1 − x), written as the distance from the mean, so that large counts do not cancel out."""
    mean = a / (a + b)
    away = a * log1p((x - mean) / mean) + b * log1p((mean - x) / (1 - mean))
    correction = _beyond_stirling(a + b) - _beyond_stirling(a) - _beyond_stirling(b)
    return sqrt(a * b / (2 * pi * (a + b))) * exp(away + correction)


def _tail(a: float, b: float, x: float) -> float:
    """P(X < x) / :func:`_density`: the continued fraction DLMF 8.17.22, by Lentz's method."""
    upper, lower, value = inf, 1.0, 1 / a
    for term in _terms(a, b, x):
        lower = 1 / (1 + term * lower)
        upper = 1 + term / upper
        value *= upper * lower
        if abs(upper * lower - 1) < 1e-15:
            break
    return value


def _terms(a: float, b: float, x: float) -> Iterator[float]:
    yield -(a + b) * x / (a + 1)
    for m in range(1, TERMS_AT_MOST):
        yield m * (b - m) * x / ((a + 2 * m - 1) * (a + 2 * m))
        yield -(a + m) * (a + b + m) * x / ((a + 2 * m) * (a + 2 * m + 1))


def _beyond_stirling(z: float) -> float:
    """What ln Γ(z) has beyond (z − ½) ln z − z + ½ ln 2π."""
    if z < _SMALL:
        return lgamma(z) - (z - 0.5) * log(z) + z - 0.5 * log(2 * pi)
    return (1 / 12 - (1 / 360 - (1 / 1260 - 1 / 1680 / z**2) / z**2) / z**2) / z


def log_factorial(counts: NDArray[np.float64]) -> NDArray[np.float64]:
    """Ln n! of each whole number."""
    z = np.maximum(counts, _SMALL) + 1
    square = 1 / (z * z)
    large = (z - 0.5) * np.log(z) - z + 0.5 * log(2 * pi) + (1 / 12 - (1 / 360 - square / 1260) * square) / z
    return np.where(counts < _SMALL, _LOG_FACTORIALS[np.minimum(counts, _SMALL - 1).astype(np.int64)], large)

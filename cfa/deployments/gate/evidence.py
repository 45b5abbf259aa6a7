"""Statistical tests with which the deployment gate decides whether a new version fails too often (pure).

Each test measures evidence as a likelihood ratio: how much more probable the observed counts are if the version is bad
than if it is fine, or the reverse. Since the true failure ratio is unknown, the likelihood ratio is averaged over
several assumed values. It is handled as a logarithm. A "bad" request is one that failed or was too slow.

By chance alone, such a ratio ever reaches a value A with probability at most 1 / A, however often it is checked
(Ville's inequality). For example, evidence of 1,000 arises by chance at most once in 1,000 deployments. The gate can
therefore be polled freely.
"""

from collections.abc import Iterable
from math import exp, log

import numpy as np
from numpy.typing import NDArray

from cfa.statistics.evidence import alternatives

CONFIDENCE = 0.99
# The assumed values: how many times the baseline's ratio a bad version has, and what fraction of a limit a good one.
_TIMES_WORSE = np.array([[3.0], [10.0], [1000.0]])
_TIMES_BETTER = (1e-6, 0.1, 0.5)

type Events = NDArray[np.int64]
"""One row per time slot, with the number of bad requests and of all requests."""
BAD, TOTAL = 0, 1
"""The columns of ``Events``."""


def evidence_above(bad: int, total: int, allowed: float) -> float:
    """Return the log evidence that the bad ratio exceeds ``allowed``, using the same alternatives as the alarms."""
    allowed = min(max(allowed, 1e-9), 0.99)
    return _log_likelihood_ratio(bad, total, allowed, alternatives(allowed))


def failure_ratio_bound(bad: int, total: int) -> float:
    """Return the smallest bad ratio that the counts rule out with :data:`CONFIDENCE`, or 1 if they rule out none."""
    low, high = 0.0, 1.0
    needed_evidence = -log(1 - CONFIDENCE)
    for _ in range(30):  # a binary search, to within a billionth
        middle = (low + high) / 2
        if _log_likelihood_ratio(bad, total, middle, [middle * times for times in _TIMES_BETTER]) >= needed_evidence:
            high = middle
        else:
            low = middle
    return high


def evidence_worse(candidate: Events, baseline: Events) -> float:
    """Return the log evidence that the candidate has more bad requests than its fraction of the traffic explains.

    The comparison with the baseline is made slot by slot. An outage that hits both alike is therefore no evidence, even
    if traffic is shifting from one to the other.
    """
    both = candidate + baseline
    traffic_fraction = candidate[:, TOTAL] / np.maximum(both[:, TOTAL], 1)
    # If the candidate gets the fraction t of the traffic and is k times worse, a bad request is the candidate's with
    # probability kt / (1 + t(k - 1)), instead of t. The result has a row for each k and a column for each slot.
    by_slot = candidate[:, BAD] * np.log(_TIMES_WORSE) - both[:, BAD] * np.log1p(traffic_fraction * (_TIMES_WORSE - 1))
    return _log_mean_exp(by_slot.sum(axis=1).tolist())


def _log_likelihood_ratio(bad: int, total: int, null_ratio: float, alternative_ratios: Iterable[float]) -> float:
    return _log_mean_exp(
        [
            bad * log(other / null_ratio) + (total - bad) * log((1 - other) / (1 - null_ratio))
            for other in alternative_ratios
        ]
    )


def _log_mean_exp(logarithms: list[float]) -> float:
    top = max(logarithms)
    return top + log(sum(exp(value - top) for value in logarithms) / len(logarithms))

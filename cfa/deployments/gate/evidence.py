"""The gate's statistical tests: mixtures of likelihood ratios, as logarithms (pure).

If its hypothesis holds, such a ratio ever reaches A with probability at most 1 / A, however often one looks (Ville's inequality).
"""

from collections.abc import Iterable
from math import exp, log

import numpy as np
from numpy.typing import NDArray

from cfa.statistics.evidence import alternatives

CONFIDENCE = 0.99
_TIMES_WORSE = np.array([[3.0], [10.0], [1000.0]])
_TIMES_BETTER = (1e-6, 0.1, 0.5)

Events = NDArray[np.int64]
"""One row a slot: the bad requests, and all requests."""


def above(bad: int, total: int, allowed: float) -> float:
    """Evidence that more than the share ``allowed`` is bad, by the same alternatives as the alarms."""
    allowed = min(max(allowed, 1e-9), 0.99)
    return _ratio(bad, total, allowed, alternatives(allowed))


def excluded_share(bad: int, total: int) -> float:
    """The smallest share of bad requests that the counts rule out with :data:`CONFIDENCE`; 1 if they rule out none."""
    low, high = 0.0, 1.0
    for _ in range(30):
        middle = (low + high) / 2
        if _ratio(bad, total, middle, [middle * times for times in _TIMES_BETTER]) >= -log(1 - CONFIDENCE):
            high = middle
        else:
            low = middle
    return high


def worse(ours: Events, theirs: Events) -> float:
    """Evidence that more of each slot's bad requests are ours than our part of its traffic explains.

    An outage that hits both alike is no evidence, whenever it comes and however the traffic shifts.
    """
    both = ours + theirs
    part = ours[:, 1] / np.maximum(both[:, 1], 1)
    by_slot = ours[:, 0] * np.log(_TIMES_WORSE) - both[:, 0] * np.log1p(part * (_TIMES_WORSE - 1))
    return _mean(by_slot.sum(axis=1).tolist())


def _ratio(bad: int, total: int, share: float, others: Iterable[float]) -> float:
    return _mean([bad * log(other / share) + (total - bad) * log((1 - other) / (1 - share)) for other in others])


def _mean(logarithms: list[float]) -> float:
    top = max(logarithms)
    return top + log(sum(exp(one - top) for one in logarithms) / len(logarithms))

"""Compare shares of failed requests, given as numbers or as arrays (pure).

*Evidence* is the natural logarithm of a likelihood ratio. Chance gives an evidence of 7 less than once in a thousand
tries, and one of 14 less than once in a million.
"""

from typing import Any

import numpy as np

Numbers = Any
"""A number, or an array of numbers. The result has the same form."""

WORSE_FACTOR = 3
WORSE_POINTS = 0.3
_TINY = 1e-9


def share_of(failed: Numbers, requests: Numbers) -> Numbers:
    """Return the failed share, which is zero without requests."""
    return failed / np.maximum(requests, _TINY)


def is_clearly_worse(share: Numbers, other: Numbers) -> Numbers:
    """Return whether a share is three times as high as another, or 30 points higher."""
    return (share > WORSE_FACTOR * other) | (share >= other + WORSE_POINTS)


def evidence_against(expected: Numbers, share: Numbers, requests: Numbers) -> Numbers:
    """Return the evidence that requests of which ``share`` has failed do not fail at the ``expected`` share."""
    share = _inside_zero_and_one(share)
    expected = _inside_zero_and_one(expected)
    of_failures = share * np.log(share / expected)
    of_successes = (1 - share) * np.log((1 - share) / (1 - expected))
    return requests * (of_failures + of_successes)


def evidence_of_difference(share: Numbers, requests: Numbers, other: Numbers, other_requests: Numbers) -> Numbers:
    """Return the evidence that two sets of requests, each with its failed share, do not fail alike."""
    common = share_of(share * requests + other * other_requests, requests + other_requests)
    return evidence_against(common, share, requests) + evidence_against(common, other, other_requests)


def _inside_zero_and_one(share: Numbers) -> Numbers:
    return np.minimum(np.maximum(share, _TINY, dtype=np.float64), 1 - _TINY)

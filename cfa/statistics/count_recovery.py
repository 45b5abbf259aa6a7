"""Decide from request counts whether a failure has ended (pure).

A few successes do not prove a recovery. The counts since the failures stopped must rule out even a failure ratio well
below the incident's own ``failure_ratio``. That lower ratio is called p_clear. For example, if half of all requests
failed during the incident, p_clear is 5 %, and about 90 requests without a failure rule it out.

The constants come from simulating this test together with the conditions for paging.
"""

from math import exp, lgamma, log

CLEAR_CONFIDENCE = 0.01
"""An incident is over once its recent counts would be this improbable if the requests were still failing.

"Still failing" means failing at a ratio called p_clear, which the next two constants define.
"""
CLEAR_FRACTION = 0.1
"""The ratio p_clear as a fraction of the incident's failure ratio."""
CLEAR_FLOOR = 0.01
"""The lower limit of p_clear, unless the incident's failure ratio is itself lower."""


def clear_ratio(failure_ratio: float) -> float:
    """Return p_clear, the lowest failure ratio at which the incident would still count as ongoing."""
    return max(failure_ratio * CLEAR_FRACTION, min(CLEAR_FLOOR, failure_ratio), 1e-9)


def rules_out(failures: int, attempts: int, ratio: float) -> bool:
    """Return whether the Poisson probability of so few failures, at this ratio, is at most ``CLEAR_CONFIDENCE``."""
    mean = attempts * ratio
    if failures >= mean:
        return False
    first = exp(max(-700.0, failures * log(mean) - mean - lgamma(failures + 1)))
    # Each lower term shrinks by at least failures / mean, so a geometric series bounds their sum.
    return first / (1 - failures / mean) <= CLEAR_CONFIDENCE

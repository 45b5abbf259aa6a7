"""The limits at which the failed requests of a service, or of one of its parts, call for a page (pure).

A limit is a share of failed requests that must be reached within one of the ``WINDOWS``. A service's limit is its
:func:`serious_share`. A part has two limits: ``DOWN_SHARE``, and a *lower limit*, which applies only if the part has
``LOWER_LIMIT_FACTOR`` times the window's number of failures. :mod:`cfa.detectors.traffic.failures.paging_rule` applies
them.
"""

from typing import NamedTuple

import numpy as np

from cfa.config.policy import BUDGET_PERIOD_SECONDS, PAGE_BUDGET_FRACTION
from cfa.statistics.count_policy import RESPONSE_SECONDS
from cfa.statistics.shares import Numbers


class PagingWindow(NamedTuple):
    """The last so many ``seconds``, and what it takes to fail in them."""

    seconds: int
    failures: int
    """The least number of failed requests."""
    least_part_share: float
    """A part's lower limit is the service's share, but at least this."""


WINDOWS = (
    PagingWindow(seconds=30, failures=20, least_part_share=0.1),
    PagingWindow(seconds=120, failures=10, least_part_share=0.1),
    PagingWindow(seconds=300, failures=10, least_part_share=0.1),
    PagingWindow(seconds=900, failures=10, least_part_share=0.1),
    PagingWindow(seconds=3_600, failures=100, least_part_share=0.0),
)
SHORTEST, HOUR = 0, len(WINDOWS) - 1
"""The indexes of the first and the last window."""
DOWN_SHARE = 0.5
"""A part fails at this share, and no objective lets the service's share be higher."""
LOWER_LIMIT_FACTOR = 5
"""With so many times the failed requests, a part fails at its lower limit."""
DEAD_SHARE, DEAD_FAILURES = 0.9, 10
"""A service also fails with this share and this many failures within the hour, so that a quiet one pages too."""
UNUSUAL_FACTOR = 5
"""Where some requests always fail, a limit is raised to so many times that usual share."""
NEVER_USUAL_SHARE = 0.1
"""The usual share never raises the limit of a whole service above this."""


def serious_share(allowed: float, seconds: Numbers) -> Numbers:
    """Return the share that spends 2 % of the budget within a window and the five minutes that a person needs."""
    budget_seconds = PAGE_BUDGET_FRACTION * allowed * BUDGET_PERIOD_SECONDS
    return np.minimum(DOWN_SHARE, budget_seconds / (seconds + RESPONSE_SECONDS))

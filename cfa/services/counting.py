"""Decide which of the ledger's counts are good and bad requests, for reports, trends and data frames (pure).

A *source* is who counted (canaries, customers or servers) and in what unit (attempts, or calls with their retries).
Counts from different sources are never added.
"""

import numpy as np

from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.observation import BAD, Level, Outcome, Vantage
from fivenines_core.wire.totals import Ints, TotalKey, Totals

PROCESSED: frozenset[Outcome] = frozenset(
    {Outcome.SUCCESS, Outcome.SERVER_FAULT, Outcome.WRONG_ANSWER, Outcome.THROTTLED, Outcome.CUSTOMER_FAULT}
)
"""Outcomes in which the service responded. Throttles and customer errors are HTTP 400: requests, but not errors."""


def is_counted(key: TotalKey) -> bool:
    """Return False for untrusted and excluded counts, a canary's retries, and a storage node's second count."""
    return not (key.recused or key.excluded or key.at_node or key.level is Level.CONFIRM)


def bad_outcomes(vantage: str) -> frozenset[Outcome]:
    """Return the outcomes that count as failures. For servers, only requests that they answered count."""
    return frozenset(BAD & PROCESSED if vantage == Vantage.SERVER else BAD)


def good_and_bad(totals: Totals) -> tuple[Ints, Ints]:
    """Return the good and the bad requests of each row."""
    is_key_of_server = np.array([key.vantage is Vantage.SERVER for key in totals.keys], dtype=np.bool_)
    bad = np.zeros(len(totals.key), dtype=np.int64)
    for outcome in BAD:
        counts = totals.counts[OUTCOMES.index(outcome)]
        if outcome not in bad_outcomes(Vantage.SERVER) and is_key_of_server.any():
            counts = np.where(is_key_of_server[totals.key], 0, counts)
        bad += counts
    good = totals.counts[OUTCOMES.index(Outcome.SUCCESS)]
    return good, bad

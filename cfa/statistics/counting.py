"""Decide which stored counts are good and which are bad requests, for reports, trends and data frames (pure).

The counts are ``Totals`` from the collector's database. Each row of totals has a *key* that says what was counted and
by whom. The key's ``source`` is who counted: canaries (the processes that probe), customers or servers.
``totals.keys`` lists the distinct keys, and ``totals.key`` holds each row's index into that list.
"""

import numpy as np

from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import BAD, Level, Outcome, Source
from fivenines_core.wire.counts import LEFT_OUT_COLUMNS, OUTCOMES
from fivenines_core.wire.totals import TotalKey, Totals

PROCESSED: frozenset[Outcome] = frozenset(
    {Outcome.SUCCESS, Outcome.SERVER_FAULT, Outcome.WRONG_ANSWER, Outcome.THROTTLED, Outcome.CUSTOMER_FAULT}
)
"""Outcomes in which the service responded. Throttles and customer errors are HTTP 400: requests, but not errors."""


def is_counted(key: TotalKey) -> bool:
    """Return whether the counts under this key belong in the figures.

    Four kinds do not: counts of a host that declared itself unfit to measure (``untrusted``), counts that an operator
    excluded, requests that a storage node counted a second time (``at_node``), and the retries with which a canary
    confirms a failure (``CONFIRM``).
    """
    return not (key.untrusted or key.excluded or key.at_node or key.level is Level.CONFIRM)


def bad_outcomes(source: str) -> frozenset[Outcome]:
    """Return the outcomes that count as failures. For servers, only requests that they answered count."""
    return frozenset(BAD & PROCESSED if source == Source.SERVER else BAD)


def good_and_bad(totals: Totals) -> tuple[Ints, Ints]:
    """Return the number of good and of bad requests in each row of ``totals``."""
    is_key_of_server = np.array([key.source is Source.SERVER for key in totals.keys], dtype=np.bool_)
    bad = np.zeros(len(totals.key), dtype=np.int64)
    for outcome in BAD:
        counts = totals.counts[OUTCOMES.index(outcome)]
        if not counts.any():  # most outcomes never occur
            continue
        # A request without an answer, such as a timeout, is no failure in the rows that servers counted.
        if outcome not in bad_outcomes(Source.SERVER) and is_key_of_server.any():
            counts = np.where(is_key_of_server[totals.key], 0, counts)
        bad += counts
    good = totals.counts[OUTCOMES.index(Outcome.SUCCESS)]
    return good, bad


def left_out(totals: Totals) -> Ints:
    """Return the number of requests in each row that are neither good nor bad, such as those with 403."""
    return np.asarray(totals.counts[LEFT_OUT_COLUMNS].sum(axis=0))

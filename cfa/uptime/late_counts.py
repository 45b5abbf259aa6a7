"""Allow for late counts, whose failed requests the ledger has spread over all the time that they cover (pure).

If a server's counters cannot be read for ten minutes, the next reading is a *late count*: it has all the requests of
those minutes, but not when they failed. ``late_time`` lists the times that such counts cover.
"""

from collections.abc import Iterable, Sequence

import numpy as np

from cfa.uptime.ledger.interval_shares import SHARE, Failures, columns_between
from fivenines_core.model.spans import Span, Stretch, clip, subtract

MIN_LISTED_SHARE = 0.05
"""Milder failures stay among the scattered ones. Otherwise each restart would list the usual errors as an outage."""
LATE_SUMMARY = "estimated from requests that were counted late"


def as_counted(stretches: Iterable[Stretch], late_time: Sequence[Span]) -> list[Stretch]:
    """Return downtime as the ledger has its failed requests. Down 0–60 within a late count of 0–600 is 0–600 at 0.1."""
    spread = []
    for stretch in stretches:
        if not clip(late_time, *stretch.span):
            spread.append(stretch)
            continue
        spread += [Stretch(*span, stretch.share) for span in subtract([stretch.span], late_time)]
        for since, until in late_time:
            for start, end in clip([stretch.span], since, until):
                spread.append(Stretch(since, until, stretch.share * (end - start) / (until - since)))
    return spread


def split_off_late(failures: Failures, late_time: Iterable[Span]) -> tuple[Failures, Failures]:
    """Return the failures that stay scattered ones, and those that are listed as an estimate."""
    is_late = np.zeros(failures.shape[1], bool)
    for since, until in late_time:
        is_late[columns_between(failures, since, until)] = True
    is_late &= failures[SHARE] >= MIN_LISTED_SHARE
    return failures[:, ~is_late], failures[:, is_late]

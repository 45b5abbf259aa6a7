"""Select the ledger's counts behind every view of a service by location (pure)."""

import numpy as np

from fivenines_core.model.resources import service_of_key
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import Level, Outcome, Source
from fivenines_core.wire.counts import BUCKETS, OUTCOMES
from fivenines_core.wire.service_points import STORE
from fivenines_core.wire.totals import TotalKey, Totals

WIDTH = 2 + BUCKETS
"""A location's counts are its good probes, its bad probes, and the latency buckets of the good ones."""
# Two rows of zeros and ones. Multiplying counts by outcome with this matrix gives the good and the bad totals.
GOOD_AND_BAD = np.array(
    [[outcome is Outcome.SUCCESS for outcome in OUTCOMES], [outcome.is_bad for outcome in OUTCOMES]], np.int64
)


def service_and_location(key: TotalKey) -> tuple[str, str] | None:
    """Return the service and the location of planned probes; None for other counts, and untrusted or excluded ones."""
    if (key.source, key.level) != (Source.CANARY, Level.ATTEMPT) or key.untrusted or key.excluded:
        return None
    return service_of_key(key) or STORE, key.zone or ""


def location_counts(totals: Totals) -> Ints:
    """Return the :data:`WIDTH` counts of each row of totals of the kind ``locations``."""
    return np.concatenate([GOOD_AND_BAD @ totals.counts[: len(OUTCOMES)], totals.counts[len(OUTCOMES) :]])

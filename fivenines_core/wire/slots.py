"""Define the slots that say when within five minutes the requests of a service or part were made (pure).

A sample that covers several slots is spread evenly over them, so slots hold thousandths of a request.

Slots travel as totals of the kind ``slots``, with a row for each service or part, source and interval. All columns can
be added up. A part's row has a resource such as ``api/acme``, and the service's own row has ``api/``.
"""

from math import ceil
from typing import Any

import numpy as np
from numpy.typing import NDArray

from fivenines_core.wire.interval import BAD_MINUTE_PERCENT, INTERVAL_SECONDS, MINUTES_PER_INTERVAL

SLOT_SECONDS = 10
SLOTS_PER_MINUTE = 60 // SLOT_SECONDS
SLOTS_PER_INTERVAL = INTERVAL_SECONDS // SLOT_SECONDS
ONE_REQUEST = 1_000
"""The value that stands for one request in a slot."""
_SHARE_TOLERANCE = 1e-9
"""A minute that is exactly at a contract's threshold must not miss it by the rounding of floats."""

SLOT_COLUMNS = (
    *(f"good_{slot}" for slot in range(SLOTS_PER_INTERVAL)),
    *(f"failed_{slot}" for slot in range(SLOTS_PER_INTERVAL)),
    "booked_good",
    "booked_failed",
    "late_failed",
)
GOOD_SLOTS = slice(0, SLOTS_PER_INTERVAL)
FAILED_SLOTS = slice(SLOTS_PER_INTERVAL, 2 * SLOTS_PER_INTERVAL)
BOOKED_GOOD = SLOT_COLUMNS.index("booked_good")
BOOKED_FAILED = SLOT_COLUMNS.index("booked_failed")
"""The columns that say how much of the interval's five-minute counts was also spread over slots. The rest has no slots.

A sample is *booked*, that is, added to the five-minute counts, in the interval in which it ends. Its first slots may lie
in the interval before, so these columns can differ from the sum of the row's slots.
"""
LATE_FAILED = SLOT_COLUMNS.index("late_failed")
"""The failures in the slots that come from samples of over 70 seconds, so that their times are only an estimate."""


def whole_slots(since: float, until: float) -> tuple[float, float]:
    """Widen a time to the borders of the slots that it touches."""
    return since // SLOT_SECONDS * SLOT_SECONDS, ceil(until / SLOT_SECONDS) * SLOT_SECONDS


def has_bad_minute(good: NDArray[Any], failed: NDArray[Any], percent: float = BAD_MINUTE_PERCENT) -> NDArray[np.bool_]:
    """Return for each interval whether it has a bad minute. Both arrays are indexed by ``[interval, slot]``."""
    by_minute = (-1, MINUTES_PER_INTERVAL, SLOTS_PER_MINUTE)
    failures = failed.reshape(by_minute).sum(axis=2)
    requests = failures + good.reshape(by_minute).sum(axis=2)
    is_bad = (failures > 0) & (100 * failures >= percent * requests)
    return np.asarray(is_bad.any(axis=1))


def are_worth_keeping(counts: NDArray[np.int64], kept_share: float) -> NDArray[np.bool_]:
    """Return for each row of slots whether the five-minute counts alone would give another figure.

    ``counts`` is indexed by ``[column, row]``, as in totals. A minute matters if ``kept_share`` of its requests failed
    (:mod:`fivenines_core.model.kept_slots`).
    """
    percent = 100 * (kept_share - _SHARE_TOLERANCE)
    # Failures that are booked here, but are not in this row's slots, happened in the interval before. If they are enough
    # for a bad minute there, this row is needed too: without it, its five-minute counts would charge them again.
    from_before = counts[BOOKED_FAILED] - counts[FAILED_SLOTS].sum(axis=0)
    requests_per_minute = (counts[BOOKED_GOOD] + counts[BOOKED_FAILED]) / MINUTES_PER_INTERVAL
    follows_bad_minute = (from_before > 0) & (100 * from_before >= percent * requests_per_minute)
    return np.asarray(has_bad_minute(counts[GOOD_SLOTS].T, counts[FAILED_SLOTS].T, percent) | follows_bad_minute)

"""Find where a log really begins, after any stray lines such as those of a boot without a clock (pure).

The first requests are *strays* if they are few, and a long silence separates them from the rest. An example is three
requests dated 1970 before a month of real traffic.
"""

import numpy as np
from numpy.typing import NDArray

from fivenines_core.wire.interval import INTERVAL_SECONDS

SILENCE_SECONDS = 86_400
"""The silence after strays lasts over this long for each of their failures, and for each interval that has none."""
MAX_FAILURES = 4
"""More failures are an outage, however long the log is silent after it."""
RARITY = 100
"""At the pace of the later requests, the silence would have had at least this many requests for each stray."""


def first_real_start(starts: NDArray[np.int64], good: NDArray[np.int64], failed: NDArray[np.int64]) -> int:
    """Return the start of the first interval after the strays, given the intervals with requests in order."""
    # The arrays below have an entry for each gap between two intervals.
    silence = np.diff(starts) - INTERVAL_SECONDS
    requests = good + failed
    before = requests.cumsum()[:-1]
    after = requests.sum() - before
    # Each failure counts, because a log may begin with an outage after which the server is dead for days.
    is_far = silence > SILENCE_SECONDS * np.maximum(failed, 1).cumsum()[:-1]
    # For a service that is used once a week, days of silence are usual.
    later_per_second = after / np.maximum(starts[-1] - starts[1:], SILENCE_SECONDS)
    are_few = (before < after) & (RARITY * before <= later_per_second * silence)
    are_few &= failed.cumsum()[:-1] <= MAX_FAILURES
    starts_after_strays = starts[1:][is_far & are_few]
    return int(starts_after_strays.max(initial=starts[0]))

"""Estimate how long a complete outage would take to detect at the current request rate (pure).

An outage shows only when requests fail. If an alarm needs 10 failures and a request is made every 6 seconds, detection
takes about a minute.
"""

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import WINDOWS

WINDOWS_UP_TO_DAY = next(w for w, (name, _) in enumerate(WINDOWS) if name == "1d") + 1
"""The number of windows up to one day long; anything without a request in the last day counts as having no traffic."""
MIN_REQUESTS_FOR_RATE = 5
"""The fewest requests from which a request rate is estimated."""
SECONDS = np.array([0.0, *(seconds for _, seconds in WINDOWS[:WINDOWS_UP_TO_DAY])])


def seconds_to_detect(requests: NDArray[np.int64], failures: NDArray[np.int64] | int) -> NDArray[np.float64]:
    """Return the seconds needed to make ``failures`` requests, or NaN where there is no traffic.

    ``requests`` holds request counts. It has a row for each rolling window from 5 minutes to a day, and a column for
    each monitored item.

    The request rate comes from the shortest window that has enough requests. That rate is too high if traffic has
    dropped recently, so the next shorter window sets a limit on it. For example, suppose that 10 failures are needed,
    and that there were 600 requests in the last 30 minutes but only 2 in the last 5. At the 30-minute rate, 10 requests
    would take 30 seconds. But the last 5 minutes did not bring 10 requests, so the result is 5 minutes.
    """
    enough = np.minimum(np.maximum(failures, MIN_REQUESTS_FOR_RATE), requests[-1])
    window = np.argmax(requests >= enough, axis=0)
    count = requests[window, np.arange(requests.shape[1])]
    with np.errstate(divide="ignore", invalid="ignore"):
        seconds_per_request = np.maximum(SECONDS[window + 1] / count, SECONDS[window] / enough)
    return np.asarray(np.where(count > 0, failures * seconds_per_request, np.nan))


def to_json_seconds(seconds: float) -> int | None:
    """Round to whole seconds for JSON, with None for NaN."""
    return None if np.isnan(seconds) else round(seconds)

"""Estimate how long a complete outage would take to detect at the current request rate (pure)."""

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import WINDOWS

WINDOWS_UP_TO_DAY = next(w for w, (name, _) in enumerate(WINDOWS) if name == "1d") + 1
"""The number of windows up to one day long; anything without a request in the last day counts as having no traffic."""
MIN_REQUESTS_FOR_RATE = 5
"""The fewest requests from which a request rate is estimated."""
SECONDS = np.array([0.0, *(seconds for _, seconds in WINDOWS[:WINDOWS_UP_TO_DAY])])


def seconds_to_detect(requests: NDArray[np.int64], failures: NDArray[np.int64] | int) -> NDArray[np.float64]:
    """Return the seconds until ``failures`` consecutive requests have been made, or NaN where there is no traffic.

    ``requests`` has a row for each of the first :data:`WINDOWS_UP_TO_DAY` windows and a column for each series. The rate comes from
    the shortest window with enough requests. The next shorter window had too few, so its length is a lower bound on the
    time that they take.
    """
    enough = np.minimum(np.maximum(failures, MIN_REQUESTS_FOR_RATE), requests[-1])
    window = np.argmax(requests >= enough, axis=0)
    count = requests[window, np.arange(requests.shape[1])]
    with np.errstate(divide="ignore", invalid="ignore"):
        gap = np.maximum(SECONDS[window + 1] / count, SECONDS[window] / enough)
    return np.where(count > 0, failures * gap, np.nan)


def to_json_seconds(seconds: float) -> int | None:
    """Round to whole seconds for JSON, with None for NaN."""
    return None if np.isnan(seconds) else round(seconds)

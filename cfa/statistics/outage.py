"""After what time a complete outage is seen: as soon as the failures that it takes can have come (pure)."""

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import WINDOWS

DAY = next(w for w, (name, _) in enumerate(WINDOWS) if name == "1d") + 1
"""Windows up to a day: what nobody has asked for longer has no traffic at present."""
PACE = 5
"""Fewer requests than this tell no pace."""
SECONDS = np.array([0.0, *(seconds for _, seconds in WINDOWS[:DAY])])


def seen_after(requests: NDArray[np.int64], failures: NDArray[np.int64] | int) -> NDArray[np.float64]:
    """Seconds until so many ``failures`` in a row, for each column of ``requests`` in the first :data:`DAY` windows; NaN: no traffic.

    The pace is that of the shortest window with enough requests; the window before it had fewer, so they take longer than that.
    """
    enough = np.minimum(np.maximum(failures, PACE), requests[-1])
    window = np.argmax(requests >= enough, axis=0)
    count = requests[window, np.arange(requests.shape[1])]
    with np.errstate(divide="ignore", invalid="ignore"):
        gap = np.maximum(SECONDS[window + 1] / count, SECONDS[window] / enough)
    return np.where(count > 0, failures * gap, np.nan)


def shown(seconds: float) -> int | None:
    """For JSON."""
    return None if np.isnan(seconds) else round(seconds)

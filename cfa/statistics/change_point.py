"""Find the moment at which a failure began, from counts of requests (pure)."""

import numpy as np


def change_point(slots: list[tuple[int, int]], allowed: float) -> int:
    """Return the index of the (good, bad) slot in which the failure most likely began.

    That is the slot from which on the counts have the highest likelihood ratio against the ``allowed`` failure ratio.
    """
    if not slots:
        return 0
    # Summing backwards gives, for each slot, the counts from that slot to the end.
    good, bad = (np.cumsum(np.array([slot[k] for slot in slots], np.float64)[::-1])[::-1] for k in (0, 1))
    n = np.maximum(good + bad, 1.0)
    ratio = np.clip(bad / n, 1e-12, 1 - 1e-12)
    nats = bad * np.log(ratio / allowed) + good * np.log((1 - ratio) / (1 - allowed))
    nats = np.where((bad > 0) & (ratio > allowed), nats, -np.inf)
    return int(np.argmax(nats)) if np.isfinite(nats).any() else len(slots) - 1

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
    log_likelihood = bad * np.log(ratio / allowed) + good * np.log((1 - ratio) / (1 - allowed))
    # Only a start after which more fails than is allowed can be chosen. If there is none, the last slot is taken.
    log_likelihood = np.where((bad > 0) & (ratio > allowed), log_likelihood, -np.inf)
    return int(np.argmax(log_likelihood)) if np.isfinite(log_likelihood).any() else len(slots) - 1

"""The alternative: the two burn rates that page in the SRE workbook's "Alerting on SLOs", with an alert for each part."""

from collections import defaultdict

import numpy as np
from numpy.typing import NDArray

from benchmarks.traffic_noise.scores import OBJECTIVE_PERCENT, History, Message
from benchmarks.traffic_noise.traces import HOUR, Counts, Trace

WINDOWS_BY_BURN_RATE = {14.4: (HOUR, 5 * 60), 6.0: (6 * HOUR, 30 * 60)}
SAME_PAGE_SECONDS = 30 * 60
"""In the workbook's favour, an alert that returns within this time does not page again."""


def replay_workbook(trace: Trace) -> History:
    """Return the rule's history. Parts that begin to fire together share a page."""
    firing_at: set[int] = set()
    parts_paged_at = defaultdict(set)
    for part in np.unique(trace.rows["part"][trace.rows["failed"] > 0]).tolist():
        is_firing = _is_firing(trace.by_sample(part), trace.sample_seconds)
        times = (np.flatnonzero(is_firing) + 1) * trace.sample_seconds
        firing_at.update(times.tolist())
        pauses = np.diff(times, prepend=-np.inf)
        for at in times[pauses > SAME_PAGE_SECONDS].tolist():
            parts_paged_at[at].add(part)

    history = History(trace.sample_seconds, not_ok_at=sorted(firing_at), page_open_at=firing_at)
    for at, parts in sorted(parts_paged_at.items()):
        history.messages.append(Message(at, is_page=True, parts=frozenset(parts)))
        history.messages.append(Message(at, is_page=False))  # its all-clear, which is only counted
    return history


def _is_firing(counts: Counts, sample_seconds: int) -> NDArray[np.bool_]:
    is_firing = np.zeros(counts.shape[1], bool)
    for burn_rate, (long_seconds, short_seconds) in WINDOWS_BY_BURN_RATE.items():
        limit = burn_rate * (1 - OBJECTIVE_PERCENT / 100)
        has_burnt = _exceeds(counts, limit, long_seconds // sample_seconds)
        still_burns = _exceeds(counts, limit, max(1, short_seconds // sample_seconds))
        is_firing |= has_burnt & still_burns
    return is_firing


def _exceeds(counts: Counts, share: float, samples: int) -> NDArray[np.bool_]:
    """Return for each sample whether more than a share failed in the window that it ends."""
    totals = np.pad(counts.cumsum(axis=1), ((0, 0), (samples, 0)))
    requests, failed = totals[:, samples:] - totals[:, :-samples]
    return np.asarray(failed > share * requests)

"""Tell a quiet night at either end of a finished log from a log that begins late or ends early (pure)."""

from itertools import pairwise

import numpy as np

from cfa.reports.model.period import Period
from cfa.uptime.gaps import Traffic, find_gaps
from cfa.uptime.traffic_times import MAX_IDLE_SECONDS
from collector.logs.interval_sums import IntervalSums
from fivenines_core.model.spans import Span, length, subtract
from fivenines_core.wire.interval import INTERVAL_SECONDS, whole_intervals
from fivenines_core.wire.progress import LostTime

LONGEST_PAUSES = 2
"""An edge is compared with the log's other days only if it is at most so many times the longest pause among its lines.

A short log has no other days, and must not vouch for the rest of a period.
"""


def missing_edges(sums: IntervalSums, period: Period, now: float) -> list[LostTime]:
    """Return a period's times before the log's first line and after its last, unless they are ordinary silences."""
    with_lines = sums.with_lines()
    first_at, _ = with_lines[0]
    _, last_at = with_lines[-1]
    longest_pause = max((start - end for (_, end), (start, _) in pairwise(with_lines)), default=0.0)
    longest_idle = min(max(INTERVAL_SECONDS, LONGEST_PAUSES * longest_pause), MAX_IDLE_SECONDS)
    edges = subtract([(period.start, min(period.end, now))], [(first_at, last_at)])
    missing = (edge for edge in edges if length([edge]) > longest_idle or _would_be_a_gap(edge, sums, period.zone))
    return [LostTime(start, end, "outside_logs") for start, end in missing]


def _would_be_a_gap(edge: Span, sums: IntervalSums, zone: str) -> bool:
    since, until = edge
    start, end = map(int, whole_intervals(min(since, sums.first_at), max(until, sums.last_at + 1)))
    counted = sums.between(start, end)
    starts = np.arange(start, end, INTERVAL_SECONDS)
    requests = np.bincount((counted.start - start) // INTERVAL_SECONDS, counted.good + counted.failed, len(starts))
    is_known = (sums.first_at < starts + INTERVAL_SECONDS) & (starts <= sums.last_at)
    return bool(find_gaps(Traffic(start, requests.astype(np.int64), is_known), edge, {zone, "UTC"}, recorded=()))

"""Recognise a failure of the whole that is only the *echo* of parts which the other source knows (pure).

To a balancer that knows no tenants, one tenant's failure looks like a general one. It stops being an echo when the
balancer keeps counting more failures than the servers do.
"""

from math import sqrt

from cfa.detectors.traffic.report import WHOLE, Level
from cfa.detectors.traffic.source import SourceTraffic

TOLERANCE = 0.15
"""Two sources do not count quite the same requests. Their shares may differ by this fraction, and by chance."""
STANDARD_ERRORS = 3


def echoed_parts(source: SourceTraffic, level: Level, other: SourceTraffic, so_far: tuple[str, ...]) -> tuple[str, ...]:
    """Return the ``other`` source's parts that explain a failure of the whole at this ``level``, if they do."""
    if source.part_label == other.part_label or WHOLE in other.subjects.failures:
        return ()
    # A slower source still shows a failure that the other has seen end.
    parts = tuple(other.subjects.failures) or so_far or tuple(sorted(other.subjects.suspects.keys() - {WHOLE}))
    if not parts:
        return ()

    # If the other source is the slower one, its latest counts stand for the same time.
    lag_seconds = max(0.0, level.until - other.subjects.history.until)
    requests, failures = other.counts.between(level.since - lag_seconds, level.until - lag_seconds)
    explained = min(1.0, failures / requests) if requests else 0.0
    variance = explained * (1 - explained)
    by_chance = STANDARD_ERRORS * sqrt(variance / max(1.0, level.requests))
    margin = max(source.failures[WHOLE].healthy_share, TOLERANCE * variance, by_chance)
    if so_far:
        return parts if level.at_least < explained + margin else ()
    return parts if level.share < explained + margin / 2 else ()

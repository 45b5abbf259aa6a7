"""Recognise a failure of the whole that is only the *echo* of parts which the other source knows (pure).

To a balancer that knows no tenants, one tenant's failure looks like a general one. It stops being an echo once the
balancer has counted more failures than the servers for half a minute. Its start is then set to that of this *surplus*.
"""

from math import sqrt

import msgspec

from cfa.config.policy import TRAFFIC_WAIT_SECONDS
from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.source import SourceTraffic
from cfa.detectors.traffic.model.report import WHOLE, Level
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.wire.marks import Timestamp

TOLERANCE = 0.08
"""Two sources do not count quite the same requests. Their shares may differ by this fraction, and by chance."""
UNREAD_TOLERANCE = 0.4
"""While the other source cannot be read, nobody sees the failing parts make more requests than before."""
LAST_KNOWN_SECONDS = 120.0
"""The last known share of an unreadable source is measured over at most this time."""
STANDARD_ERRORS = 3


class Echo(msgspec.Struct, frozen=True):
    """The other source's ``parts``, which have explained a failure of the whole ``until`` a time."""

    parts: tuple[str, ...]
    until: Timestamp


def follow_echo(echo: Echo | None, source: SourceTraffic, level: Level, other: SourceTraffic) -> Echo | None:
    """Return what explains a source's failure of the whole, which has this ``level``, or None if nothing does.

    ``echo`` is the previous tick's result, and ``level`` has the time of the failure's latest requests. A failure that
    stops being an echo is dated anew, so that the page for the parts does not seem to cover it.
    """
    whole = source.failures[WHOLE]
    if source.part_label == other.part_label:  # it would see those parts fail itself
        return None
    if general := other.tracked.failures.get(WHOLE):  # both sources see the whole service fail
        if echo:
            _reset_start(whole, min(echo.until, general.traced_to))
        return None
    if echo is None:
        parts = tuple(other.tracked.failures or sorted(other.tracked.suspects.keys() - {WHOLE}))
        is_explained = parts and not _has_surplus(source, other, level.since, level.until, standard_errors=1)
        return Echo(parts, level.until) if is_explained else None

    # A slower source still shows a failure that the other has seen end.
    parts = tuple(other.tracked.failures) or echo.parts
    # The time since ``echo.until`` is undecided. If its later half has no surplus, the echo moves on to its middle.
    # Otherwise the echo stays where it is, and that time grows until the surplus has lasted and is beyond chance.
    seconds = level.until - echo.until
    middle = level.until - seconds / 2
    if not _has_surplus(source, other, middle, level.until, standard_errors=0):
        return Echo(parts, max(echo.until, middle))
    # If samples are far apart, the two sources date the parts' start and end differently.
    has_lasted = seconds >= TRAFFIC_WAIT_SECONDS + source.sample_seconds + other.sample_seconds
    goes_on = _has_surplus(source, other, level.until - seconds / 4, level.until, standard_errors=0)
    if has_lasted and goes_on and _has_surplus(source, other, echo.until, level.until, STANDARD_ERRORS):
        _reset_start(whole, echo.until)
        return None
    return Echo(parts, echo.until)


def _reset_start(whole: OpenFailure, at: float) -> None:
    whole.worked_at = at
    whole.traced_to = at


def _has_surplus(source: SourceTraffic, other: SourceTraffic, since: float, until: float, standard_errors: int) -> bool:
    """Return whether a source's failed share in a time exceeds the ``explained`` share that the other has counted.

    The difference must be more than a healthy share, more than the tolerance, and more than ``standard_errors``.
    """
    requests, failures = source.tracked.history.totals().between(since, until)
    if not requests:
        return False
    other_until = other.tracked.history.until
    lag_seconds = max(0.0, until - min(other.writers.awaited(other_until).values(), default=other_until))
    is_other_unread = lag_seconds > 2 * other.sample_seconds + TICK_SECONDS
    if is_other_unread:
        explained = _last_known_share(other)
        tolerance = UNREAD_TOLERANCE
    else:
        # If the other source is the slower one, its latest counts stand for the same time.
        other_requests, other_failures = other.tracked.history.totals().between(
            since - lag_seconds, until - lag_seconds
        )
        explained = min(1.0, other_failures / other_requests) if other_requests else 0.0
        tolerance = TOLERANCE
    variance = explained * (1 - explained)
    by_chance = standard_errors * sqrt(variance / requests)
    healthy_share = source.failures[WHOLE].healthy_share
    return bool(failures / requests - explained > max(healthy_share, tolerance * variance, by_chance))


def _last_known_share(source: SourceTraffic) -> float:
    """Return the failed share of all requests before a source's counts stopped, and since its latest failure began."""
    starts = [failure.began_after for failure in source.tracked.failures.values() if failure.is_failing]
    if not starts:
        return 0.0
    history = source.tracked.history
    since = max(history.until - LAST_KNOWN_SECONDS, *starts)
    return float(history.totals().between(since, history.until).share)

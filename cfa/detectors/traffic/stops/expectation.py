"""Say from a source's volume whether requests are to be expected now (pure).

Rates are in requests a second.
"""

from itertools import takewhile
from math import inf
from statistics import fmean

from cfa.detectors.traffic.model.thresholds import BUSY_REQUESTS, LEAST_REQUESTS, SAME_TIME_SECONDS, STOPPED_FRACTION
from cfa.detectors.traffic.stops.volume import SourceVolume
from fivenines_core.model.time_units import DAY_SECONDS, WEEK_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS, INTERVALS_PER_HOUR, MINUTES_PER_INTERVAL

IDLE_FRACTION = 1 / 20
"""A day off has at most this fraction of the traffic. Monitors and robots go on."""
HOUR_WITHIN_SECONDS = 4 * 3_600
"""The hour before is made of the latest known intervals, as long as they are this recent."""
EDGE_SECONDS = 1_200
"""The traffic at a moment is judged by so long before it, since single intervals may be unknown."""
STEADY_MINUTES = 30
"""After a minute without requests, traffic must flow for so long to count as steady, and not as a burst."""


def expected_rate(volume: SourceVolume, now: float) -> float | None:
    """Return the lowest rate of the hour before and of this time a week ago, or None if no traffic is expected."""
    hour = last_hour(volume, now)
    if 0 in volume.minutes or len(hour) < INTERVALS_PER_HOUR / 2 or min(hour) < LEAST_REQUESTS:
        return None
    # Without last week's counts from 90 minutes later, nobody would know that the traffic usually ends about now.
    end = now - WEEK_SECONDS + SAME_TIME_SECONDS
    if not volume.known_between(end - EDGE_SECONDS, end):
        return None
    lowest = min(*hour, *_week_ago(volume, now))
    return lowest / INTERVAL_SECONDS if lowest >= LEAST_REQUESTS else None


def last_hour(volume: SourceVolume, now: float) -> list[int]:
    """Return the requests in the intervals of the latest ordinary hour."""
    return volume.known_between(now - HOUR_WITHIN_SECONDS, now)[-INTERVALS_PER_HOUR:]


def _week_ago(volume: SourceVolume, now: float) -> list[int]:
    return volume.known_between(now - WEEK_SECONDS - SAME_TIME_SECONDS, now - WEEK_SECONDS + SAME_TIME_SECONDS)


def rate_week_ago(volume: SourceVolume, now: float) -> float:
    """Return the lowest rate at about this time a week ago, or infinity if that is unknown."""
    return min(_week_ago(volume, now), default=inf) / INTERVAL_SECONDS


def may_begin_day_off(volume: SourceVolume, now: float) -> bool:
    """Return whether an idle day began at about this time of day in the last week.

    A service that works around the clock, but not at weekends, begins a holiday like that.
    """
    for seconds_ago in range(DAY_SECONDS, WEEK_SECONDS, DAY_SECONDS):
        then = now - seconds_ago
        before = volume.known_between(then - SAME_TIME_SECONDS - EDGE_SECONDS, then - SAME_TIME_SECONDS)
        after = volume.known_between(then + SAME_TIME_SECONDS, then + DAY_SECONDS - SAME_TIME_SECONDS)
        if before and after and min(before) >= LEAST_REQUESTS and fmean(after) <= IDLE_FRACTION * fmean(before):
            return True
    return False


def busy_rate(volume: SourceVolume, probe_rate: float, now: float) -> float | None:
    """Return the lowest rate of a source that has been busy up to now, unless it had stopped a week ago too."""
    unbroken = list(takewhile(bool, reversed(volume.minutes)))  # the minutes since the latest without a request
    if len(unbroken) < MINUTES_PER_INTERVAL or sum(unbroken) < BUSY_REQUESTS:
        return None
    # Traffic that comes in bursts has a busy time now and then. An idle time before its first request says nothing.
    has_paused = any(volume.minutes[: -len(unbroken)])
    if has_paused and len(unbroken) < STEADY_MINUTES:
        return None
    starts = range(len(unbroken) - MINUTES_PER_INTERVAL + 1)
    by_interval = [sum(unbroken[first : first + MINUTES_PER_INTERVAL]) for first in starts]
    rate = min(by_interval) / INTERVAL_SECONDS
    had_stopped = rate_week_ago(volume, now) - probe_rate <= STOPPED_FRACTION * rate
    return None if had_stopped or rate * INTERVAL_SECONDS < LEAST_REQUESTS else rate

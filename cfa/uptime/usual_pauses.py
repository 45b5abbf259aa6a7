"""Tell a short gap from the pauses that a service often has at that time of day (pure).

One page view may be a hundred requests, so a site with a few users looks busy, although it pauses all the time.
"""

import datetime as dt
from collections.abc import Sequence
from zoneinfo import ZoneInfo

from fivenines_core.model.spans import Span, clip, length
from fivenines_core.model.time_units import HOUR_SECONDS

MAX_USUAL_SECONDS = HOUR_SECONDS / 2
"""A longer gap is never a usual pause."""
MAX_PAUSE_SECONDS = HOUR_SECONDS
"""A silence of this length, such as a night, says nothing about the pauses of the day."""
NEAR_SECONDS = HOUR_SECONDS
OTHER_DAYS = (*range(-14, 0), *range(1, 15))
MIN_DAYS = 2


def pauses_among(silences: Sequence[Span], ordinary: Sequence[Span]) -> list[Span]:
    """Return the short silences that lie wholly in ``ordinary`` time, which has no other reason to be silent."""
    return [each for each in silences if length([each]) < MAX_PAUSE_SECONDS and clip(ordinary, *each) == [each]]


def is_short(gap: Span) -> bool:
    """Return whether a gap is short enough to be a usual pause."""
    return length([gap]) <= MAX_USUAL_SECONDS


def is_usual_pause(gap: Span, pauses: Sequence[Span], zone: str) -> bool:
    """Return whether a gap is short, and other days have a pause of at least half its length at about that local time."""
    start, end = gap
    local = dt.datetime.fromtimestamp(start, ZoneInfo(zone))

    def has_similar_pause(days_later: int) -> bool:
        same_time = (local + dt.timedelta(days_later)).timestamp()
        since = same_time - NEAR_SECONDS
        until = same_time + (end - start) + NEAR_SECONDS
        near = [(first, last) for first, last in clip(pauses, since, until) if since < first and last < until]
        return any(length([pause]) >= (end - start) / 2 for pause in near)

    return is_short(gap) and sum(map(has_similar_pause, OTHER_DAYS)) >= MIN_DAYS

"""Word a service's gaps the same way in every view (pure)."""

import datetime as dt
from collections.abc import Sequence
from zoneinfo import ZoneInfo

from fivenines_core.model.formatting import duration, join_names
from fivenines_core.model.spans import Span, length

MAX_NAMED = 3


def time_range(span: Span, time_zone: str) -> str:
    """Format a time as ``22 Dec 10:15 to 11:40 CET``, or as ``22 Dec 23:15 to 23 Dec 01:40 CET``."""
    start, end = (dt.datetime.fromtimestamp(at, ZoneInfo(time_zone)) for at in span)
    start_zone = "" if start.tzname() == end.tzname() else f" {_zone_of(start)}"
    end_day = "" if start.date() == end.date() else f"{end.day} {end:%b} "
    return f"{start.day} {start:%b %H:%M}{start_zone} to {end_day}{end:%H:%M} {_zone_of(end)}"


def _zone_of(moment: dt.datetime) -> str:
    name = moment.tzname() or ""
    return name if name.isalpha() else f"UTC{name}"


def no_requests(subject: str, gaps: Sequence[Span], time_zone: str) -> str:
    """Return a sentence on the gaps of a ``subject``, such as a service. Of many gaps, it names the longest."""
    total = duration(length(gaps))
    if len(gaps) == 1:
        return (
            f"{subject} had no requests for {total}, from {time_range(gaps[0], time_zone)}, when it usually has some."
        )
    longest = sorted(sorted(gaps, key=lambda gap: -length([gap]))[:MAX_NAMED])
    named = join_names(time_range(gap, time_zone) for gap in longest)
    summary = f"{subject} had no requests in {len(gaps):,} gaps of {total} in all, when it usually has some"
    return f"{summary}: {named}." if len(gaps) <= MAX_NAMED else f"{summary}. The longest are {named}."

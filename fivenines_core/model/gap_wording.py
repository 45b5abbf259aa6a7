"""Word the gaps of a service, and those of a single tenant, the same way in every view (pure)."""

import datetime as dt
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Protocol
from zoneinfo import ZoneInfo

from fivenines_core.model.formatting import duration, join_names, zone_name
from fivenines_core.model.spans import Span, clip, length, subtract, union
from fivenines_core.wire.part import ServiceOrPart, parse_part

MAX_NAMED = 3
REFUSED = "requests refused (4xx), and none that succeeded,"


class WithGaps(Protocol):
    """A line of a report or of the list of customers, or a service's details."""

    @property
    def gaps(self) -> Sequence[Span]:
        """The gaps that could change a result."""

    @property
    def long_gaps(self) -> Sequence[Span]:
        """Those that could not, but are longer than the allowed downtime."""


class GapLine(WithGaps, Protocol):
    """A line of a report or of the list of customers."""

    @property
    def about(self) -> ServiceOrPart:
        """Its service or part."""

    @property
    def left_out_gaps(self) -> Sequence[Span]:
        """The gaps in which only left-out requests arrived."""

    @property
    def refused_gaps(self) -> Sequence[Span]:
        """The times that are a gap only of this part."""


def shared_gaps(line: GapLine) -> list[Span]:
    """Return those of a line's named gaps that its whole service had."""
    return subtract(named_gaps(line), line.refused_gaps)


def gaps_by_name(lines: Iterable[GapLine]) -> dict[str, list[Span]]:
    """Return the named gaps of each service and part that has any, under the name for which they are to be recorded.

    The lines of a service's parts share its gaps. Under a part's name are only its own.
    """
    gaps: defaultdict[str, set[Span]] = defaultdict(set)
    for line in lines:
        gaps[line.about.service].update(shared_gaps(line))
        gaps[str(line.about)].update(line.refused_gaps)
    return {name: union(own) for name, own in gaps.items() if own}


def left_out_by_service(lines: Iterable[GapLine]) -> dict[str, list[Span]]:
    """Return each service's gaps in which only left-out requests arrived."""
    found: dict[str, list[Span]] = {}
    for line in lines:
        found[line.about.service] = union([*found.get(line.about.service, ()), *line.left_out_gaps])
    return found


def named_gaps(line: WithGaps) -> Sequence[Span]:
    """Return the gaps that a reader is told of. A line has only one of the two kinds."""
    return line.gaps or line.long_gaps


def time_range(span: Span, time_zone: str) -> str:
    """Format a time as ``22 Dec 10:15 to 11:40 CET``, or as ``22 Dec 23:15 to 23 Dec 01:40 CET``."""
    start, end = (dt.datetime.fromtimestamp(at, ZoneInfo(time_zone)) for at in span)
    start_zone = "" if start.tzname() == end.tzname() else f" {zone_name(start)}"
    end_day = "" if start.date() == end.date() else f"{end.day} {end:%b} "
    return f"{start.day} {start:%b %H:%M}{start_zone} to {end_day}{end:%H:%M} {zone_name(end)}"


def day_and_time(at: float, time_zone: str) -> str:
    """Format a moment as ``22 Dec 10:15 CET``."""
    moment = dt.datetime.fromtimestamp(at, ZoneInfo(time_zone))
    return f"{moment.day} {moment:%b %H:%M} {zone_name(moment)}"


def what_arrived(had_left_out: Sequence[bool]) -> str:
    """Return ``no requests``, unless some gaps had left-out ones. The argument has an entry for each gap."""
    if not any(had_left_out):
        return "no requests"
    only_left_out = "only left-out requests (such as 4xx or health checks)"
    return only_left_out if all(had_left_out) else f"no requests, or {only_left_out},"


def describe_gaps(name: str, gaps: Sequence[Span], time_zone: str, left_out: Sequence[Span] = ()) -> str:
    """Return a sentence on an entry of :func:`gaps_by_name`."""
    return refused_requests(name, gaps, time_zone) if parse_part(name) else no_requests(name, gaps, time_zone, left_out)


def refused_requests(subject: str, gaps: Sequence[Span], time_zone: str) -> str:
    """Return a sentence on the gaps of a single tenant."""
    return _with_times(f"{subject} had {REFUSED}", "when some usually succeed", gaps, time_zone)


def no_requests(subject: str, gaps: Sequence[Span], time_zone: str, left_out: Sequence[Span] = ()) -> str:
    """Return a sentence on the gaps of a ``subject``, such as a service."""
    had_left_out = [bool(clip(left_out, *gap)) for gap in gaps]
    had = f"{subject} had {what_arrived(had_left_out)}"
    usually = "when it usually has some that count" if any(had_left_out) else "when it usually has some"
    return _with_times(had, usually, gaps, time_zone)


def _with_times(had: str, usually: str, gaps: Sequence[Span], time_zone: str) -> str:
    """Join two clauses and the times of some gaps into a sentence. Of many gaps, it names the longest."""
    total = duration(length(gaps))
    if len(gaps) == 1:
        return f"{had} for {total}, from {time_range(gaps[0], time_zone)}, {usually}."
    longest = sorted(sorted(gaps, key=lambda gap: -length([gap]))[:MAX_NAMED])
    named = join_names(time_range(gap, time_zone) for gap in longest)
    summary = f"{had} in {len(gaps):,} gaps of {total} in all, {usually}"
    return f"{summary}: {named}." if len(gaps) <= MAX_NAMED else f"{summary}. The longest are {named}."

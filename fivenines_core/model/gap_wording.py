"""Word a service's gaps the same way in every view (pure)."""

import datetime as dt
from collections.abc import Iterable, Sequence
from typing import Protocol
from zoneinfo import ZoneInfo

from fivenines_core.model.formatting import duration, join_names, zone_name
from fivenines_core.model.spans import Span, clip, length, union
from fivenines_core.wire.part import ServiceOrPart

MAX_NAMED = 3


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


def no_requests(subject: str, gaps: Sequence[Span], time_zone: str, left_out: Sequence[Span] = ()) -> str:
    """Return a sentence on the gaps of a ``subject``, such as a service. Of many gaps, it names the longest."""
    total = duration(length(gaps))
    had_left_out = [bool(clip(left_out, *gap)) for gap in gaps]
    had = f"{subject} had {what_arrived(had_left_out)}"
    usually = "when it usually has some that count" if any(had_left_out) else "when it usually has some"
    if len(gaps) == 1:
        return f"{had} for {total}, from {time_range(gaps[0], time_zone)}, {usually}."
    longest = sorted(sorted(gaps, key=lambda gap: -length([gap]))[:MAX_NAMED])
    named = join_names(time_range(gap, time_zone) for gap in longest)
    summary = f"{had} in {len(gaps):,} gaps of {total} in all, {usually}"
    return f"{summary}: {named}." if len(gaps) <= MAX_NAMED else f"{summary}. The longest are {named}."

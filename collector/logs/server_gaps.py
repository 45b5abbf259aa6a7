"""Find the times for which one server's lines are missing, although the other servers have theirs (pure).

The sums of all servers do not show that. Such a time is unknown, since that server may have failed in it.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import combinations
from pathlib import PurePath
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.logs.servers import server_of, short_name
from fivenines_core.model.gap_wording import MAX_NAMED, time_range
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.spans import Span, clip, length
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import INTERVAL_SECONDS, INTERVALS_PER_HOUR

MIN_MISSING_HOURS = 6
"""Only the hours in which another server has lines are counted. Fewer may be a deployment, or a quiet night."""
HOURS_AROUND = 24
STEADY_SHARE = 0.9
"""A server that shares the traffic has lines in this fraction of the hours before and after. An idle host has not."""


class ServerGap(NamedTuple):
    """A time between two lines of a server."""

    server: str
    span: Span


class ServerLines:
    """The five-minute intervals in which each file has lines."""

    def __init__(self) -> None:
        self._by_file: defaultdict[PurePath, list[Ints]] = defaultdict(list)
        """For each block of a file, the numbers of its intervals. Intervals and hours are numbered from the epoch."""

    def add(self, file: PurePath, ended_at: NDArray[np.float64]) -> None:
        """Add the times of some lines, of which the unknown ones are NaN."""
        intervals = ended_at[~np.isnan(ended_at)].astype(np.int64) // INTERVAL_SECONDS
        # Lines are nearly in order, so this leaves very few to sort.
        changes = intervals[np.diff(intervals, prepend=-1) != 0]
        if changes.size:
            self._by_file[file].append(np.unique(changes))

    def gaps(self) -> list[ServerGap]:
        """Return the gaps of all servers. One that was added or retired has none before its first line or after its last."""
        intervals_by_server = self._intervals_by_server()
        if len(intervals_by_server) <= 1:
            return []
        hours_by_server = {
            server: np.unique(intervals // INTERVALS_PER_HOUR) for server, intervals in intervals_by_server.items()
        }
        # These are the hours in which any server has lines, and how many servers have them in each.
        hours, server_counts = np.unique(np.concatenate(list(hours_by_server.values())), return_counts=True)

        gaps = []
        for server, intervals in intervals_by_server.items():
            has_lines = np.isin(hours, hours_by_server[server])
            others_have_lines = server_counts - has_lines > 0  # the server itself is taken off
            for missing in _missing_hours(hours[others_have_lines], has_lines[others_have_lines]):
                if any(_stands_in(other, missing) for other in hours_by_server.values()):
                    continue
                span = _silence_at(missing[0] * INTERVALS_PER_HOUR, intervals)
                gaps.append(ServerGap(short_name(server, intervals_by_server), span))
        return gaps

    def side_by_side(self) -> list[str]:
        """Return the names of the servers whose lines reach into the time of another."""
        by_server = self._intervals_by_server()
        concurrent = set()
        for (one, own), (other, others) in combinations(by_server.items(), 2):
            # Files that follow each other may share the interval in which one ends and the next begins.
            if own[0] < others[-1] and others[0] < own[-1]:
                concurrent |= {one, other}
        return sorted(short_name(server, by_server) for server in concurrent)

    def _intervals_by_server(self) -> dict[PurePath, Ints]:
        blocks_by_server: defaultdict[PurePath, list[Ints]] = defaultdict(list)
        for file, blocks in self._by_file.items():
            blocks_by_server[server_of(file)] += blocks
        return {server: np.unique(np.concatenate(blocks)) for server, blocks in blocks_by_server.items()}


def _missing_hours(hours: Ints, has_lines: NDArray[np.bool_]) -> Iterator[Ints]:
    """Yield each long run of the others' ``hours`` in which a server has no lines, although it usually has."""
    present = np.flatnonzero(has_lines)
    for number in np.flatnonzero(np.diff(present) > MIN_MISSING_HOURS):
        first, stop = present[number] + 1, present[number + 1]
        around = np.concatenate([has_lines[:first][-HOURS_AROUND:], has_lines[stop:][:HOURS_AROUND]])
        if len(around) >= HOURS_AROUND and around.mean() >= STEADY_SHARE:
            yield hours[first:stop]


def _stands_in(hours: Ints, missing: Ints) -> bool:
    """Return whether a server has lines for just the ``missing`` hours, as a file does that was restored under a new name."""
    is_inside = missing[0] - 1 <= hours[0] and hours[-1] <= missing[-1] + 1
    return bool(is_inside and len(hours) >= STEADY_SHARE * len(missing))


def _silence_at(interval: int, with_lines: Ints) -> Span:
    """Return the whole time without lines around an interval, given the intervals ``with_lines``."""
    following = with_lines.searchsorted(interval)
    return float((with_lines[following - 1] + 1) * INTERVAL_SECONDS), float(with_lines[following] * INTERVAL_SECONDS)


def describe_gaps(gaps: Iterable[ServerGap], period: Span, time_zone: str) -> Iterator[str]:
    """Yield a note on each of the longest gaps in a period, and one that counts the rest."""
    inside = sorted((gap for gap in gaps if clip([gap.span], *period)), key=lambda gap: -length([gap.span]))
    for server, span in inside[:MAX_NAMED]:
        yield f"{one_line(server)} has no lines from {time_range(span, time_zone)}, although other files have."
    if rest := inside[MAX_NAMED:]:
        yield f"Further gaps of single servers: {len(rest):,}, of {_some_servers(rest)}."


def _some_servers(gaps: Sequence[ServerGap]) -> str:
    names = list(dict.fromkeys(one_line(gap.server) for gap in gaps))
    named = ", ".join(names[:MAX_NAMED])
    return f"{named} and others" if names[MAX_NAMED:] else named

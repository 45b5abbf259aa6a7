"""Cut time into the sections in which sources are compared: rule 4 of ``docs/reference/downtime.md`` (pure).

Sources date a failure differently, so comparing them moment by moment would count it twice. Comparing them over five
minutes would drop the shorter of two outages. So each *event* is a section: consecutive slots in which any source has
5 % of downtime. All other time, and a long event, is cut at the edges of the intervals.

For example, with events from 10:01 to 10:02 and from 10:04 to 10:06, sections begin at 10:00, 10:01, 10:02, 10:04,
10:06 and 10:10.
"""

from collections.abc import Sequence
from math import inf
from typing import NamedTuple

import numpy as np

from cfa.uptime.requests.downtime import NO_DOWNTIME, Array, Downtime, overlap_seconds, steps_between
from fivenines_core.model.spans import Span
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.slots import SLOT_SECONDS

EVENT_SHARE = 0.05
LONGEST_WHOLE_EVENT_SECONDS = 600
"""A longer event is cut, so that a day of mild errors at one source swallows no outage that another has seen."""
_EVENT_SECONDS = EVENT_SHARE * SLOT_SECONDS
_NOISE = 1e-9
"""A share of exactly 5 % may be computed as slightly less."""


class Sections(NamedTuple):
    """The sections of one service or part. Without events, they are the intervals."""

    event_edges: Array = np.zeros(0)
    """The start of the first event, its end, the start of the second, and so on."""
    late: Sequence[Span] = ()
    """The times over which a late count was spread. Each is one section."""

    def around(self, times: Array) -> tuple[Array, Array]:
        """Return the start and the end of the section in which each of some sorted times lies."""
        edges = np.concatenate([[-inf], self.event_edges, [inf]])
        # The few edges are looked up among the many times, which is quicker than the other way round.
        edges_passed = np.bincount(times.searchsorted(self.event_edges), minlength=len(times) + 1).cumsum()[:-1]
        since = edges[edges_passed]
        until = edges[edges_passed + 1]
        is_whole_event = (edges_passed % 2 == 1) & (until - since <= LONGEST_WHOLE_EVENT_SECONDS)
        intervals = np.floor(times / INTERVAL_SECONDS) * INTERVAL_SECONDS
        starts = np.where(is_whole_event, since, np.maximum(since, intervals))
        ends = np.where(is_whole_event, until, np.minimum(until, intervals + INTERVAL_SECONDS))
        for start, end in self.late:
            rows = slice(*times.searchsorted([start, end]))
            starts[rows] = start
            ends[rows] = end
        return starts, ends


BY_INTERVAL = Sections()


def event_edges_of(sources: Sequence[Downtime], undated: Sequence[Span] = ()) -> Array:
    """Return the times at which events begin and end. ``undated`` time, whose failures are only spread, has none."""
    starts, ends, seconds = np.hstack([(each.start, each.end, each.seconds) for each in (NO_DOWNTIME, *sources)])
    # A slot can reach the share only if one of its stretches does, which leaves out nearly all scattered failures.
    is_severe = seconds >= (EVENT_SHARE - _NOISE) * (ends - starts)
    if not is_severe.any():
        return np.zeros(0)
    slots = steps_between(starts[is_severe], ends[is_severe], SLOT_SECONDS)
    slot_ends = slots + SLOT_SECONDS
    is_in_event = np.maximum.reduce([each.seconds_in(slots, slot_ends) for each in sources]) >= _EVENT_SECONDS
    if undated:
        is_in_event &= overlap_seconds(undated, slots, slot_ends) == 0
    # Where one slot ends and the next begins, there is no edge.
    return np.setxor1d(slots[is_in_event], slot_ends[is_in_event], assume_unique=True)

"""Work out what an alert's failed requests have cost so far, by the rules of :mod:`cfa.uptime.requests` (pure).

The detector joins its older counts, which blurs the times of their failed requests. So a *meter* starts with the counts
that the detector holds, and then keeps its own ten-second slots of those that arrive. It needs the slots of only a few
five-minute intervals. Of the earlier ones it keeps just the downtime.
"""

from collections.abc import Mapping, Sequence
from math import inf

import msgspec
import numpy as np

from cfa.detectors.traffic.model.report import Samples
from cfa.uptime.requests.counts import IntervalSums, Requests, Slots, rows_of
from cfa.uptime.requests.downtime import NO_DOWNTIME, Array, Downtime, merged, spans_of
from cfa.uptime.requests.rules import downtime_of
from cfa.uptime.requests.runs import LASTING_UNITS, SURROUNDING_SECONDS
from cfa.uptime.requests.sections import Sections, event_edges_of
from cfa.uptime.requests.worst import worst_source
from fivenines_core.model.grouping import group_by
from fivenines_core.model.spans import Span, Stretch, clip, union
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.slots import has_bad_minute
from fivenines_core.wire.traffic import TrafficSource

OPEN_INTERVALS = 2
"""Counts may still arrive for this many of the latest intervals, so their downtime may rise or fall.

That of an earlier interval can only rise, if its failures prove to be the start of a longer run of failures.
"""
KEPT_INTERVALS = OPEN_INTERVALS + LASTING_UNITS
"""The number of intervals with requests that it takes to tell whether a run of failures is a lasting one."""
REACH_SECONDS = SURROUNDING_SECONDS
"""A new failure changes no downtime that is older than this."""


class _SourceSlots(msgspec.Struct):
    """One source's good and failed requests in each slot from ``start`` to ``end``, by the start of their interval."""

    start: float
    end: float = 0.0
    intervals: dict[int, list[list[float]]] = {}
    """Each value has two rows, the good requests and the failed ones, with a column for each slot."""

    def add(self, samples: Samples) -> None:
        self.end = max(self.end, float(samples.until.max()))
        slots = Requests.of_samples(*samples).slots
        for start, good, failed in zip(map(int, slots.starts), slots.good, slots.failed, strict=True):
            if good.any() or failed.any():
                so_far = self.intervals.get(start, 0.0)
                self.intervals[start] = np.add([good, failed], so_far).tolist()

    def downtime(self, readable: Sequence[Span]) -> Downtime:
        readable = clip(readable, self.start, self.end)
        if not self.intervals or not readable:
            return NO_DOWNTIME
        starts = sorted(self.intervals)
        # This gives two arrays, each with a row for each interval and a column for each slot.
        good, failed = np.stack([self.intervals[start] for start in starts], axis=1)
        if not failed.any():
            return NO_DOWNTIME
        slots = Slots(np.array(starts, float), good, failed, is_late=np.zeros(len(starts), bool))
        # Like the ledger, keep the slots only of bad intervals. Scattered failures would otherwise make other events.
        is_bad = has_bad_minute(good, failed)
        sums = IntervalSums(slots.starts, good.sum(axis=1), failed.sum(axis=1))
        worked = spans_of(sums.starts[sums.good > 0])
        return downtime_of(Requests(rows_of(sums, ~is_bad), rows_of(slots, is_bad), worked), readable)

    def forget_old_intervals(self) -> None:
        self.intervals = dict(sorted(self.intervals.items())[-KEPT_INTERVALS:])


class CostMeter(msgspec.Struct):
    """The downtime of a service, or of one of its parts.

    Its other times are in seconds from ``origin``, the start of an interval, so they stay aligned if the clock is set back.
    """

    origin: Timestamp
    sources: dict[TrafficSource, _SourceSlots] = {}
    seconds: dict[int, float] = {}
    """The downtime that is not yet settled, by the worst source. Each key is the start of a piece of an interval.

    Intervals are cut where an event begins or ends, so that the outages of checks can be compared with each event.
    """
    readable: list[tuple[float, float]] = []
    """The times in which counts could be read. They are copied from the uptime record, to be relative to ``origin``."""
    settled_end: int = 0
    settled_seconds: float = 0.0
    """The total downtime of the intervals before ``settled_end``, which are too old to change (``REACH_SECONDS``)."""

    def add(self, counts: Mapping[TrafficSource, Samples], readable: Sequence[Span]) -> None:
        """Take in further counts. Only ``readable`` time can be downtime."""
        if not counts:
            return
        for name, samples in counts.items():
            relative = samples._replace(since=samples.since - self.origin, until=samples.until - self.origin)
            self.sources.setdefault(name, _SourceSlots(start=float(relative.since.min()))).add(relative)
        relative_readable = [(start - self.origin, end - self.origin) for start, end in readable]
        self.readable = clip(union([*self.readable, *relative_readable]), self.settled_end, inf)
        by_source = [source.downtime(self.readable) for source in self.sources.values()]
        edges = event_edges_of(by_source)
        starts = merged(edges, *(each.intervals for each in by_source))
        seconds = worst_source(by_source, Sections(edges)).seconds_in(starts, _ends_of_pieces(starts))

        latest = interval_of(max(source.end for source in self.sources.values()))
        self._update(dict(zip(map(int, starts), seconds.tolist(), strict=True)), latest)
        self._settle(latest - REACH_SECONDS)

    def _update(self, seconds: Mapping[int, float], latest: int) -> None:
        """Replace the pieces of each interval that is still open, or whose downtime has risen."""
        earlier_starts = group_by(self.seconds, interval_of)
        for interval, starts in group_by(seconds, interval_of).items():
            earlier = earlier_starts.get(interval, [])
            is_open = interval > latest - OPEN_INTERVALS * INTERVAL_SECONDS
            has_risen = sum(seconds[start] for start in starts) > sum(self.seconds[start] for start in earlier)
            if is_open or has_risen:
                for start in earlier:
                    del self.seconds[start]
                self.seconds |= {start: seconds[start] for start in starts}

    def _settle(self, until: int) -> None:
        self.settled_end = max(self.settled_end, until)
        for start in [start for start in self.seconds if start < until]:
            self.settled_seconds += self.seconds.pop(start)
        for source in self.sources.values():
            source.forget_old_intervals()

    def stretches(self) -> list[Stretch]:
        """Return the downtime, with a stretch for each piece of an interval, and one for all that are settled."""
        stretches = []
        if self.settled_seconds:
            stretches.append(self._stretch(0, self.settled_end, self.settled_seconds))
        starts = sorted(self.seconds)
        for start, end in zip(starts, _ends_of_pieces(np.array(starts)).tolist(), strict=True):
            if self.seconds[start]:
                stretches.append(self._stretch(start, end - start, self.seconds[start]))
        return stretches

    def _stretch(self, start: float, length: float, seconds: float) -> Stretch:
        """Return a stretch in absolute time, over whose ``length`` the ``seconds`` of downtime are spread evenly."""
        return Stretch(self.origin + start, self.origin + start + length, seconds / length)


def added_to_checks(of_requests: Sequence[Stretch], of_checks: Sequence[Stretch]) -> float:
    """Return the seconds that a meter's stretches add to those of checks. Neither may have overlaps."""
    if not of_requests:  # most alerts have only checks, and every list of services describes them
        return 0.0
    requests = Downtime.of_stretches(of_requests)
    checks = Downtime.of_stretches(of_checks)
    # Like a late count, the settled downtime is spread over many intervals.
    settled = [each.span for each in of_requests if each.end - each.start > INTERVAL_SECONDS]
    sections = Sections(event_edges_of([checks, requests], undated=settled), late=settled)
    return round(worst_source([requests], sections, checks).total_seconds, 6)


def _ends_of_pieces(starts: Array) -> Array:
    """Return where each piece ends: at the start of the next, or with its interval."""
    interval_ends = starts - starts % INTERVAL_SECONDS + INTERVAL_SECONDS
    return np.asarray(np.minimum(np.append(starts, inf)[1:], interval_ends))

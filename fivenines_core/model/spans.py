"""Arithmetic on spans of time (pure). Except where stated, a list of spans is in order and has no overlaps."""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from heapq import heappop, heappush
from itertools import pairwise
from operator import itemgetter
from typing import NamedTuple

from fivenines_core.wire.marks import Timestamp

Span = tuple[Timestamp, Timestamp]
_START, _END = itemgetter(0), itemgetter(1)


class Stretch(NamedTuple):
    """A time in which a ``share`` of a service's requests failed."""

    start: Timestamp
    end: Timestamp
    share: float = 1.0

    @property
    def span(self) -> Span:
        """Its start and its end."""
        return self.start, self.end

    @property
    def seconds(self) -> float:
        """The downtime, weighted by the share: a minute in which half of the requests failed counts as 30 s."""
        return (self.end - self.start) * self.share


def whole_second(at: float) -> float:
    """Round a time to the second. Successes are recorded by the second, so downtime is no more exact than that."""
    return float(round(at))


def insert(spans: list[Span], start: float, end: float, max_gap: float = 0.0) -> None:
    """Add a span, and join it with those that are at most ``max_gap`` away."""
    # spans[first:stop] are the spans to join. If there are none, assigning to the empty slice inserts the new span.
    first, stop = bisect_left(spans, start - max_gap, key=_END), bisect_right(spans, end + max_gap, key=_START)
    if first < stop:
        start = min(start, spans[first][0])
        end = max(end, spans[stop - 1][1])
    spans[first:stop] = [(start, end)]


def union(spans: Iterable[Span]) -> list[Span]:
    """Join spans that may overlap, and come in any order."""
    joined: list[Span] = []
    for start, end in sorted(spans):
        if start >= end:
            continue
        if not joined or start > joined[-1][1]:
            joined.append((start, end))
        elif end > joined[-1][1]:
            joined[-1] = (joined[-1][0], end)
    return joined


def clip(spans: Sequence[Span], start: float, end: float) -> list[Span]:
    """Return the pieces of the spans between ``start`` and ``end``."""
    if not spans or end <= start:
        return []
    inside = list(spans[bisect_right(spans, start, key=_END) : bisect_left(spans, end, key=_START)])
    if inside:
        inside[0] = max(start, inside[0][0]), inside[0][1]
        inside[-1] = inside[-1][0], min(end, inside[-1][1])
    return inside


def intersect(spans: Iterable[Span], others: Sequence[Span]) -> list[Span]:
    """Return the times that are in both."""
    return [piece for start, end in spans for piece in clip(others, start, end)]


def subtract(spans: Iterable[Span], others: Sequence[Span]) -> list[Span]:
    """Return the times that are not in ``others``."""
    # What remains are the gaps between the pieces of ``others``. An empty span at each end gives the outer two gaps.
    return [
        (gap_start, gap_end)
        for start, end in spans
        for (_, gap_start), (gap_end, _) in pairwise([(start, start), *clip(others, start, end), (end, end)])
        if gap_start < gap_end
    ]


def length(spans: Iterable[Span]) -> float:
    """Return the seconds in all spans."""
    return sum(end - start for start, end in spans)


def seconds_between(stretches: Sequence[Stretch], start: float, end: float) -> float:
    """Return the downtime between ``start`` and ``end``."""
    inside = stretches[bisect_right(stretches, start, key=_END) : bisect_left(stretches, end, key=_START)]
    return sum((min(each.end, end) - max(each.start, start)) * each.share for each in inside)


def added_up(stretches: Iterable[Stretch]) -> list[Stretch]:
    """Combine stretches, in any order, by adding their shares where they overlap, up to 1.

    They must be about different requests. If they may count the same failures, use :func:`worst_of`.
    """
    changes: defaultdict[float, float] = defaultdict(float)
    for start, end, share in stretches:
        changes[start] += share
        changes[end] -= share
    sums = []
    share = 0.0
    for start, end in pairwise(sorted(changes)):
        share += changes[start]
        if rounded := round(share, 12):  # rounding removes floating-point noise
            sums.append(Stretch(start, end, min(1.0, rounded)))
    return sums


def worst_of(stretches: Sequence[Stretch]) -> Iterator[tuple[int, Stretch]]:
    """Cut overlapping stretches, in any order, to count each moment once; yield each piece and its source's index.

    The highest share counts, and among equals the stretch that began first.
    """
    # The loop sweeps over all starts and ends. ``waiting`` has the indexes of the stretches that have not begun, the
    # earliest last. ``begun`` is a heap of (-share, start, index), so the highest share is on top. A stretch that has
    # ended is removed only when it reaches the top.
    waiting = sorted(range(len(stretches)), key=lambda index: -stretches[index].start)
    begun: list[tuple[float, float, int]] = []
    for start, end in pairwise(sorted({at for stretch in stretches for at in stretch[:2]})):
        while waiting and stretches[waiting[-1]].start <= start:
            index = waiting.pop()
            heappush(begun, (-stretches[index].share, stretches[index].start, index))
        while begun:
            _, _, worst = begun[0]
            if stretches[worst].end > start:
                yield worst, Stretch(start, end, stretches[worst].share)
                break
            heappop(begun)


def united(stretches: Sequence[Stretch]) -> list[Stretch]:
    """Return stretches in order that have the highest share of each moment among some that may overlap."""
    return [stretch for _, stretch in worst_of(stretches)]

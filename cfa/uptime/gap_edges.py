"""Date gaps more finely than by the five-minute intervals in which they are found (pure).

A silence begins somewhere in the last interval that has requests, and ends somewhere in the next one that has some.
Those two are its *edge intervals*. Where a log shows the seconds, a gap lasts from when the next request was due until
one arrived. Otherwise an edge interval that has 40 % of the requests of the intervals beside it is taken to have been
silent for 60 % of its time.
"""

from collections.abc import Iterable, Sequence
from math import ceil, floor
from typing import NamedTuple

from cfa.uptime.gaps import Traffic
from cfa.uptime.requests.downtime import Array
from fivenines_core.model.spans import Span, clip, intersect, length, union
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.slots import SLOT_SECONDS

COMPARED_INTERVALS = 3
"""An edge interval is compared with the mean of so many intervals beside it."""


class Gaps(NamedTuple):
    """Some gaps. They are shown and recorded with their ``likely`` times, and judged by the ``longest`` possible ones.

    ``left_out`` has those in which requests did arrive, but only such as count neither way. ``refused`` has the
    times that are only one tenant's gap (:mod:`cfa.uptime.tenant_gaps`), and not its service's.
    """

    likely: Sequence[Span] = ()
    longest: Sequence[Span] = ()
    left_out: Sequence[Span] = ()
    refused: Sequence[Span] = ()

    @classmethod
    def united(cls, several: Iterable[Gaps]) -> Gaps:
        """Return the times that are a gap in any of these, such as those of several services."""
        return cls(*(union(span for spans in field for span in spans) for field in zip(*several, strict=True)))

    def within(self, times: Sequence[Span]) -> Gaps:
        """Return the pieces that lie in some times, without slivers.

        A piece that was cut off a gap needs a whole interval. Otherwise an outage that is known to the second, or that
        was recorded to the minute, would leave the gap's edges behind.
        """
        likely = [piece for piece in intersect(self.likely, times) if piece in self.likely or _has_an_interval(piece)]
        longest = overlapping(intersect(self.longest, times), likely)
        return Gaps(likely, longest, self.left_out, intersect(self.refused, likely))

    def longer_than(self, seconds: float) -> list[Span]:
        """Return the likely times of the gaps that may each be longer than this."""
        return overlapping(self.likely, [gap for gap in self.longest if length([gap]) > seconds])


def overlapping(spans: Iterable[Span], others: Sequence[Span]) -> list[Span]:
    """Return, uncut, the spans that share some time with the ``others``."""
    return [span for span in spans if clip(others, *span)]


def _has_an_interval(span: Span) -> bool:
    start, end = span
    return start <= interval_of(end) - INTERVAL_SECONDS


def with_edges(gap: Span, traffic: Traffic, with_lines: Sequence[Span], left_out: Sequence[Span]) -> Gaps:
    """Date a gap of whole intervals.

    ``with_lines`` are the times in which the service's log has lines, and ``left_out`` the intervals in which the ledger
    has only left-out requests. Either may be unknown, and is then empty.
    """
    start, end = gap
    # A count that was made live may be dated a moment too early or too late.
    inside = (start + SLOT_SECONDS, end - SLOT_SECONDS)
    has_left_out = bool(clip(with_lines, *inside) or clip(left_out, *inside))
    if has_left_out:  # the lines then do not show when the requests that count have stopped
        with_lines = ()
    first, stop = (int(at - traffic.start) // INTERVAL_SECONDS for at in gap)
    earliest, likely_start = _start_of(start, traffic.requests[:first][::-1], with_lines)
    likely_end, latest = _end_of(end, traffic.requests[stop:], with_lines)
    likely = [(likely_start, likely_end)]
    return Gaps(likely, [(earliest, latest)], likely if has_left_out else ())


# The ``requests`` of the next functions begin with the edge interval, and lead away from the gap. If that interval has
# none, the silence goes on at a time that is usually idle. Lines that reach right up to the gap show nothing, since
# their time may be known only by whole intervals.


def _start_of(border: float, requests: Array, with_lines: Sequence[Span]) -> tuple[float, float]:
    """Return the earliest and the likely start of a gap whose first empty interval begins at ``border``."""
    if not requests[:1].any():
        return border, border
    lines = clip(with_lines, border - INTERVAL_SECONDS, border)
    after_last_line = lines[-1][1] if lines else border
    if after_last_line == border:
        return border - INTERVAL_SECONDS, border - _lacking_seconds(requests)
    usual_pause = ceil(INTERVAL_SECONDS / _usual(requests))
    return after_last_line, min(border, floor(after_last_line) - 1 + usual_pause)


def _end_of(border: float, requests: Array, with_lines: Sequence[Span]) -> tuple[float, float]:
    """Return the likely and the latest end of a gap whose last empty interval ends at ``border``."""
    if not requests[:1].any():
        return border, border
    lines = clip(with_lines, border, border + INTERVAL_SECONDS)
    first_line_at = lines[0][0] if lines else border
    if first_line_at == border:
        return border + _lacking_seconds(requests), border + INTERVAL_SECONDS
    return floor(first_line_at), first_line_at


def _lacking_seconds(requests: Array) -> int:
    return int(INTERVAL_SECONDS * (_usual(requests) - requests[0]) / _usual(requests))


def _usual(requests: Array) -> float:
    """Return the requests that an edge interval would have had without the gap."""
    beside = requests[1 : 1 + COMPARED_INTERVALS]
    return float(max(requests[0], beside.sum() / max(1, len(beside))))

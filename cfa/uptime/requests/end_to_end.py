"""Apply the rules to many lines (services or parts) at once, by laying their times end to end (pure).

A tenant's arrays are short, so calling numpy costs more than the computing. Each line is therefore moved into a time
of its own, and all go through the rules as if they were one. The time between two of them is not readable, so no run
reaches from one into the next. They move by whole days, which leaves every slot, minute, hour and day as it is.
"""

from collections.abc import Iterable, Sequence
from math import ceil
from typing import NamedTuple

import numpy as np

from cfa.uptime.requests.counts import IntervalSums, Requests, Slots
from cfa.uptime.requests.downtime import Array, Downtime
from cfa.uptime.requests.rules import Shared, downtime_of
from fivenines_core.model.spans import Span, clip
from fivenines_core.model.time_units import DAY_SECONDS


class DowntimeInputs(NamedTuple):
    """The arguments of :func:`downtime_of`."""

    requests: Requests
    readable: Sequence[Span]
    masked: Sequence[Span]
    shared: Shared


def downtimes_of(lines: Sequence[DowntimeInputs]) -> list[Downtime]:
    """Return the downtime of each line."""
    readable = [span for each in lines for span in each.readable]
    if len(lines) == 1 or not readable:
        return [downtime_of(*each) for each in lines]
    layout = EndToEnd(len(lines), min(start for start, _ in readable), max(end for _, end in readable))
    requests = Requests(
        sums=layout.table([each.requests.sums for each in lines]),
        slots=layout.table([each.requests.slots for each in lines]),
        worked=layout.spans(each.requests.worked for each in lines),
    )
    shared = Shared(
        total_outages=layout.spans(each.shared.total_outages for each in lines),
        lost=layout.downtime([each.shared.lost for each in lines]),
    )
    readable = layout.spans(each.readable for each in lines)
    masked = layout.spans(each.masked for each in lines)
    return layout.split(downtime_of(requests, readable, masked, shared))


class EndToEnd:
    """Moves each of ``count`` lines into a time of its own. None has anything before ``since`` or after ``until``.

    :meth:`spans`, :meth:`table` and :meth:`downtime` take one value for each line, move it by that line's shift,
    and join the results. :meth:`split` reverses that. The last line stays where it is, and the others lie before it.
    """

    def __init__(self, count: int, since: float, until: float) -> None:
        self._since = (since // DAY_SECONDS - 1) * DAY_SECONDS
        self._until = (ceil(until / DAY_SECONDS) + 1) * DAY_SECONDS
        # They move into the past: a smaller float keeps every fraction of a second, and a larger one might lose some.
        self._shifts = np.arange(1 - count, 1) * (self._until - self._since + DAY_SECONDS)

    def spans(self, by_line: Iterable[Sequence[Span]]) -> list[Span]:
        """Join the lines' times."""
        return [
            (start + shift, end + shift)
            for own, shift in zip(by_line, self._shifts.tolist(), strict=True)
            for start, end in clip(own, self._since, self._until)
        ]

    def table[SumsOrSlots: (IntervalSums, Slots)](self, by_line: Sequence[SumsOrSlots]) -> SumsOrSlots:
        """Join the lines' counts."""
        starts, *counts = map(np.concatenate, zip(*by_line, strict=True))
        columns = [starts + self._shift_of_rows([each.starts for each in by_line]), *counts]
        is_inside = (self._since <= starts) & (starts < self._until)
        if not is_inside.all():
            columns = [column[is_inside] for column in columns]
        return type(by_line[0])(*columns)

    def downtime(self, by_line: Sequence[Downtime]) -> Downtime:
        """Join the lines' downtime."""
        inside = [each.between(self._since, self._until) for each in by_line]
        shifts = self._shift_of_rows([each.start for each in inside])
        columns = zip(*((each.start, each.end, each.seconds, each.estimated) for each in inside), strict=True)
        start, end, seconds, estimated = map(np.concatenate, columns)
        return Downtime(start + shifts, end + shifts, seconds, estimated)

    def split(self, together: Downtime) -> list[Downtime]:
        """Return each line's downtime, at its real time."""
        firsts = together.start.searchsorted(self._since + self._shifts).tolist()
        by_line = []
        for first, stop, shift in zip(firsts, [*firsts[1:], None], self._shifts.tolist(), strict=True):
            own = together.take(slice(first, stop))
            by_line.append(Downtime(own.start - shift, own.end - shift, own.seconds, own.estimated))
        return by_line

    def split_times(self, together: Array) -> list[Array]:
        """Return each line's moments among some sorted ones, at their real time."""
        by_line = np.split(together, together.searchsorted(self._since + self._shifts[1:]))
        return [own - shift for own, shift in zip(by_line, self._shifts.tolist(), strict=True)]

    def _shift_of_rows(self, by_line: Sequence[Array]) -> Array:
        return np.repeat(self._shifts, [len(rows) for rows in by_line])

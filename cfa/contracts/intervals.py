"""Cut time into a contract's intervals, and sum each source's requests in them (pure).

Only the intervals near a failure get a *row*. Five minutes without slots stay one row even under a contract by minutes.
The ledger would have kept their slots if any of those minutes could be down.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from math import inf
from typing import NamedTuple

import numpy as np

from cfa.contracts.counted_time import CountedTime
from cfa.contracts.volumes import IntervalVolume
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.masks import times_masked_for_all
from cfa.uptime.pieces import Piece
from cfa.uptime.requests.counts import Requests, are_among, rows_of
from cfa.uptime.requests.downtime import Array, Downtime, intervals_cut_at, merged, slot_times, steps_between
from fivenines_core.model.contracts import Counting
from fivenines_core.model.spans import Span, Stretch, added_up, subtract
from fivenines_core.wire.interval import INTERVAL_SECONDS


class Grid(NamedTuple):
    """The times of some rows, in order."""

    start: Array
    end: Array

    @property
    def seconds(self) -> Array:
        """The length of each row."""
        return np.asarray(self.end - self.start)

    def sums(self, times: Array, amounts: Array) -> Array:
        """Return each row's sum of the amounts whose times lie in it."""
        # For each time, this is the first row that ends after it. The time lies in it only if that row has begun.
        rows = self.end.searchsorted(times, "right")
        is_inside = rows < self.start.searchsorted(times, "right")
        return np.bincount(rows[is_inside], amounts[is_inside], len(self.start)).astype(float)

    def may_matter(self, time: CountedTime, counting: Counting) -> Array:
        """Mark the rows of a period, and those around it that may make an outage long enough."""
        margin = counting.min_outage_seconds if counting.down_at else 0
        return np.asarray((time.start - margin < self.end) & (self.start < time.end + margin))


class RowCounts(NamedTuple):
    """One source's requests in each row."""

    requests: Array
    failed: Array


class FailedSeconds(NamedTuple):
    """The seconds that have failed in each row, and those of them that are no estimate."""

    total: Array
    measured: Array

    @classmethod
    def of(cls, downtime: Downtime, grid: Grid) -> FailedSeconds:
        """Return some downtime by the rows of a grid. That of each stretch is spread evenly over it."""
        total = downtime.seconds_in(*grid)
        if not downtime.estimated_seconds:
            return cls(total, total)
        return cls(total, replace(downtime, seconds=downtime.seconds - downtime.estimated).seconds_in(*grid))


class ForEverybody(NamedTuple):
    """The downtime that hits every customer."""

    recorded: Downtime
    """The recorded outages of checks."""
    of_checks: Downtime
    """The same, together with the estimate from failed probes for the times without a record."""
    inferred: Sequence[Downtime]
    """What other tenants' requests, or those at a balancer, show."""

    @property
    def sources(self) -> list[Downtime]:
        """The findings of which the worst counts."""
        return [self.of_checks, *self.inferred]


def downtime_for_everybody(
    evidence: UptimeEvidence, pieces: Sequence[Piece], excuses: Sequence[Excuse]
) -> ForEverybody:
    """Return what hits everybody in spite of these excuses. ``pieces`` are the recorded outages of checks."""
    masks = evidence.masks_of(excuses)
    recorded = [piece.stretch for piece in pieces if piece.excuse is None or piece.excuse not in excuses]
    of_probes = evidence.estimated.outside(times_masked_for_all(masks)).stretches([(-inf, inf)])
    of_checks = Downtime.of_stretches(added_up([*recorded, *of_probes]))
    inferred = []
    for source in evidence.requests:
        masked = source.masked_times(masks)
        total_outages = subtract(source.shared.total_outages, masked)
        inferred.append(Downtime.of_stretches([Stretch(*span) for span in total_outages]))
        inferred.append(source.shared.lost.within(subtract(source.readable, masked)))
    return ForEverybody(Downtime.of_stretches(recorded), of_checks, inferred)


def grid_of(sources: Sequence[Requests], down: Sequence[Downtime], seconds: int, midnight: int) -> Grid:
    """Return rows of so many ``seconds`` that cover all failed requests of the ``sources``, and all downtime.

    Rows of an hour are counted from ``midnight``, any local midnight, so that they begin with the local clock's hours.
    """
    # Both arrays hold starts of the ledger's five-minute intervals.
    of_downtime = intervals_with(down)
    failing = merged(of_downtime, *(each.intervals for each in sources))
    if seconds >= INTERVAL_SECONDS:
        return _long_rows(failing, seconds, midnight)
    # A contract by minutes: five minutes are divided if they have slots or downtime, and otherwise stay whole.
    return short_rows(failing, merged(of_downtime, *(each.slots.starts for each in sources)), seconds)


def intervals_with(down: Iterable[Downtime]) -> Array:
    """Return the starts of the five-minute intervals that have any of this downtime."""
    return merged(np.zeros(0), *(steps_between(each.start, each.end, INTERVAL_SECONDS) for each in down))


def joint_grid(grids: Sequence[Grid], seconds: int, midnight: int) -> Grid:
    """Return rows of so many ``seconds`` that cover those of all ``grids``. Five minutes stay whole if none divides them."""
    starts = np.concatenate([grid.start for grid in grids])
    if seconds >= INTERVAL_SECONDS:
        return _long_rows(starts, seconds, midnight)
    intervals = starts - starts % INTERVAL_SECONDS
    is_divided = np.concatenate([grid.seconds for grid in grids]) < INTERVAL_SECONDS
    return short_rows(merged(intervals), merged(intervals[is_divided]), seconds)


def _long_rows(times: Array, seconds: int, midnight: int) -> Grid:
    starts = merged(times - (times - midnight) % seconds)
    return Grid(starts, starts + seconds)


def short_rows(intervals: Array, divided: Array, seconds: int) -> Grid:
    """Return a row for each of some five-minute ``intervals``, and rows of so many ``seconds`` for the ``divided`` ones."""
    whole = intervals[~are_among(intervals, divided)]
    short = (divided[:, None] + np.arange(0, INTERVAL_SECONDS, seconds)).ravel()
    starts = np.concatenate([whole, short])
    ends = np.concatenate([whole + INTERVAL_SECONDS, short + seconds])
    return Grid(np.sort(starts), np.sort(ends))


def grid_of_outages(of_checks: Downtime, pieces: Sequence[Piece], seconds: int) -> Grid:
    """Return rows of at most so many ``seconds`` that begin and end with the outages of checks, and with their excuses."""
    intervals = grid_of([], [of_checks], min(seconds, INTERVAL_SECONDS), midnight=0)
    own_edges = np.array([*of_checks.spans(), *(piece.stretch.span for piece in pieces)]).ravel()
    # Time is cut at all these edges, in whole seconds. Each piece between two cuts is a row if it has downtime.
    edges = np.unique(np.concatenate([intervals.start, intervals.end, np.floor(own_edges), np.ceil(own_edges)]))
    is_down = of_checks.seconds_in(edges[:-1], edges[1:]) > 0
    return Grid(edges[:-1][is_down], edges[1:][is_down])


def counts_in(
    grid: Grid, requests: Requests, readable: Sequence[Span], volume: IntervalVolume | None = None
) -> RowCounts:
    """Sum one source's requests in each row. A row of over five minutes needs the ``volume`` of the healthy intervals."""
    # All requests of the five minutes that the grid divides are needed by slot.
    slots = requests.slots
    sums = requests.sums
    if (divided := intervals_cut_at(np.concatenate(grid))).size:
        slots = requests.by_slot(merged(divided, slots.starts), readable)
        sums = rows_of(sums, ~are_among(sums.starts, slots.starts))
    times = np.concatenate([slot_times(slots.starts).ravel(), sums.starts])
    failed = grid.sums(times, np.concatenate([slots.failed.ravel(), sums.failed]))
    good = grid.sums(times, np.concatenate([slots.good.ravel(), sums.good]))
    if volume is not None:
        is_healthy = ~are_among(volume.starts, requests.intervals)
        good += grid.sums(volume.starts[is_healthy], volume.requests[is_healthy])
    return RowCounts((good + failed).round(3), failed.round(3))  # a slot holds thousandths of a request

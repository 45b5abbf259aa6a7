"""Work out what each row costs if the worst of several lines counts in it (pure).

A *line* is one service or part of a contract. Each has its own figure, which says how much has failed in any row. The
rows are the contract's intervals. Under fivenines' own figure they are ten-second slots, or five minutes if no line's
slots differ in them.
"""

from collections.abc import Sequence
from functools import partial

import numpy as np

from cfa.contracts.costs import downtime_seconds
from cfa.contracts.counted_time import CountedTime
from cfa.contracts.figure import Figure
from cfa.contracts.interval_costs import Costs
from cfa.contracts.intervals import FailedSeconds, Grid, downtime_for_everybody, joint_grid
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.interval_shares import are_inside
from cfa.uptime.pieces import pieces_of
from cfa.uptime.requests.downtime import Array, Downtime
from cfa.uptime.stages import remembered
from fivenines_core.model.contracts import Counting
from fivenines_core.model.spans import united
from fivenines_core.wire.slots import SLOT_SECONDS


class CombinedCosts:
    """The rows of some lines together. Whichever ``excuses`` are asked for, a line gets only its own."""

    def __init__(self, lines: Sequence[Figure], counting: Counting, time: CountedTime) -> None:
        self._lines = lines
        self._counting = counting
        row_seconds = counting.row_seconds if counting.interval else SLOT_SECONDS
        self.grid = joint_grid([line.grid for line in lines], row_seconds, time.start)
        self.of_each_line = remembered(partial(_of_each_line, lines, self.grid))
        self.is_counted = are_inside(self.grid.start, time.spans)

    def with_excuses(self, excuses: Sequence[Excuse]) -> Costs:
        """Return the costs if only these excuses apply. Requests are never pooled, so there are no counts."""
        of_checks = self.of_all_checks(excuses)
        findings = [of_checks, *self.of_each_line(excuses)]
        failed = np.max([each.total for each in findings], axis=0)
        measured = np.max([each.measured for each in findings], axis=0)
        seconds = downtime_seconds(self.grid, failed, self._counting) * self.is_counted
        no_counts = np.zeros(len(failed))
        return Costs(
            requests=no_counts,
            failed=no_counts,
            unexcused=no_counts,
            everybody_seconds=of_checks.total,
            failed_seconds=failed,
            measured_seconds=measured,
            seconds=seconds,
            estimated=(seconds - downtime_seconds(self.grid, measured, self._counting)).clip(0),
        )

    def of_all_checks(self, excuses: Sequence[Excuse]) -> FailedSeconds:
        """Return the time in which any line's checks failed or its downtime was recorded.

        Two lines that are down in different halves of an hour have failed for all of it. Under fivenines' own figure
        the result is zero, since there the lines are only compared slot by slot.
        """
        lines = self._lines if self._counting.interval else ()
        found = [downtime_for_everybody(line.evidence, pieces_of(line.evidence), _own(line, excuses)) for line in lines]
        return FailedSeconds(
            total=self._united([each.of_checks for each in found]),
            measured=self._united([each.recorded for each in found]),
        )

    def _united(self, downtimes: Sequence[Downtime]) -> Array:
        stretches = [stretch for downtime in downtimes for stretch in downtime.stretches()]
        return Downtime.of_stretches(united(stretches)).seconds_in(*self.grid)


def _of_each_line(lines: Sequence[Figure], grid: Grid, excuses: Sequence[Excuse]) -> list[FailedSeconds]:
    """Return each line's failed time by its worst source."""
    return [line.failed_in(grid, _own(line, excuses)) for line in lines]


def _own(line: Figure, excuses: Sequence[Excuse]) -> list[Excuse]:
    return [excuse for excuse in line.evidence.excuses if excuse in excuses]

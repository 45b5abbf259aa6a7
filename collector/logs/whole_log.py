"""Sum the requests of whole files, which may come in any order, for the past and for a report (pure)."""

import numpy as np
from numpy.typing import NDArray

from collector.logs.damage import Piece
from collector.logs.interval_sums import IntervalSums
from collector.logs.judging import Judge, Requests
from collector.logs.lines.columns import Column, ParsedLines
from collector.logs.lines.streams import Block
from collector.logs.lost_lines import LostLines
from collector.logs.reader import JudgedBlock
from collector.logs.tally import Tally
from collector.logs.unreadable_times import UnreadableTimes
from collector.logs.verdicts import NOT_SERVED, Verdict, have_verdict
from fivenines_core.model.spans import clip, union
from fivenines_core.wire.progress import LostTime


class WholeLog:
    """The ``sums``, the ``tally`` and the times that are ``lost`` are complete after :meth:`finish`."""

    def __init__(self, judge: Judge) -> None:
        self.judge = judge
        self.sums = IntervalSums()
        self.tally = Tally()
        self.lost_lines = LostLines()
        self.unreadable = UnreadableTimes()
        self.lost: list[LostTime] = []
        self._undecided: list[tuple[ParsedLines, NDArray[np.float64]]] = []

    def add(self, block: Block, judged: JudgedBlock, piece: Piece) -> None:
        """Add a file's next block."""
        self.tally.add(judged.tally)
        self.unreadable.add(block, judged, piece.file)
        for lines, requests in judged.requests:
            self.count(lines, requests)
            self.lost_lines.add(piece, requests.ended_at)
            is_undecided = have_verdict(requests.verdict, NOT_SERVED)
            if is_undecided.any():
                self._undecided.append((lines.where(is_undecided), requests.ended_at[is_undecided]))

    def count(self, lines: ParsedLines, requests: Requests) -> None:
        """Add up the requests of some lines."""
        self.sums.add(requests)
        is_refused = requests.verdict == Verdict.CALLERS_FAULT
        if is_refused.any() and (parts := self.judge.part_names(lines)):
            self.sums.refusals.add(Column(parts.values, parts.indexes[is_refused]), requests.ended_at[is_refused])

    def finish(self, now: float) -> None:
        """Judge the requests for no backend or route again, since a file that was read later may show a success."""
        for verdict in NOT_SERVED:
            del self.tally.by_verdict[verdict]
        for lines, ended_at in self._undecided:
            requests = self.judge.judge(lines, ended_at, now)
            self.tally.add_verdicts(requests.verdict)
            self.count(lines, requests)
        self._undecided = []
        self.lost = self._lost_times()

    def _lost_times(self) -> list[LostTime]:
        time = self.sums.first_at, self.sums.last_at
        # A line takes no time, but its neighbours may be of the same second.
        around_failures = union((since, until + 1) for since, until in self.unreadable.of_failures)
        unreadable = (LostTime(*span, "unreadable") for span in clip(around_failures, *time))
        return [*self.lost_lines.within(time), *unreadable, *self.judge.routes.take_returned()]

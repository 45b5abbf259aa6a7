"""Sum the requests of whole files, which may come in any order, for the past and for a report (pure)."""

import numpy as np
from numpy.typing import NDArray

from collector.logs.damage import Damage, Piece
from collector.logs.interval_sums import IntervalSums
from collector.logs.judging import Judge, Requests
from collector.logs.lines.columns import ParsedLines
from collector.logs.lines.streams import Block
from collector.logs.reader import JudgedBlock
from collector.logs.server_gaps import ServerLines
from collector.logs.tally import Tally
from collector.logs.unreadable_times import UnreadableTimes
from collector.logs.verdicts import NOT_SERVED, have_verdict
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.progress import LossReason, LostTime


class WholeLog:
    """The ``sums``, the ``tally`` and the times that are ``lost`` are complete after :meth:`finish`."""

    def __init__(self, judge: Judge) -> None:
        self.judge = judge
        self.sums = IntervalSums()
        self.tally = Tally()
        self.servers = ServerLines()
        self.damage = Damage()
        self.unreadable = UnreadableTimes()
        self.lost: list[LostTime] = []
        self._undecided: list[tuple[ParsedLines, NDArray[np.float64]]] = []

    def add(self, block: Block, judged: JudgedBlock, piece: Piece) -> None:
        """Add a file's next block."""
        self.tally.add(judged.tally)
        self.unreadable.add(block, judged, piece.file)
        for lines, requests in judged.requests:
            self.count(lines, requests)
            self.servers.add(piece.file, requests.ended_at)
            self.damage.add(piece, requests.ended_at)
            is_undecided = have_verdict(requests.verdict, NOT_SERVED)
            if is_undecided.any():
                self._undecided.append((lines.where(is_undecided), requests.ended_at[is_undecided]))

    def count(self, lines: ParsedLines, requests: Requests) -> None:  # noqa: ARG002 -- a report counts their routes too
        """Add up the requests of some lines."""
        self.sums.add(requests)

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
        by_reason: dict[LossReason, list[Span]] = {
            "damaged": union(self.damage.spans()),
            "missing_lines": union(gap.span for gap in self.servers.gaps()),
            # A line takes no time, but its neighbours may be of the same second.
            "unreadable": union((since, until + 1) for since, until in self.unreadable.of_failures),
        }
        of_lines = [
            LostTime(start, end, reason)
            for reason, spans in by_reason.items()
            for start, end in clip(spans, self.sums.first_at, self.sums.last_at)
        ]
        return [*of_lines, *self.judge.routes.take_returned()]

"""Sum the requests of whole files, which may come in any order, for the past and for a report (pure)."""

from pathlib import PurePath

import numpy as np
from numpy.typing import NDArray

from collector.logs.interval_sums import IntervalSums
from collector.logs.judging import Judge, Requests
from collector.logs.lines.columns import ParsedLines
from collector.logs.reader import JudgedBlock
from collector.logs.server_gaps import ServerLines
from collector.logs.tally import Tally
from collector.logs.verdicts import NOT_SERVED, have_verdict


class WholeLog:
    """The ``sums`` and the ``tally`` are complete after :meth:`finish`."""

    def __init__(self, judge: Judge) -> None:
        self.judge = judge
        self.sums = IntervalSums()
        self.tally = Tally()
        self.servers = ServerLines()
        self._undecided: list[tuple[ParsedLines, NDArray[np.float64]]] = []

    def add(self, block: JudgedBlock, file: PurePath) -> None:
        """Add a block of a file."""
        self.tally.add(block.tally)
        for lines, requests in block.requests:
            self.count(lines, requests)
            self.servers.add(file, requests.ended_at)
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

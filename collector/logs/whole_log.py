"""Sum the requests of whole files, which may come in any order, for the past and for a report (pure)."""

from pathlib import PurePath

from collector.logs.interval_sums import IntervalSums
from collector.logs.judging import Judge, Requests
from collector.logs.lines.columns import ParsedLines
from collector.logs.reader import JudgedBlock
from collector.logs.server_gaps import ServerLines
from collector.logs.tally import Tally
from collector.logs.verdicts import Verdict


class WholeLog:
    """The ``sums`` and the ``tally`` are complete after :meth:`finish`."""

    def __init__(self, judge: Judge) -> None:
        self.judge = judge
        self.sums = IntervalSums()
        self.tally = Tally()
        self.servers = ServerLines()
        self._without_backend: list[tuple[ParsedLines, Requests]] = []

    def add(self, block: JudgedBlock, file: PurePath) -> None:
        """Add a block of a file."""
        self.tally.add(block.tally)
        for lines, requests in block.requests:
            self.sums.add(requests)
            self.servers.add(file, requests.ended_at)
            lacks_backend = requests.verdict == Verdict.NO_BACKEND
            if lacks_backend.any():
                self._without_backend.append((lines.where(lacks_backend), requests.where(lacks_backend)))

    def finish(self, now: float) -> None:
        """Judge the requests for no backend again, since a file that was read later may show that there is one."""
        del self.tally.by_verdict[Verdict.NO_BACKEND]
        for lines, earlier in self._without_backend:
            requests = self.judge.judge(lines, earlier.ended_at, now)
            self.tally.add_verdicts(requests.verdict)
            self.sums.add(requests)
        self._without_backend = []

"""Judge some lines of a log as the collector would (pure)."""

from itertools import compress

import numpy as np

from collector.config.logs import LoggedRequests
from collector.ingest.batch import FUTURE_SECONDS
from collector.logs.judging import Judge, Requests, TimeLimit
from collector.logs.log_format import PATH, USER_AGENT
from collector.logs.parsing import LogParser, formats_for
from collector.logs.part_places import PartPlaces
from collector.logs.readings import status_counts
from collector.logs.verdicts import COUNTED, Verdict
from fivenines_core.wire.status_counts import StatusCounts
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX, OTHER


class LogSample:
    """Some lines of a log. ``paths`` and ``user_agents`` are those of the requests that count, and not for printing."""

    def __init__(self, log: LoggedRequests, time_limit: TimeLimit) -> None:
        self.log = log
        self.judge = Judge(log, None, PartPlaces(HIGHEST_PARTS_MAX), time_limit)
        self.parser = LogParser(tuple(dict.fromkeys([*self.judge.fields, PATH])), formats_for(log.format))
        self.paths: set[str] = set()
        self.user_agents: set[str] = set()
        self.file_warnings: list[str] = []
        self._requests: list[Requests] = []

    def add(self, block: str, now: float) -> None:
        """Judge a block of lines."""
        for conventions, columns in self.parser.parse(block):
            requests = self.judge.judge(conventions, columns, now + FUTURE_SECONDS)
            self._requests.append(requests)
            is_counted = np.isin(requests.verdict, COUNTED)
            self.paths.update(path.partition("?")[0] for path in compress(columns[PATH], is_counted))
            self.user_agents |= set(compress(columns[USER_AGENT], is_counted)) - {"", "-"}

    def lines_with(self, *verdicts: Verdict) -> int:
        """Return the number of parsed lines with one of these verdicts."""
        return sum(int(np.isin(each.verdict, verdicts).sum()) for each in self._requests)

    @property
    def lines(self) -> int:
        """The number of all lines that are not blank."""
        return self.lines_with(*Verdict) + self.parser.unreadable_lines

    @property
    def unreadable_lines(self) -> int:
        """The number of the lines that have no known format, no valid time or no valid status."""
        return self.lines_with(Verdict.UNREADABLE) + self.parser.unreadable_lines

    @property
    def parts(self) -> int:
        """The number of the parts that have a name, even beyond ``parts_max``."""
        return len(self.judge.parts.keys() - {OTHER})

    @property
    def has_durations(self) -> bool:
        """True if any line says how long its request took."""
        return any(np.isfinite(each.seconds).any() for each in self._requests)

    @property
    def statuses(self) -> StatusCounts:
        """The statuses that count as good, as failed, and not at all."""
        return StatusCounts.summed(list(map(status_counts, self._requests)))

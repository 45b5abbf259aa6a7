"""Judge some lines of a log as the collector would (pure)."""

from collections.abc import Iterable

import numpy as np

from collector.config.logs import LoggedRequests
from collector.logs.judging import Judge, Requests, TimeLimit
from collector.logs.lines.log_format import USER_AGENT
from collector.logs.lines.parsing import LogParser
from collector.logs.part_places import PartPlaces
from collector.logs.reader import JudgedBlock, StreamReader
from collector.logs.readings import status_counts
from collector.logs.tally import Tally
from collector.logs.verdicts import COUNTED
from fivenines.guessing.route_tally import ROUTE_FIELDS, RouteTally
from fivenines.log_report.refusal.excerpt import Excerpt
from fivenines_core.wire.status_counts import StatusCounts
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX, OTHER


class LogSample:
    """Some lines of a log, and what they add up to.

    ``tally`` counts the lines by their verdict. ``routes`` counts the failures by route. ``user_agents`` are those of
    the requests that count. They may hold personal data, and must not be printed.
    """

    def __init__(self, log: LoggedRequests, time_limit: TimeLimit) -> None:
        self.log = log
        self.judge = Judge(log, PartPlaces(HIGHEST_PARTS_MAX), time_limit)
        self.tally = Tally()
        self.routes = RouteTally(log)
        self._parser = LogParser(tuple(dict.fromkeys([*self.judge.fields, *ROUTE_FIELDS])), log.format)
        self.user_agents: set[str] = set()
        self.file_warnings: list[str] = []
        self.excerpts: list[Excerpt] = []
        self._requests: list[Requests] = []

    def add(self, texts: Iterable[str], excerpt: Excerpt) -> None:
        """Judge the lines of one file. Each of ``texts`` consists of whole lines.

        ``excerpt`` is new, and says which file this is. It is offered each block of lines, and keeps one with which to
        explain unreadable lines.
        """
        self.excerpts.append(excerpt)
        reader = StreamReader(self._parser, self.judge)
        reader.stream.take_header(excerpt.heading)
        for text in texts:
            for block in reader.stream.blocks(text):
                parsed = self._parser.parse(block)
                judged = reader.judge(parsed, excerpt.valid)
                excerpt.offer(block, parsed, judged.tally)
                self._add_block(judged)

    def _add_block(self, block: JudgedBlock) -> None:
        self.tally.add(block.tally)
        for lines, requests in block.requests:
            self._requests.append(requests)
            self.routes.add(lines, requests)
            is_counted = np.isin(requests.verdict, COUNTED)
            self.user_agents |= set(lines.columns[USER_AGENT].where(is_counted).values) - {"", "-"}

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

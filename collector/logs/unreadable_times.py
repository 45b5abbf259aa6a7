"""Date a log's unreadable lines by the lines around them, so that they put only their own period in doubt (pure)."""

from collections import Counter
from math import inf
from pathlib import PurePath

import numpy as np

from collector.logs.lines.notes import looks_like_a_failed_request
from collector.logs.lines.streams import Block
from collector.logs.reader import JudgedBlock
from fivenines_core.model.spans import Span


class UnreadableTimes:
    """The number of unreadable lines, by the earliest and the latest time that they may have."""

    def __init__(self) -> None:
        self._lines = Counter[Span]()
        self._places: dict[Span, str] = {}
        """The first line with each of these times, as in ``access.log, line 12``, or only its file."""
        self._lines_read = Counter[PurePath]()
        self.of_failures: set[Span] = set()
        """The times of those that look like failed requests."""

    def add(self, block: Block, judged: JudgedBlock, file: PurePath) -> None:
        """Add those of a file's next block."""
        lines_before = self._lines_read[file]
        self._lines_read[file] += block.text.count("\n")
        if not judged.tally.unreadable:
            return
        by_format = [requests.ended_at[~np.isnan(requests.ended_at)] for _, requests in judged.requests]
        all_times = np.concatenate([np.empty(0), *by_format])
        earliest, latest = (all_times.min(), all_times.max()) if all_times.size else (-inf, inf)
        # The parser keeps no line numbers, but the requests of one format are in their order. Between ``number - others``
        # and ``number`` of them come before the line with that number.
        dated = max(by_format, key=len, default=all_times)
        times = np.concatenate([[earliest], dated, [latest]])
        lines = block.text.split("\n")[:-1]
        others = len(lines) - len(dated)
        unknown = {line.text for line in judged.unknown}
        numbers = [number for number, line in enumerate(lines) if line in unknown]
        for number in numbers:
            around = times[max(0, number - others) : number + 2]
            span = float(around.min()), float(around.max())
            self._lines[span] += 1
            self._places.setdefault(span, f"{file}, line {lines_before + number + 1}")
            if looks_like_a_failed_request(lines[number]):
                self.of_failures.add(span)
        # The rest had a wrapper, or a known format with a wrong time or status.
        if rest := judged.tally.unreadable - len(numbers):
            self._lines[earliest, latest] += rest
            self._places.setdefault((earliest, latest), str(file))

    def count_in(self, period: Span) -> int:
        """Return how many lines may be of a period."""
        return sum(self._lines[span] for span in self._spans_in(period))

    def place_in(self, period: Span) -> str:
        """Return where one of those lines is. There must be one."""
        return self._places[self._spans_in(period)[0]]

    def _spans_in(self, period: Span) -> list[Span]:
        start, end = period
        return [(since, until) for since, until in self._lines if since < end and start <= until]

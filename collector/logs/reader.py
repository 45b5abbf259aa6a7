"""Turn the text of one file or shipper into judged requests, and tally every line (pure)."""

from collections.abc import Iterator
from datetime import tzinfo
from typing import NamedTuple

import numpy as np

from collector.ingest.batch import FUTURE_SECONDS
from collector.logs.judging import Judge, Requests
from collector.logs.lines.columns import ParsedLines
from collector.logs.lines.log_format import SERVERS_RANK, STATUS
from collector.logs.lines.notes import looks_like_a_failed_request, may_be_a_request
from collector.logs.lines.parsing import LogParser, ParsedBlock
from collector.logs.lines.streams import Stream
from collector.logs.lines.wrappers import Unwrapped
from collector.logs.local_times import LocalTimes
from collector.logs.ranks import Ranks
from collector.logs.repeats import Repeats
from collector.logs.tally import Tally
from collector.logs.verdicts import FAILURES, Verdict, verdict_of
from fivenines_core.model.spans import Span


class ValidTimes(NamedTuple):
    """A line is unreadable if it is dated before ``oldest``, or more than ``ahead_seconds`` after ``now``.

    The lines that ended in the time ``counted_elsewhere`` are passed over, like those of another service. If
    ``alerts_need_all``, those that are not too old are still judged, for the alerts alone.
    """

    now: float
    oldest: float = 1.0
    ahead_seconds: float = FUTURE_SECONDS
    counted_elsewhere: Span | None = None
    alerts_need_all: bool = False


class JudgedBlock(NamedTuple):
    """The lines of each format in a block, each with their requests; those of no format; and the tally of all.

    ``only_for_alerts`` are requests that are counted elsewhere.
    """

    requests: list[tuple[ParsedLines, Requests]]
    unknown: list[Unwrapped]
    tally: Tally
    only_for_alerts: list[Requests]


class StreamReader:
    """Reads one stream in order. A log's streams share the ``parser`` and the ``judge``."""

    def __init__(self, parser: LogParser, judge: Judge, zone: tzinfo | None = None) -> None:
        self.stream = Stream(parser.formats)
        self._parser = parser
        self._judge = judge
        self._times = LocalTimes(zone)
        self._ranks = Ranks()
        self._repeats = Repeats()
        self.has_line_counted_elsewhere = False
        """True once a line was in the time that is counted elsewhere."""

    def read(self, text: str, valid: ValidTimes) -> Iterator[JudgedBlock]:
        """Parse and judge some whole lines."""
        for block in self.stream.blocks(text):
            yield self.judge(self._parser.parse(block), valid)

    def judge(self, block: ParsedBlock, valid: ValidTimes) -> JudgedBlock:
        """Judge the stream's next block, which another process may have parsed."""
        self._ranks.add(block.requests)
        unknown = [line for line in block.unknown if not self._is_skipped(line)]
        tally = Tally()
        tally.by_verdict[Verdict.NOTE] = block.notes + len(block.unknown) - len(unknown)
        tally.by_verdict.update(map(_as_unknown, unknown))
        judged = []
        only_for_alerts = []
        for with_repeats in block.requests:
            lines = self._repeats.one_for_each_request(with_repeats)
            tally.by_verdict[Verdict.NOTE] += len(with_repeats) - len(lines)
            if not lines:
                continue
            # An application may log the same requests as its server. Its format then has a higher rank, and does not
            # count.
            if lines.conventions.rank > self._ranks.counted:
                tally.add_verdicts(lines.columns[STATUS].converted(_as_repetition))
                continue
            ended_at = self._times.ended_at(lines, valid.now)
            if valid.counted_elsewhere:
                since, until = valid.counted_elsewhere
                is_elsewhere = (since <= ended_at) & (ended_at < until)
                is_for_alerts = is_elsewhere & (ended_at >= valid.oldest)
                if valid.alerts_need_all and is_for_alerts.any():
                    uncounted = self._judge.judge(lines.where(is_for_alerts), ended_at[is_for_alerts], valid.now)
                    only_for_alerts.append(uncounted)
                if is_elsewhere.any():
                    self.has_line_counted_elsewhere = True
                    tally.by_verdict[Verdict.OTHER_SERVICE] += int(is_elsewhere.sum())
                    lines = lines.where(~is_elsewhere)
                    ended_at = ended_at[~is_elsewhere]
                if not lines:
                    continue
            has_invalid_time = (ended_at < valid.oldest) | (ended_at > valid.now + valid.ahead_seconds)
            ended_at[has_invalid_time] = np.nan  # such a line is judged to be unreadable
            requests = self._judge.judge(lines, ended_at, valid.now)
            tally.add_verdicts(requests.verdict)
            judged.append((lines, requests))
        return JudgedBlock(judged, unknown, tally, only_for_alerts)

    def _is_skipped(self, line: Unwrapped) -> bool:
        # An application may print anything among its requests, so no table could list its notes.
        is_of_an_application = self._ranks.counted > SERVERS_RANK
        return (is_of_an_application and not may_be_a_request(line.text)) or self._judge.skips(line)


def _as_unknown(line: Unwrapped) -> Verdict:
    return Verdict.UNKNOWN_FAILURE if looks_like_a_failed_request(line.text) else Verdict.UNKNOWN_FORMAT


def _as_repetition(status: str) -> Verdict:
    """Judge an application's line about a request that its server should have logged too.

    It is a mere note, unless it shows a failure. That counts as unreadable, since the server may not have logged it.
    """
    return Verdict.UNKNOWN_FORMAT if verdict_of(status) in FAILURES else Verdict.NOTE

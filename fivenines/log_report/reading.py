"""Read whole log files, and refuse those from which a report would mislead (shell)."""

from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures.process import BrokenProcessPool
from datetime import tzinfo
from itertools import groupby
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from collector.config.logs import LoggedRequests
from collector.logs.damage import Piece
from collector.logs.files import FoundFiles, LogFileError
from collector.logs.judging import Judge, Requests
from collector.logs.lines.columns import ParsedLines
from collector.logs.lines.log_format import PATH
from collector.logs.lines.parsing import LogParser, ParsedBlock
from collector.logs.lines.streams import Block, Stream
from collector.logs.reader import StreamReader, ValidTimes
from collector.logs.tally import Tally
from collector.logs.verdicts import COUNTED, FAILURES, Verdict, have_verdict
from collector.logs.whole_log import WholeLog
from fivenines.log_report.file_texts import are_small, noting_damage, read_text
from fivenines.log_report.kind_tally import KindTally
from fivenines.log_report.overlaps import Overlap, OverlapFinder, without_repeats
from fivenines.log_report.parallel import parse_in_order
from fivenines.log_report.possible_failures import PossibleFailures
from fivenines.log_report.refusal.excerpt import Excerpt
from fivenines.log_report.refusal.explaining import as_options, explain
from fivenines.log_report.remedies import describe_absent, describe_unreadable
from fivenines_core.model.formatting import join_first_names
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.traffic import OTHER

EARLY_VERDICT_LINES = 20_000
"""A large file that cannot be read is refused after this many lines."""
SAMPLES = 50
SAMPLE_CHARACTERS = 20_000
AHEAD_SECONDS = 86_400
"""A time without an offset may lie ahead, but none further than this."""


class LogReading(WholeLog):
    """Reads log ``files`` once, and holds all that a report needs from them.

    The base class keeps the ``tally`` of the lines' verdicts and the ``sums`` of the requests. This class adds the
    requests by host, route and user agent (``kinds``). ``log`` has the settings by which the lines count. ``zone`` is
    the time zone of times without an offset. The repeated lines of the ``overlaps`` are passed over. Only an earlier
    reading can have found those.
    """

    def __init__(self, log: LoggedRequests, zone: tzinfo, files: FoundFiles, overlaps: Sequence[Overlap] = ()) -> None:
        super().__init__(Judge(log))
        self._log = log
        self._zone = zone
        # In a large log, reading the path of every success would take too long.
        self._fields = (*self.judge.fields, PATH) if are_small(files.paths) else self.judge.fields
        self._parser = LogParser(self.judge.fields, log.format)
        self.files = files
        self.kinds = KindTally()
        self.real_parts: set[int] = set()
        """The numbers of the parts that have a failure, or a success that is no 4xx.

        Any other part may be only a name that a scanner has tried, even if the setting ``good`` counts its 404s.
        """
        self._samples: deque[str] = deque(maxlen=SAMPLES)
        """Some lines of each of the latest blocks, on which a refusal tries its proposals."""
        self._excerpt: Excerpt | None = None
        """The lines that a refusal would quote. They are from the latest file with an unreadable line."""
        self.overlaps = overlaps
        self.overlap_finder = OverlapFinder()
        self.compose_services = defaultdict[str, list[NDArray[np.float64]]](list)
        """The names with which ``docker compose logs`` has prefixed requests, each with the intervals of its blocks."""
        self.former_route_times: list[NDArray[np.float64]] = []
        self.unprintable_part_times: list[NDArray[np.float64]] = []
        """The times of the requests that have a note. The report's period may be known only after the reading."""
        self.unnamed_seconds = 0.0
        """The time at the start that is left out, because its requests have no part, apart from any strays."""

    def read(self, now: float, show_progress: Callable[[float], None]) -> None:
        """Read the files. Raises :class:`~collector.logs.files.LogFileError`."""
        failures = PossibleFailures(self._log.bad, self._log.fails_after_seconds)
        results = parse_in_order(self._blocks(show_progress), self._fields, self._log.format, failures)
        try:
            self._judge_files(results, ValidTimes(now, ahead_seconds=AHEAD_SECONDS))
        except BrokenProcessPool as error:
            raise LogFileError(
                "a process that was reading the logs has died, perhaps for lack of memory; try again, or use a single "
                "process: taskset -c 0 fivenines report …"
            ) from error
        self.former_route_times.clear()  # ``finish`` judges and counts all of them again
        self.finish(now)
        self._require_requests()
        self.unnamed_seconds = self.sums.begin_with_named_parts(self.judge.parts.get(OTHER))

    def count(self, lines: ParsedLines, requests: Requests) -> None:
        """Also count the requests by kind."""
        super().count(lines, requests)
        self.kinds.add(lines, requests)
        is_4xx = requests.status // 100 == 4
        is_success = (requests.verdict == Verdict.GOOD) & ~is_4xx
        is_real = is_success | have_verdict(requests.verdict, FAILURES)
        real_requests_by_part = np.bincount(requests.part[is_real])
        self.real_parts.update(np.flatnonzero(real_requests_by_part).tolist())
        self.former_route_times.append(requests.ended_at[requests.verdict == Verdict.FORMER_ROUTE])
        if self._log.part and not all(map(str.isprintable, lines.columns[self._log.part].values)):
            is_printable = lines.columns[self._log.part].converted(str.isprintable)
            is_other = have_verdict(requests.verdict, COUNTED) & (requests.part == self.judge.parts.get(OTHER))
            self.unprintable_part_times.append(requests.ended_at[is_other & ~is_printable])

    def _blocks(self, show_progress: Callable[[float], None]) -> Iterator[tuple[Piece, Block]]:
        sizes = {path: path.stat().st_size for path in self.files.paths}
        all_bytes = max(1, sum(sizes.values()))
        has_pipe = not all(path.is_file() for path in sizes)  # its length is unknown
        done_bytes = 0
        for path, size in sizes.items():
            stream = Stream(self._parser.formats)
            overlaps = [each for each in self.overlaps if each.path == path]
            for text, position in read_text(path, noting_damage(path, self.lost_lines.damage)):
                for block in stream.blocks(text):
                    yield self.lost_lines.damage.piece_of(path), without_repeats(block, overlaps)
                if not has_pipe:
                    show_progress((done_bytes + position) / all_bytes)
            yield self.lost_lines.damage.piece_of(path), stream.finish()
            done_bytes += size

    def _judge_files(self, results: Iterable[tuple[Piece, Block, ParsedBlock]], valid: ValidTimes) -> None:
        """Go on after a file that cannot be read, so that its refusal can say whether the others can."""
        refusal = ""
        refused = []
        others = Tally()
        for path, results_of_file in groupby(results, key=lambda result: Path(result[0].file)):
            tally, excerpt = self._judge_file(path, results_of_file, valid)
            if tally.is_unreadable:
                refusal = refusal or f"{path}: {self._refusal(tally, excerpt)}"
                refused.append(str(path))
            else:
                others.add(tally)
            # With a wrong format, nobody should wait for all files.
            if refused and self.tally.is_unreadable and self.tally.unreadable >= EARLY_VERDICT_LINES:
                raise LogFileError(refusal)
        if refused and others.of(*COUNTED):
            refusal += f"\nThe other files can be read. For a report of those, leave out {join_first_names(refused)}."
        if refused:
            raise LogFileError(refusal)

    def _judge_file(
        self, path: Path, results: Iterable[tuple[Piece, Block, ParsedBlock]], valid: ValidTimes
    ) -> tuple[Tally, Excerpt]:
        reader = StreamReader(self._parser, self.judge, self._zone)
        tally = Tally()
        excerpt = Excerpt(str(path), valid, self._zone)
        for piece, block, parsed in results:
            judged = reader.judge(parsed, valid)
            self.add(block, judged, piece)
            if len(self.files.paths) > 1:
                times = np.concatenate([np.empty(0), *(requests.ended_at for _, requests in judged.requests)])
                self.overlap_finder.add(path, block, times)
            self._samples.append(block.text[: block.text.rfind("\n", 0, SAMPLE_CHARACTERS) + 1])
            for service in parsed.services - {""}:
                self.compose_services[service] += [
                    np.unique(np.floor(requests.ended_at / INTERVAL_SECONDS)) * INTERVAL_SECONDS
                    for _, requests in judged.requests
                ]
            tally.add(judged.tally)
            excerpt.offer(block, parsed, judged.tally)
            is_all_unreadable = tally.unreadable == tally.possible_requests
            if is_all_unreadable and tally.unreadable >= EARLY_VERDICT_LINES:
                break
        if tally.unreadable:
            self._excerpt = excerpt
        return tally, excerpt

    def _refusal(self, tally: Tally, excerpt: Excerpt) -> str:
        elsewhere = "".join(self._samples)
        return "\n".join([describe_unreadable(tally), *explain(excerpt, self._log, as_options, elsewhere)])

    def _require_requests(self) -> None:
        if not self.tally.lines:
            raise LogFileError("the logs are empty")
        if not self.tally.possible_requests:
            raise LogFileError("the logs have only messages, and no request; name the access log, or turn it on")
        if self._excerpt and self.tally.unreadable == self.tally.possible_requests:
            raise LogFileError(self._refusal(self.tally, self._excerpt))
        if self.judge.absent_fields:
            raise LogFileError(describe_absent(min(self.judge.absent_fields), self.judge.formats))
        if not self.tally.of(*COUNTED):
            raise LogFileError(
                f"none of the {self.tally.possible_requests:,} lines counts: all are 4xx, excluded, health checks or unreadable"
            )
        if self.judge.parts.keys() == {OTHER}:
            raise LogFileError("no request has a part; check --part, and that --part-pattern matches its values")

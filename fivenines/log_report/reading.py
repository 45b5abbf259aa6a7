"""Read whole log files, and refuse those from which a report would mislead (shell)."""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from collector.logs.files import LogFileError, read_blocks
from collector.logs.interval_sums import IntervalSums
from collector.logs.judging import Judge
from collector.logs.parsing import LogParser, are_too_many_unreadable
from collector.logs.verdicts import COUNTED, Verdict
from fivenines.log_report.remedies import FORMAT_REMEDY, describe_absent, describe_unreadable
from fivenines_core.wire.traffic import OTHER

EARLY_VERDICT_LINES = 50_000
"""A large file that cannot be read is refused after this many lines."""
SAMPLES = 50
SAMPLE_CHARACTERS = 20_000
AHEAD_SECONDS = 86_400
"""A time without an offset may lie ahead, but none further than this."""


@dataclass(slots=True)
class LogReading:
    """Everything that has been read."""

    parser: LogParser
    judge: Judge
    sums: IntervalSums = field(default_factory=IntervalSums)
    samples: deque[str] = field(default_factory=lambda: deque(maxlen=SAMPLES))
    """The beginnings of the latest blocks of lines. A pipe could not be read again for a sample."""
    files: int = 0
    unnamed_seconds: float = 0.0
    """The time at the start that is left out, because none of its requests has a part."""

    def lines_with(self, *verdicts: Verdict) -> int:
        """Return the number of parsed lines with one of these verdicts."""
        return int(self.sums.lines_by_verdict[list(verdicts)].sum())

    @property
    def lines(self) -> int:
        """The number of all lines that are not blank."""
        return self.lines_with(*Verdict) + self.parser.unreadable_lines

    @property
    def unreadable_lines(self) -> int:
        """The number of the lines that have no known format, no valid time or no valid status."""
        return self.lines_with(Verdict.UNREADABLE) + self.parser.unreadable_lines

    def read(self, paths: Sequence[Path], now: float, show_progress: Callable[[float], None]) -> None:
        """Read the files. Raises :class:`~collector.logs.files.LogFileError`."""
        sizes = [path.stat().st_size for path in paths]
        all_bytes = max(1, sum(sizes))
        done_bytes = 0
        for path, size in zip(paths, sizes, strict=True):
            for position in self._read_file(path, now):
                show_progress((done_bytes + position) / all_bytes)
            done_bytes += size
            self.files += 1
        self._require_requests()
        first_at = self.sums.first_at
        self.sums.begin_with_named_parts(self.judge.parts.get(OTHER))
        self.unnamed_seconds = self.sums.first_at - first_at

    def _read_file(self, path: Path, now: float) -> Iterator[int]:
        """Read one file, and yield the position in it now and then."""
        lines_before = self.lines
        unreadable_before = self.unreadable_lines
        unparsed_before = self.parser.unreadable_lines
        for block, position in read_blocks(path):
            self.samples.append(block[: block.rfind("\n", 0, SAMPLE_CHARACTERS) + 1])
            for conventions, columns in self.parser.parse(block):
                self.sums.add(self.judge.judge(conventions, columns, now + AHEAD_SECONDS))
            yield position
            if self.unreadable_lines - unreadable_before == self.lines - lines_before >= EARLY_VERDICT_LINES:
                break
        lines = self.lines - lines_before
        unreadable = self.unreadable_lines - unreadable_before
        if are_too_many_unreadable(unreadable, lines):
            unparsed = self.parser.unreadable_lines - unparsed_before
            raise LogFileError(f"{path}: {describe_unreadable(lines, unreadable, unparsed)}")

    def _require_requests(self) -> None:
        if not self.lines:
            raise LogFileError("the logs are empty")
        if not self.parser.seen:
            raise LogFileError(f"no line is understood. {FORMAT_REMEDY}")
        if self.judge.absent_fields:
            raise LogFileError(describe_absent(min(self.judge.absent_fields), self.parser.seen))
        if not self.lines_with(*COUNTED):
            raise LogFileError(f"none of the {self.lines:,} lines counts: all are 4xx, excluded or unreadable")
        if self.judge.parts.keys() == {OTHER}:
            raise LogFileError("no request has a part; check --part, and that --part-pattern matches its values")

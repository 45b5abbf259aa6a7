"""Read the newest lines of a log, and judge them as the collector would (shell)."""

from collections.abc import Iterable
from contextlib import closing
from itertools import compress
from pathlib import Path

import numpy as np

from collector.config.logs import LoggedRequests
from collector.ingest.batch import FUTURE_SECONDS
from collector.logs.blocks import Blocks
from collector.logs.files import LogFileError
from collector.logs.judging import Judge, Requests
from collector.logs.listing import Listing
from collector.logs.log_format import PATH, USER_AGENT
from collector.logs.open_file import OpenFile
from collector.logs.parsing import LogParser, formats_for
from collector.logs.part_places import PartPlaces
from collector.logs.positions import SeenFile, before_rotation
from collector.logs.readings import status_counts
from collector.logs.time_limit import PatternTimeLimit
from collector.logs.verdicts import COUNTED, Verdict
from fivenines_core.wire.status_counts import StatusCounts
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX, OTHER

SAMPLE_BYTES = 8 * 1024 * 1024
SAMPLED_FILES_MAX = 64


class LogSample:
    """Some lines of a log. ``paths`` and ``user_agents`` are those of the requests that count, and not for printing."""

    def __init__(self, log: LoggedRequests) -> None:
        self.log = log
        self.judge = Judge(log, None, PartPlaces(HIGHEST_PARTS_MAX), PatternTimeLimit())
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
        """What counts as what."""
        return StatusCounts.summed(list(map(status_counts, self._requests)))


def sample_log(log: LoggedRequests, now: float) -> LogSample:
    """Return the newest lines of a log's files. Raises :class:`~collector.logs.files.LogFileError`."""
    sample = LogSample(log)
    with closing(Listing(log.files)) as listing:
        files = listing.look()
        if listing.problems:
            raise LogFileError(listing.problems[0])
        if listing.unmatched:
            raise LogFileError(f"no file matches {listing.unmatched[0]}")
        newest = _newest_of_each_rotation(files)[:SAMPLED_FILES_MAX]
        for seen in newest:
            sample.add(_last_lines(files[seen], seen, SAMPLE_BYTES // len(newest)), now)
        sample.file_warnings = listing.warnings[:1]  # the other rotated files mostly have the same cause
    return sample


def _newest_of_each_rotation(files: Iterable[SeenFile]) -> list[SeenFile]:
    """Return each current file, or if it has no line, the newest of its rotated ones."""
    chosen: dict[Path, SeenFile] = {}
    for seen in sorted(files, key=lambda each: -each.modified_at):
        path = Path(seen.path)
        current = path.parent / before_rotation(path.name)
        if seen.head and (path == current or current not in chosen):
            chosen[current] = seen
    return list(chosen.values())


def _last_lines(file: OpenFile, seen: SeenFile, size: int) -> str:
    """Return about ``size`` bytes. Of a compressed file these are the first, because finding its end takes long."""
    start = 0 if seen.is_packed else max(0, seen.size - size)
    offset = start
    data = b""
    while offset < start + size and (lines := file.read(offset, start + size)):
        data += lines.data
        offset = lines.offset
        if not lines.has_more:
            break
    if start:
        _, _, data = data.partition(b"\n")  # it begins within a line
    return Blocks(b"").feed(data)

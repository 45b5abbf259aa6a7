"""Read the newest lines of a log's files into a sample (shell)."""

from collections.abc import Iterable, Iterator
from contextlib import closing
from pathlib import Path

from collector.config.logs import LoggedRequests
from collector.logs.blocks import decoded, header_in
from collector.logs.files import LogFileError
from collector.logs.listing import Listing
from collector.logs.open_file import OpenFile
from collector.logs.positions import SeenFile, before_rotation
from collector.logs.reader import ValidTimes
from collector.logs.time_limit import PatternTimeLimit
from fivenines.guessing.log_sample import LogSample
from fivenines.log_report.refusal.excerpt import Excerpt

SAMPLE_BYTES = 8 * 1024 * 1024
SAMPLED_FILES_MAX = 64


def sample_log(log: LoggedRequests, now: float) -> LogSample:
    """Return the newest lines of a log's files. Raises :class:`~collector.logs.files.LogFileError`."""
    time_limit = PatternTimeLimit()
    sample = LogSample(log, time_limit)
    with closing(Listing(log.files)) as listing:
        files = listing.look()
        if listing.problems:
            raise LogFileError(listing.problems[0])
        if listing.unmatched:
            raise LogFileError(f"no file matches {listing.unmatched[0]}")
        newest = _newest_of_each_rotation(files)[:SAMPLED_FILES_MAX]
        for seen in newest:
            time_limit.begin_block()
            size = SAMPLE_BYTES // len(newest)
            start = 0 if seen.is_packed else max(0, seen.size - size)  # finding a compressed file's end takes long
            heading = header_in(files[seen].heading_before(start))
            excerpt = Excerpt(seen.path, ValidTimes(now), heading=heading, is_tail=start > 0)
            sample.add(_lines_from(files[seen], start, size), excerpt)
        sample.file_warnings = listing.warnings[:1]  # the other rotated files mostly have the same cause
    return sample


def _newest_of_each_rotation(files: Iterable[SeenFile]) -> list[SeenFile]:
    """Return each current file, or if it has no line, the newest of its rotated ones."""
    chosen: dict[Path, SeenFile] = {}
    for seen in sorted(files, key=lambda each: -each.modified_at):
        path = Path(seen.path)
        current = path.parent / before_rotation(path.name)
        # ``head`` is empty for a file without a line. The current file wins even over a rotated one that is newer.
        if seen.head and (path == current or current not in chosen):
            chosen[current] = seen
    return list(chosen.values())


def _lines_from(file: OpenFile, start: int, size: int) -> Iterator[str]:
    offset = start
    while offset < start + size and (lines := file.read(offset, start + size)):
        begins_within_a_line = offset == start and start > 0
        yield decoded(lines.data.partition(b"\n")[2] if begins_within_a_line else lines.data)
        offset = lines.offset
        if not lines.has_more:
            break

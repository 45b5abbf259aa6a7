"""Read the text of log files, and find those that are damaged or repeat the lines of another (shell)."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from functools import lru_cache
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from cfa.reports.model.period import Period
from collector.logs.blocks import Blocks
from collector.logs.files import STANDARD_INPUT, LogFileError, read_chunks
from collector.logs.positions import PACKED_SUFFIXES
from fivenines_core.wire.interval import INTERVAL_SECONDS

SMALL_BYTES = 200_000_000
"""About a million lines."""
USUAL_COMPRESSION = 10
CONVINCING_LINES = 100
"""Two servers may log a few identical health checks."""
_TAR_MARK_OFFSET = 257
_LOST_SECTOR = bytes(512)
"""What a crash or a bad disk leaves in place of lines. Fewer NUL bytes may be part of a line."""


def noting_damage(path: Path, damaged: set[Path]) -> Iterator[tuple[bytes, int]]:
    """Yield a file's chunks with their positions, and add it to ``damaged`` if it has lost lines."""
    has_text = False
    position = 0
    for chunk, position in read_chunks(path):
        # After logrotate's copytruncate, a sound file begins with NUL bytes.
        content = chunk if has_text else chunk.lstrip(b"\0")
        has_text = has_text or bool(content)
        if _LOST_SECTOR in content:
            damaged.add(path)
        yield chunk, position
    is_empty_archive = path.suffix in PACKED_SUFFIXES and not path.stat().st_size  # even one of nothing has a header
    if not has_text and (position or is_empty_archive):
        damaged.add(path)


def read_text(path: Path, chunks: Iterator[tuple[bytes, int]]) -> Iterator[tuple[str, int]]:
    """Yield the whole lines in a file's ``chunks``, many at a time, with the position in the file."""
    first, position = next(chunks, (b"", 0))
    if first.startswith(b"ustar", _TAR_MARK_OFFSET):
        raise LogFileError(f"{path} is a tar archive; unpack it with tar -xf, and name the logs in it")
    blocks = Blocks(first)
    yield blocks.feed(first), position
    for chunk, position in chunks:
        yield blocks.feed(chunk), position
    yield blocks.finish(), position


def are_quickly_read_again(paths: Collection[Path]) -> bool:
    """Return whether the files are small, and none is a pipe."""
    sizes = (path.stat().st_size * (USUAL_COMPRESSION if path.suffix in PACKED_SUFFIXES else 1) for path in paths)
    return all(map(_can_be_read_again, paths)) and sum(sizes) <= SMALL_BYTES


def _can_be_read_again(path: Path) -> bool:
    return path != STANDARD_INPUT and path.is_file()


class Overlaps:
    """Finds files that have the same lines for all the time that both cover.

    Comparing the text of all files would be slow. So only those are read again whose numbers of lines agree.
    """

    def __init__(self) -> None:
        self._lines: dict[Path, Counter[int]] = {}
        """The number of each file's lines, by the start of their interval."""

    def add(self, path: Path, ended_at: NDArray[np.float64]) -> None:
        """Add the times of some lines, of which the unknown ones are NaN."""
        intervals, counts = np.unique(np.floor(ended_at / INTERVAL_SECONDS), return_counts=True)
        is_known = ~np.isnan(intervals)
        starts = intervals[is_known].astype(np.int64) * INTERVAL_SECONDS
        lines = dict(zip(starts.tolist(), counts[is_known].tolist(), strict=True))
        self._lines.setdefault(path, Counter()).update(lines)

    def repeated(self, period: Period) -> Iterator[tuple[Path, Path, int]]:
        """Yield each file that repeats lines of another in a period, that other, and the number of those lines."""
        hashes_of = lru_cache(maxsize=2)(_hashes_of_lines)  # one file may hold the lines of many
        for path, original in self._candidates():
            lines, others = self._lines[path], self._lines[original]
            shared = lines & others
            # A file may begin or end in the middle of an interval.
            counts_agree = all(lines[start] == others[start] for start in sorted(shared)[1:-1])
            in_period = sum(count for start, count in shared.items() if period.start <= start < period.end)
            if counts_agree and in_period and _can_be_read_again(path) and _can_be_read_again(original):
                equal_lines = np.isin(hashes_of(path), hashes_of(original)).sum()
                if equal_lines >= max(shared.total(), CONVINCING_LINES):
                    yield path, original, in_period

    def _candidates(self) -> Iterator[tuple[Path, Path]]:
        """Yield each file with any that begins no later, and has as many lines in the file's first whole interval."""
        paths = (path for path, lines in self._lines.items() if len(lines) > 1)
        later = defaultdict[tuple[int, int], list[Path]](list)
        for original in sorted(paths, key=lambda path: (-min(self._lines[path]), self._lines[path].total())):
            counts = sorted(self._lines[original].items())
            yield from ((path, original) for count in counts for path in later.get(count, ()))
            later[counts[1]].append(original)


def _hashes_of_lines(path: Path) -> NDArray[np.int64]:
    lines = (line for text, _ in read_text(path, read_chunks(path)) for line in text.split("\n")[:-1])
    return np.fromiter(map(hash, lines), np.int64)

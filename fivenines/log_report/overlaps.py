"""Find the lines that two log files share, as overlapping exports do, so that they count once (shell).

Comparing the text of all files would be slow. So only those are read again whose numbers of lines agree.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.logs.files import read_chunks
from collector.logs.lines.formats import Formats
from collector.logs.lines.streams import Block, Stream
from fivenines.log_report.file_texts import can_be_read_again, read_text
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import INTERVAL_SECONDS

CONVINCING_LINES = 100
"""Two servers may log a few identical health checks."""


class Overlap(NamedTuple):
    """A file that repeats so many ``requests`` of an ``original``. ``hashes`` are those of the lines that both have."""

    path: Path
    original: Path
    requests: int
    hashes: Ints


class OverlapFinder:
    """Finds files that have the same lines for all the time that both cover."""

    def __init__(self, formats: Formats) -> None:
        self._formats = formats
        self._lines: dict[Path, Counter[int]] = {}
        """The number of each file's lines, by the start of their interval."""

    def add(self, path: Path, ended_at: NDArray[np.float64]) -> None:
        """Add the times of some lines, of which the unknown ones are NaN."""
        intervals, counts = np.unique(np.floor(ended_at / INTERVAL_SECONDS), return_counts=True)
        is_known = ~np.isnan(intervals)
        starts = intervals[is_known].astype(np.int64) * INTERVAL_SECONDS
        lines = dict(zip(starts.tolist(), counts[is_known].tolist(), strict=True))
        self._lines.setdefault(path, Counter()).update(lines)

    def find(self) -> Iterator[Overlap]:
        """Yield the overlaps. Of two files, the one that begins first is the original."""
        hashes_in = lru_cache(maxsize=2)(self._hashes_in)  # one file may hold the lines of many
        for path, original in self._candidates():
            lines, others = self._lines[path], self._lines[original]
            shared = lines & others
            # A file may begin or end in the middle of an interval.
            counts_agree = all(lines[start] == others[start] for start in sorted(shared)[1:-1])
            if counts_agree and can_be_read_again(path) and can_be_read_again(original):
                hashes = hashes_in(path)
                repeated = hashes[np.isin(hashes, hashes_in(original))]
                if len(repeated) >= max(shared.total(), CONVINCING_LINES):
                    yield Overlap(path, original, shared.total(), np.unique(repeated))

    def _candidates(self) -> Iterator[tuple[Path, Path]]:
        """Yield each file with any that begins no later, and has as many lines in the file's first whole interval."""
        paths = (path for path, lines in self._lines.items() if len(lines) > 1)
        later = defaultdict[tuple[int, int], list[Path]](list)
        for original in sorted(paths, key=lambda path: (-min(self._lines[path]), self._lines[path].total())):
            counts = sorted(self._lines[original].items())
            yield from ((path, original) for count in counts for path in later.get(count, ()))
            later[counts[1]].append(original)

    def _hashes_in(self, path: Path) -> Ints:
        stream = Stream(self._formats)
        blocks = (block for text, _ in read_text(path, read_chunks(path)) for block in stream.blocks(text))
        return np.concatenate([_hashes_of(_lines_of(block)) for block in blocks])


def without_repeats(block: Block, overlaps: Sequence[Overlap]) -> Block:
    """Blank the lines of a block that are in the ``overlaps`` of its file. The other lines so keep their numbers."""
    if not overlaps:
        return block
    lines = _lines_of(block)
    hashes = _hashes_of(lines)
    is_repeated = np.zeros(len(lines), np.bool_)
    for overlap in overlaps:
        nearest = overlap.hashes.searchsorted(hashes).clip(max=len(overlap.hashes) - 1)
        is_repeated |= overlap.hashes[nearest] == hashes
    kept = ("" if is_repeat else line for line, is_repeat in zip(lines, is_repeated.tolist(), strict=True))
    return block._replace(text="".join(f"{line}\n" for line in kept))


def _lines_of(block: Block) -> list[str]:
    return block.text.split("\n")[:-1]


def _hashes_of(lines: Sequence[str]) -> Ints:
    return np.fromiter(map(hash, lines), np.int64, len(lines))

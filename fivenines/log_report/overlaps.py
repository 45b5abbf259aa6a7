"""Find the lines that two log files share, as overlapping exports do, so that they count once (pure)."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import combinations
from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.logs.lines.streams import Block
from fivenines_core.wire.arrays import Ints, Mask
from fivenines_core.wire.interval import INTERVAL_SECONDS

CONVINCING_LINES = 100
"""Two servers may log a few identical lines, such as a monitor's."""
LEAST_SHARE = 0.9
"""Not all lines are equal, since an export may be cut in the middle of a line, or of an interval."""


class Overlap(NamedTuple):
    """A file that repeats so many ``requests`` of an ``original``, in the lines with these sorted ``hashes``."""

    path: Path
    original: Path
    requests: int
    hashes: Ints


class OverlapFinder:
    """Finds two files that share nearly as many lines as their numbers of requests in each interval allow."""

    def __init__(self) -> None:
        self._requests = defaultdict[Path, Counter[int]](Counter)
        """The number of each file's requests, by the number of their interval."""
        self._hashes = defaultdict[Path, list[Ints]](list)
        """The hashes of the lines of each block of a file."""

    def add(self, path: Path, block: Block, ended_at: NDArray[np.float64]) -> None:
        """Add a block, with the times of its requests, of which the unknown ones are NaN."""
        known_times = ended_at[~np.isnan(ended_at)].astype(np.int64)
        if not known_times.size:
            return
        intervals, counts = np.unique(known_times // INTERVAL_SECONDS, return_counts=True)
        self._requests[path].update(dict(zip(intervals.tolist(), counts.tolist(), strict=True)))
        self._hashes[path].append(_hashes_of(_lines_of(block)))

    def find(self) -> Iterator[Overlap]:
        """Yield the overlaps. Of two files, the one that begins first is the original."""
        recurring = self._recurring_lines()
        earliest_first = sorted(recurring, key=lambda path: (min(self._requests[path]), -self._requests[path].total()))
        for original, path in combinations(earliest_first, 2):
            possible = (self._requests[original] & self._requests[path]).total()
            if possible < CONVINCING_LINES:
                continue
            repeated = recurring[path][np.isin(recurring[path], recurring[original])]
            if len(repeated) >= max(LEAST_SHARE * possible, CONVINCING_LINES):
                yield Overlap(path, original, min(possible, len(repeated)), np.unique(repeated))

    def _recurring_lines(self) -> dict[Path, Ints]:
        """Return for each file the lines that are in any other too, if they are many. Usually no file has them."""
        if not self._hashes:
            return {}
        by_file = {path: np.concatenate(blocks) for path, blocks in self._hashes.items()}
        hashes = np.concatenate([np.unique(each) for each in by_file.values()])
        hashes.sort()
        in_several = hashes[1:][hashes[1:] == hashes[:-1]]
        recurring = {path: each[_are_among(each, in_several)] for path, each in by_file.items()}
        return {path: each for path, each in recurring.items() if len(each) >= CONVINCING_LINES}


def without_repeats(block: Block, overlaps: Sequence[Overlap]) -> Block:
    """Blank the lines of a block that are in the ``overlaps`` of its file. The other lines so keep their numbers."""
    if not overlaps:
        return block
    lines = _lines_of(block)
    hashes = _hashes_of(lines)
    is_repeated = np.any([_are_among(hashes, overlap.hashes) for overlap in overlaps], axis=0)
    kept = ("" if is_repeat else line for line, is_repeat in zip(lines, is_repeated.tolist(), strict=True))
    return block._replace(text="".join(f"{line}\n" for line in kept))


def _are_among(hashes: Ints, sorted_hashes: Ints) -> Mask:
    """Mark the ``hashes`` that are among the sorted ones. ``np.isin`` would sort those again at each call."""
    return sorted_hashes.searchsorted(hashes, "left") < sorted_hashes.searchsorted(hashes, "right")


def _lines_of(block: Block) -> list[str]:
    return block.text.split("\n")[:-1]


def _hashes_of(lines: Sequence[str]) -> Ints:
    return np.fromiter(map(hash, lines), np.int64, len(lines))

"""Read the text of log files, and find those that repeat the end of another (shell)."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from operator import eq
from pathlib import Path

from collector.logs.blocks import Blocks
from collector.logs.files import STANDARD_INPUT, LogFileError, read_chunks
from collector.logs.positions import PACKED_SUFFIXES
from collector.logs.twins import CONVINCING_BYTES

SMALL_BYTES = 200_000_000
"""About a million lines."""
USUAL_COMPRESSION = 10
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


class FileEnds:
    """The length of each file's text, and its last characters."""

    def __init__(self) -> None:
        self._characters = Counter[Path]()
        self._ends = defaultdict[Path, str](str)

    def add(self, path: Path, text: str) -> None:
        """Take in the next text of a file."""
        self._characters[path] += len(text)
        self._ends[path] = (self._ends[path] + text[-CONVINCING_BYTES:])[-CONVINCING_BYTES:]

    def repeated(self) -> Iterator[tuple[Path, Path, int]]:
        """Yield each file that only repeats the end of another, as Plesk's ``.webstat`` does, that other, and its lines."""
        longest_by_end: dict[str, Path] = {}
        for path, characters in self._characters.most_common():
            # A short file may hold nothing but health checks.
            if not _can_be_read_again(path) or characters < CONVINCING_BYTES:
                continue
            longest = longest_by_end.setdefault(self._ends[path], path)
            # Two servers' files may both end with a night of equal health checks, so all lines are compared.
            end_of_longest = _lines_of(longest, start=self._characters[longest] - characters)
            if path != longest and all(map(eq, _lines_of(path), end_of_longest)):
                yield path, longest, sum(1 for _ in _lines_of(path))


def _lines_of(path: Path, start: int = 0) -> Iterator[str]:
    """Yield a file's lines, from the character with the index ``start``."""
    for text, _ in read_text(path, read_chunks(path)):
        yield from text[start:].split("\n")[:-1]
        start = max(0, start - len(text))

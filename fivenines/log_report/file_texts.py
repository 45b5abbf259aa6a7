"""Read the text of log files, and find those that are damaged (shell)."""

from collections.abc import Collection, Iterator
from pathlib import Path

from collector.logs.blocks import Blocks
from collector.logs.files import STANDARD_INPUT, LogFileError, read_chunks
from collector.logs.positions import PACKED_SUFFIXES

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


def are_small(paths: Collection[Path]) -> bool:
    """Return whether the files are known to be small, which a pipe is not."""
    sizes = (path.stat().st_size * (USUAL_COMPRESSION if path.suffix in PACKED_SUFFIXES else 1) for path in paths)
    return all(map(can_be_read_again, paths)) and sum(sizes) <= SMALL_BYTES


def can_be_read_again(path: Path) -> bool:
    """Return False for a pipe."""
    return path != STANDARD_INPUT and path.is_file()

"""Read the text of log files, and find those that are damaged (shell)."""

from collections.abc import Collection, Iterator
from pathlib import Path

from collector.logs.blocks import Blocks
from collector.logs.damage import Damage
from collector.logs.files import STANDARD_INPUT, LogFileError, read_chunks
from collector.logs.positions import PACKED_SUFFIXES

SMALL_BYTES = 200_000_000
"""About a million lines."""
USUAL_COMPRESSION = 10
_TAR_MARK_OFFSET = 257


def noting_damage(path: Path, damage: Damage) -> Iterator[tuple[bytes, int]]:
    """Yield a file's chunks with their positions, cut at its damaged places."""
    position = 0
    for chunk, position in read_chunks(path):
        yield from ((part, position) for part in damage.cut(path, chunk))
    is_empty_archive = path.suffix in PACKED_SUFFIXES and not path.stat().st_size  # even one of nothing has a header
    if position or is_empty_archive:
        damage.require_text(path)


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

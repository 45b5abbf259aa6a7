"""Recognise a log file after it has been renamed, copied or compressed, so that no line is read twice (pure).

Names and inodes change in a rotation, and are used again. So a file is known by its *head*: the checksums of its first
lines. A *position* says how far the content with one head has been read, in whichever file that is now.

A file that is emptied and gets the same head again is either being copied over itself, or its server always begins with
the same banner. Its *marks*, the checksums of its first 64 kB in pieces, tell which.
"""

import re
import zlib
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from functools import lru_cache
from itertools import pairwise
from typing import NamedTuple

import msgspec

from fivenines_core.model.grouping import group_by

HEAD_LINES = 16
HEAD_BYTES = 128 * 1024
WHOLE = 2**62
"""The offset at the end of a compressed file, whose length is known only by unpacking it."""
PACKED_SUFFIXES = (".gz", ".bz2", ".xz", ".zst")
MARKED_BYTES = 64 * 1024
_MARKED_OFFSETS = (0, 512, 768, 1024, 1536, 2048, 3072, 4096, 6144, 8192, 12_288, 16_384, 32_768, MARKED_BYTES)

_NUMBER_OR_DATE = r"\.[0-9]{1,3}|[._-][0-9]{4}-?[0-9]{2}-?[0-9]{2}(?:[._:T-]?[0-9])*(?:-size|-time)?"
_ROTATED = re.compile(rf"(?:(?:{_NUMBER_OR_DATE})(?P<extension>\.(?:log|json|txt))?)?(?:\.(?:gz|bz2|xz|zst))?$")
"""What rotation adds to a name: a number or a date, perhaps before the extension, and the suffix of a compression."""

Head = tuple[int, ...]
Marks = tuple[int, ...]


def head_of(first_bytes: bytes) -> Head:
    """Return the head of a file that begins with these bytes. It is empty until a line is complete."""
    *lines, rest = first_bytes[:HEAD_BYTES].split(b"\n", HEAD_LINES)
    if len(rest) == HEAD_BYTES:  # an endless first line must not hide those behind it
        lines = [rest]
    return tuple(map(zlib.crc32, lines))


def marks_of(first_bytes: bytes) -> Marks:
    """Return the marks of a file that begins with these bytes."""
    pieces = (first_bytes[start:end] for start, end in pairwise(_MARKED_OFFSETS) if end <= len(first_bytes))
    return tuple(map(zlib.crc32, pieces))


def agree(one: Marks, other: Marks) -> bool:
    """Return whether two files have the same marks as far as both go."""
    return one[: len(other)] == other[: len(one)]


def begin_alike(one: Head, other: Head) -> bool:
    """Return whether two files have lines, and the same ones as far as both go."""
    shared = min(len(one), len(other))
    return shared > 0 and one[:shared] == other[:shared]


@lru_cache(maxsize=16_384)  # each round asks for each file many times
def before_rotation(name: str) -> str:
    """Return ``access.log`` for ``access.log.2.gz``, ``access.log-20260131`` or ``access-2026-01-31.log``."""
    return _ROTATED.sub(r"\g<extension>", name, count=1)


class SeenFile(NamedTuple):
    """A file as it is now. ``is_packed`` means compressed.

    ``is_listed`` is false if the log's patterns no longer find it, so that it can be read only because it is still
    open.
    """

    path: str
    inode: int
    size: int
    modified_at: float
    head: Head
    is_packed: bool = False
    is_listed: bool = True
    marks: Marks = ()

    @property
    def origin(self) -> str:
        """Its path before any rotation."""
        return before_rotation(self.path)


class Position(msgspec.Struct, frozen=True, array_like=True):
    """The ``offset`` up to which a file has been read. The bytes before ``past_end`` predate the start of counting.

    ``origin``, ``inode`` and ``size`` are those of the file in which it was last found. ``missing_since`` is set while
    it is found in none. ``finished_size`` is the size that a compressed file had when its end was last reached.

    It ``may_grow`` if its file was the current one when the log was last up to date. If the rest of such a file cannot
    be found, the time in which it may have got further lines is ``skipped``.
    """

    head: Head
    origin: str
    inode: int
    size: int
    offset: int
    past_end: int
    missing_since: float | None = None
    marks: Marks = ()
    finished_size: int | None = None
    may_grow: bool = False
    skipped: tuple[float, float] | None = None

    def found_in(self, file: SeenFile) -> Position:
        """Return this position with what its file is now."""
        # While a log is copied over itself, only a backup such as access.log.bak may have its lines. The position then
        # keeps its origin, so that it prefers the log itself once that has them again.
        is_backup = file.origin.startswith(self.origin)
        return msgspec.structs.replace(
            self,
            head=max(self.head, file.head, key=len),  # it grows with a young file
            marks=max(self.marks, file.marks, key=len) if agree(self.marks, file.marks) else file.marks,
            origin=self.origin if is_backup else file.origin,
            inode=file.inode,
            size=file.size,
            missing_since=None,
        )


def find_again(positions: Mapping[str, Position], files: Collection[SeenFile]) -> dict[str, SeenFile]:
    """Return the file of each position that has one, by the position's name.

    All pairs of a position and a file that could hold its content are ranked. The best pairs are taken first, and no
    two positions get the same file.
    """
    current = _current_paths(files)
    by_first_line = group_by(files, lambda file: file.head[:1])
    pairs = [
        (_rank(file, position), name, file)
        for name, position in positions.items()
        for file in by_first_line.get(position.head[:1], ())
        if begin_alike(position.head, file.head)
        and not _has_started_over(file, position)
        and (file.inode == position.inode or not _is_from_another_log(file, position.origin, current))
    ]
    found: dict[str, SeenFile] = {}
    taken: set[SeenFile] = set()
    for _, name, file in sorted(pairs):
        if name not in found and file not in taken:
            found[name] = file
            taken.add(file)
    return found


def _rank(file: SeenFile, position: Position) -> tuple[bool, ...]:
    """Return a key that sorts the best file for a position first.

    A compressed file ranks lower because it may still be being written, and a deleted one because another may have
    replaced it. A truncated one ranks below the copy that rotation has made of it.
    """
    is_truncated = _is_same_current_file(file, position) and file.size < position.size
    return (
        file.origin != position.origin,
        is_truncated,
        file.is_packed,
        not file.is_listed,
        file.inode != position.inode,
    )


def _has_started_over(file: SeenFile, position: Position) -> bool:
    """Return whether the position's file was emptied, and has other lines now behind the same head."""
    return _is_same_current_file(file, position) and not agree(file.marks, position.marks)


def _is_same_current_file(file: SeenFile, position: Position) -> bool:
    return file.inode == position.inode and not is_rotated(file)


def _current_paths(files: Collection[SeenFile]) -> set[str]:
    return {file.path for file in files if not is_rotated(file)}


def _is_from_another_log(file: SeenFile, origin: str, current: set[str]) -> bool:
    """Return whether a file belongs to another server's log, which may begin with the same health checks."""
    is_named_alike = file.origin.startswith(origin) or origin.startswith(file.origin)  # as access.log.bak is
    # The logs are separate only if each still has a current file. Otherwise one may have been renamed to the other.
    return not is_named_alike and {file.origin, origin} <= current


def new_files(files: Collection[SeenFile], known: Collection[SeenFile]) -> Iterator[SeenFile]:
    """Yield the files that have lines, and are neither known nor the copy of another."""
    current = _current_paths(files)
    originals = defaultdict(list)
    for file in known:
        originals[file.head[:1]].append(file)
    for file in sorted(set(files).difference(known), key=_originals_first):
        if file.head and not any(_is_copy(file, original, current) for original in originals[file.head[:1]]):
            originals[file.head[:1]].append(file)
            yield file


def _originals_first(file: SeenFile) -> tuple[int, bool, bool, str]:
    # If a file that has only its header came first, all its predecessors would seem to be copies of it.
    return -len(file.head), file.is_packed, is_rotated(file), file.path


def _is_copy(file: SeenFile, original: SeenFile, current: set[str]) -> bool:
    if _is_from_another_log(file, original.origin, current) or not agree(file.marks, original.marks):
        return False
    is_backup = file.path != original.origin and file.path.startswith(original.origin)
    return (is_rotated(file) or is_backup) and begin_alike(file.head, original.head)


def is_rotated(file: SeenFile) -> bool:
    """Return whether a file's name shows that it is no longer the current one."""
    return not file.is_listed or file.origin != file.path

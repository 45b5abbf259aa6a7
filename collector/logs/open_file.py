"""Read whole lines at any offset of one log file, which may be compressed, or be truncated meanwhile (shell).

*Packed* means compressed, and offsets in such a file count its unpacked bytes. A file's *head* and *marks* are
checksums of its beginning, by which :mod:`collector.logs.positions` recognises it. A *heading* is a line that names the
fields.
"""

import os
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from collector.logs.files import BLOCK_BYTES, LogFileError, explaining_errors, refuse_zip
from collector.logs.headings import Headings, csv_header_of, first_line_of
from collector.logs.lines.wrappers import LINE_LENGTH_MAX
from collector.logs.packed_file import PackedFile
from collector.logs.positions import (
    HEAD_BYTES,
    HEAD_LINES,
    MARKED_BYTES,
    PACKED_SUFFIXES,
    WHOLE,
    SeenFile,
    before_rotation,
    begin_alike,
    head_of,
    marks_of,
)
from collector.logs.unpacking import MAGIC_BYTES, DamagedError, ExpansionError, compression_of

SKIPPED_BLOCKS_AT_ONCE = 16
"""Finding an offset in a large compressed file takes long, and must not hold up the current one."""
TRIED_BYTES = 6 * 1024
"""This much of a compressed file is unpacked at once, so that a decompression bomb is refused before any parsing."""
WRITING_SECONDS = 3600
"""A current compressed file that has changed within this time is taken to be still written to."""


class Lines(NamedTuple):
    """Whole lines, and the ``offset`` at which to go on."""

    data: bytes
    offset: int
    has_more: bool


class OpenFile:
    """A file that stays open, and so can be finished after it has been moved away or deleted.

    Its methods raise :class:`~collector.logs.files.LogFileError`.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.listed_as = path
        """Its path in the listing. A rotated file beside a link's target is listed as if it lay beside the link."""
        with explaining_errors(path):
            self._file = path.open("rb", buffering=0)
        status = os.fstat(self._file.fileno())
        self.key = (status.st_dev, status.st_ino)
        self._seen = SeenFile(str(path), status.st_ino, size=0, modified_at=0.0, head=())
        self.refusal: str | None = None
        """Why the content cannot be followed. It holds until the file changes."""
        self._first_line = b""
        self._csv_header = ""
        self._headings = Headings()
        self._packed: PackedFile | None = None
        self._packed_for_headings: PackedFile | None = None
        """A second reader, because going back for a heading would make the first one unpack the file anew."""

    def close(self) -> None:
        """Close the file."""
        self._file.close()

    def look(self, *, is_listed: bool) -> SeenFile:
        """Return what the file is now. ``is_listed`` says whether the log's patterns still find it."""
        with explaining_errors(self.path):
            status = os.fstat(self._file.fileno())
            if (status.st_size, status.st_mtime) != (self._seen.size, self._seen.modified_at):
                self._seen = self._examine(status)
                if os.fstat(self._file.fileno()).st_size < status.st_size:
                    # It has just been truncated. With the old size, the new lines would seem truncated and be read twice.
                    return self.look(is_listed=is_listed)
        if self.refusal:
            raise LogFileError(f"{self.path} {self.refusal}")
        if (self._seen.path, self._seen.is_listed) != (str(self.listed_as), is_listed):
            self._seen = self._seen._replace(path=str(self.listed_as), is_listed=is_listed)
        return self._seen

    def _examine(self, status: os.stat_result) -> SeenFile:
        """Take in a change of the file."""
        marked = self._read_plain(min(status.st_size, MARKED_BYTES), 0)
        refuse_zip(marked, self.path)
        self._renew_packed(marked[:MAGIC_BYTES], status.st_size)
        self.refusal = None
        try:
            first_bytes = self._first_bytes(status.st_size)
        except ExpansionError as error:  # it is remembered, since finding it out in each round would be costly
            first_bytes = b""
            self.refusal = str(error)
        if b"\n" not in first_bytes and b"\r" in first_bytes.rstrip(b"\r\0"):
            self.refusal = "ends its lines with carriage returns only; have the server write line feeds"
        self._first_line = first_line_of(first_bytes)
        self._csv_header = csv_header_of(first_bytes)
        seen = SeenFile(str(self.listed_as), status.st_ino, status.st_size, status.st_mtime, head_of(first_bytes))
        if seen.size < self._seen.size or not begin_alike(seen.head, self._seen.head):
            self._headings = Headings()
        return seen._replace(is_packed=True) if self._packed else seen._replace(marks=marks_of(marked))

    def _renew_packed(self, magic: bytes, size: int) -> None:
        """Keep the readers of a compressed file if it has only grown, or else replace them. A plain file has none."""

        def renewed(packed: PackedFile | None) -> PackedFile | None:
            if packed and packed.grow_to(size):
                return packed
            compression = compression_of(magic)
            return PackedFile(self._file.fileno(), compression, size) if compression else None

        self._packed = renewed(self._packed)
        self._packed_for_headings = renewed(self._packed_for_headings)

    def _first_bytes(self, size: int) -> bytes:
        if self._packed is None:
            return _first_lines(self._read_plain, self._after_hole(0))
        self._packed.up_to(min(size, TRIED_BYTES)).end_of_lines()  # only to raise an error if it expands too far
        return _first_lines(self._packed.up_to(size).read, 0)

    def _read_plain(self, size: int, offset: int) -> bytes:
        return os.pread(self._file.fileno(), size, offset)

    def bytes_at(self, size: int, offset: int) -> bytes:
        """Return some bytes of a plain file, or none after an error, which reading its lines will report."""
        with suppress(OSError):
            return self._read_plain(size, offset)
        return b""

    def _after_hole(self, offset: int) -> int:
        """Skip the zeros of a file that was truncated while its server kept its position."""
        with suppress(OSError):
            return os.lseek(self._file.fileno(), offset, os.SEEK_DATA)
        return offset

    def end_of_lines(self) -> int:
        """Return the offset after the last whole line, or ``WHOLE`` for an archive, which would have to be unpacked."""
        if self._packed:
            if self._is_being_written():
                with suppress(LogFileError):  # it is reported when the file is read
                    return self.end_of_packed_lines(self._seen.size)
            return WHOLE
        start = max(0, self._seen.size - LINE_LENGTH_MAX)
        with explaining_errors(self.path):
            return start + self._read_plain(self._seen.size - start, start).rfind(b"\n") + 1

    def end_of_packed_lines(self, size: int) -> int:
        """Return the offset after the last whole line that a compressed file had at this size."""
        assert self._packed is not None
        with explaining_errors(self.path):
            return self._packed.up_to(size).end_of_lines()

    def _is_being_written(self) -> bool:
        name = self.path.stem if self.path.suffix in PACKED_SUFFIXES else self.path.name
        return before_rotation(name) == name and time.time() - self._seen.modified_at < WRITING_SECONDS

    def heading_before(self, offset: int) -> bytes:
        """Return the line that may name the fields at an offset: the latest header, or else the file's first."""
        if offset == 0:
            return b""
        if not (self._csv_header or self._first_line.startswith(b"#")):
            return self._first_line
        packed = self._packed_for_headings
        with explaining_errors(self.path):
            heading = self._headings.before(offset, packed.read if packed else self._read_plain, self._csv_header)
        if packed:
            packed.forget_before(offset - 1)
        return heading

    def read(self, offset: int, end: int = WHOLE) -> Lines | None:
        """Return the next lines between two offsets, or None if the file has been truncated since :meth:`look`."""
        with explaining_errors(self.path):
            if self._packed:
                return self._read_packed(self._packed, offset, end)
            start = self._after_hole(offset)
            wanted = max(0, min(end, self._seen.size) - start)
            data = self._read_plain(min(wanted, BLOCK_BYTES), start)
            head = head_of(self._first_bytes(self._seen.size))
            return _whole_lines(data, start) if begin_alike(head, self._seen.head) else None

    def _read_packed(self, packed: PackedFile, offset: int, end: int) -> Lines:
        # If the offset is far ahead, unpack only as far as a stopover, and let the caller ask again.
        stopover = packed.unpacker.unpacked_bytes + SKIPPED_BLOCKS_AT_ONCE * BLOCK_BYTES
        if stopover < offset and packed.read(1, stopover):
            return Lines(b"", offset, has_more=True)
        size = min(end - offset, BLOCK_BYTES)
        data = packed.read(size, offset)
        if len(data) < size and packed.unpacker.is_within_frame and not self._is_being_written():
            raise DamagedError
        lines = _whole_lines(data, offset)
        packed.forget_before(lines.offset)
        return lines

    def fraction_before(self, offset: int) -> float:
        """Return about how much of the file has been read, if reading has just reached this offset."""
        return min(1.0, (self._packed.unpacker.packed_bytes if self._packed else offset) / max(1, self._seen.size))


def _first_lines(read: Callable[[int, int], bytes], offset: int) -> bytes:
    """Return enough of a file's beginning for its head."""
    first_bytes = b""
    while len(first_bytes) < HEAD_BYTES and first_bytes.count(b"\n") < HEAD_LINES and (data := read(8192, offset)):
        offset += len(data)
        # Leading zeros, which a truncation may leave, are dropped. A whole block of them is compared, which is faster.
        if first_bytes or data != bytes(len(data)):
            first_bytes = (first_bytes + data).lstrip(b"\0")
    return first_bytes


def _whole_lines(data: bytes, offset: int) -> Lines:
    has_more = len(data) == BLOCK_BYTES
    length = data.rfind(b"\n") + 1
    if has_more and not length:
        # The block is part of one endless line. Only half of it is skipped, so that the rest is still too long to be
        # parsed. Otherwise the line's end could pass for a request.
        return Lines(b"", offset + BLOCK_BYTES // 2, has_more)
    return Lines(data[:length], offset + length, has_more)

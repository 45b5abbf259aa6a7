"""The write-ahead log of the bulk counters, which the alarm engine also reads as its feed (shell).

Each frame of counts is also a feed entry, and has a sequential number, its *cursor*.

The log is split into segment files, ``log-<number>.bin``. Each is a sequence of records: ``magic "5NL1", u32 crc, u64
length, u64 durable``, followed by one frame. ``durable`` is the number of bytes of the segment that were already synced
when the record was written.

That field distinguishes a crash from corruption. A crash can only leave unsynced bytes incomplete, and those are
truncated at startup. If a later record shows that an unreadable record had been synced, the file is corrupt: the log
raises an error and truncates nothing.

Only :meth:`CounterLog.read` may be called from another thread.
"""

import os
import struct
import zlib
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from collector.ledger.file import LedgerError
from fivenines_core.dynamodb.column_batch import MAX_HEADER_BYTES, PREFIX, FeedHeader, decode_header
from fivenines_core.io.durable_files import make_folder, sync_data, sync_folder

MAGIC = b"5NL1"
RECORD = struct.Struct("<4sIQQ")
SEGMENT_BYTES = 64 * 1024 * 1024
LENGTH_MAX = 1 << 30


@dataclass(slots=True)
class Segment:
    """One file of the log, with the cursor and position of each feed entry in it."""

    number: int
    path: Path
    size: int = 0
    cursors: list[int] = field(default_factory=list)
    spans: list[tuple[int, int]] = field(default_factory=list)
    """Offset and length of each entry's frame."""


class CounterLog:
    """The log segments in a folder; records are appended to the newest."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        make_folder(folder)
        paths = sorted(folder.glob("log-*.bin"))
        self.segments = [Segment(int(path.stem[4:]), path, path.stat().st_size) for path in paths]
        self._file: int | None = None

    def close(self) -> None:
        """Close the open segment."""
        if self._file is not None:
            os.close(self._file)
            self._file = None

    @property
    def size(self) -> int:
        """The total bytes of all segments."""
        return sum(segment.size for segment in self.segments)

    def size_since(self, number: int) -> int:
        """Return the bytes of the segments from ``number`` on, which a restart would have to replay."""
        return sum(segment.size for segment in self.segments if segment.number >= number)

    # --- replay -------------------------------------------------------------------------------------------------------

    def replay(self, first: int) -> Iterator[bytes]:
        """Yield the frames of the segments from ``first`` on, in order, and truncate a torn tail of the last one.

        Older segments are only indexed for the feed. Raises :class:`LedgerError` when the log is damaged.
        """
        for segment in list(self.segments):
            if segment.number < first:
                _index_segment(segment)
            else:
                yield from self._replay(segment, is_last=segment is self.segments[-1])

    def _replay(self, segment: Segment, *, is_last: bool) -> Iterator[bytes]:
        data = segment.path.read_bytes()
        segment.cursors, segment.spans = [], []
        offset = 0
        while offset < len(data):
            length = read_record_length(data, offset)
            if length is None:
                if not is_last or is_damage(data, offset):
                    raise LedgerError(
                        f"{segment.path} is damaged at byte {offset}: move the folder of counters away and restore it from a copy"
                    )
                os.truncate(segment.path, offset)
                segment.size = offset
                break
            begin = offset + RECORD.size
            frame = data[begin : begin + length]
            _index_entry(segment, frame, begin)
            yield frame
            offset = begin + length

    # --- writing ----------------------------------------------------------------------------------------------------------------

    def roll(self) -> int:
        """Start a new segment and return its number."""
        self.close()
        number = self.segments[-1].number + 1 if self.segments else 1
        segment = Segment(number, self._folder / f"log-{number:010d}.bin")
        self._file = os.open(segment.path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_APPEND, 0o600)
        sync_folder(self._folder)
        self.segments.append(segment)
        return number

    def append(self, frames: Sequence[bytes]) -> None:
        """Write and sync ``frames``. After ``OSError`` none of them counts: call :meth:`repair` before writing again."""
        if self._file is None or self.segments[-1].size >= SEGMENT_BYTES:
            self.roll()
        segment = self.segments[-1]
        assert self._file is not None
        offset = segment.size
        for frame in frames:
            record = RECORD.pack(MAGIC, _checksum(frame, segment.size), len(frame), segment.size)
            _write_all(self._file, record)
            _write_all(self._file, frame)
        sync_data(self._file)
        for frame in frames:
            _index_entry(segment, frame, offset + RECORD.size)
            offset += RECORD.size + len(frame)
        segment.size = offset

    def repair(self) -> None:
        """Close the newest segment, and truncate whatever a failed :meth:`append` left in it."""
        self.close()
        if self.segments:
            os.truncate(self.segments[-1].path, self.segments[-1].size)

    def drop(self, *, before: int, keep_bytes: int) -> None:
        """Delete the oldest segments below ``before`` while the log exceeds ``keep_bytes``."""
        while len(self.segments) > 1 and self.segments[0].number < before and self.size > keep_bytes:
            self.segments[0].path.unlink(missing_ok=True)
            self.segments = self.segments[1:]

    # --- the feed -----------------------------------------------------------------------------------------------------------------

    def oldest(self) -> int | None:
        """Return the oldest cursor that can still be read."""
        return next((segment.cursors[0] for segment in self.segments if segment.cursors), None)

    def read(self, after: int, max_bytes: int) -> bytes:
        """Return the concatenated entries after the cursor ``after``: up to ``max_bytes``, but at least one if any."""
        entries: list[bytes] = []
        size = 0
        for segment in self.segments:
            if not segment.cursors or segment.cursors[-1] <= after:
                continue
            first = bisect_right(segment.cursors, after)
            with segment.path.open("rb", buffering=0) as file:
                for offset, length in segment.spans[first:]:
                    if entries and size + length > max_bytes:
                        return b"".join(entries)
                    entries.append(os.pread(file.fileno(), length, offset))
                    size += length
        return b"".join(entries)


def _checksum(frame: bytes | memoryview, durable: int) -> int:
    return zlib.crc32(frame, zlib.crc32(durable.to_bytes(8, "little")))


def read_record_length(data: bytes, at: int) -> int | None:
    """Return the frame length of the record at offset ``at``; None if there is no intact record."""
    if len(data) - at < RECORD.size:
        return None
    magic, crc, length, durable = RECORD.unpack_from(data, at)
    begin = at + RECORD.size
    if magic != MAGIC or length > LENGTH_MAX or begin + length > len(data):
        return None
    return length if _checksum(memoryview(data)[begin : begin + length], durable) == crc else None


def is_damage(data: bytes, at: int) -> bool:
    """Return whether an intact later record shows that the bytes at ``at`` were already durable, so not torn."""
    offset = data.find(MAGIC, at + 1)
    while offset >= 0:
        if read_record_length(data, offset) is not None:
            *_, durable = RECORD.unpack_from(data, offset)
            if durable > at:
                return True
        offset = data.find(MAGIC, offset + 1)
    return False


def _index_segment(segment: Segment) -> None:
    """Index the feed entries of a segment that a checkpoint covers, reading only their headers."""
    segment.cursors, segment.spans = [], []
    with segment.path.open("rb") as file:
        offset = 0
        while offset + RECORD.size <= segment.size:
            head = os.pread(file.fileno(), RECORD.size + PREFIX.size + MAX_HEADER_BYTES, offset)
            magic, _, length, _ = RECORD.unpack_from(head)
            if magic != MAGIC or offset + RECORD.size + length > segment.size:
                raise LedgerError(
                    f"{segment.path} is damaged at byte {offset}: move it away; the feed then begins after it"
                )
            _index_entry(segment, head[RECORD.size :], offset + RECORD.size, length)
            offset += RECORD.size + length


def _index_entry(segment: Segment, frame: bytes, offset: int, length: int | None = None) -> None:
    header = decode_header(frame)
    if isinstance(header, FeedHeader):
        # Append the span first: a feed reader on another thread finds entries by their cursor.
        segment.spans.append((offset, len(frame) if length is None else length))
        segment.cursors.append(header.cursor)


def _write_all(file: int, data: bytes) -> None:
    view = memoryview(data)
    while view:
        view = view[os.write(file, view) :]

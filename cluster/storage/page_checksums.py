"""Detect disk corruption below SQLite, with a checksum on every database page and every frame of its log (shell).

The *log* here is SQLite's own write-ahead log. A *frame* of it is a header and one page. A checkpoint copies the frames
into the database file, and the log then restarts with new *salts*, bytes that identify its generation. A page or frame
is *sound* if it matches its checksum.

As in SQLite's "checksum VFS" (sqlite.org/cksumvfs.html), the last eight bytes of each page hold a checksum, which is
filled in (*stamped*) on writing and verified on reading. This module goes further in three ways:

* Frames are verified with their headers, and on every read, not only when the log is opened.
* The checksum includes the page's number, which detects a page that was written to the wrong place.
* SQLite silently treats the first bad frame as the end of its log. After a checkpoint that is dangerous: older pages in
  the log would hide newer ones in the file. So we keep a small *mark* file, ``<name>-mark``. Before a checkpoint it
  records how many frames are durable, and before the log restarts, that all were copied. :func:`inspect` uses it to
  recognise a log that has lost frames, and one that is obsolete.

:class:`PageLayer` and :class:`LogLayer` are mixins over ``raw_read`` and ``raw_write``, so that real and simulated
files share them.
"""

import struct
import zlib
from collections.abc import Buffer, Callable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

import apsw

PAGE_BYTES = 4096
RESERVED_BYTES = 8
LOG_HEADER_BYTES = 32
FRAME_HEADER_BYTES = 24
FRAME_BYTES = FRAME_HEADER_BYTES + PAGE_BYTES
_BODY_BYTES = PAGE_BYTES - RESERVED_BYTES
_BLANK_CHECKSUM = bytes(RESERVED_BYTES)
_STAMP = struct.Struct(">II")
_MARK = struct.Struct(">8sII")
_ALL_ONES = 0xFFFFFFFF
_LOG_SALTS = slice(16, 24)
_FRAME_SALTS = slice(8, 16)
# SQLite's file format, §4.1: the log's header is eight big-endian words, the last two a checksum of those before.
# The first word is a magic number, which gives the byte order in which the checksum reads the words.
_WORDS = {0x377F0682: struct.Struct("<6I"), 0x377F0683: struct.Struct(">6I")}


class DatabaseDamaged(apsw.CorruptError):
    """A database has lost data that was durable, and must not be opened."""


class UnknownLog(Exception):
    """This SQLite version accesses its log in a way that we do not support. Not an apsw.Error: nothing is damaged."""


class PageDamaged(apsw.IOError):
    """A page does not match its checksum. The exception passes through SQLite to the caller."""

    def __init__(self, what: str) -> None:
        super().__init__(what)
        self.result = apsw.SQLITE_IOERR
        self.extendedresult = apsw.SQLITE_IOERR_DATA


def _stamp(data: bytes | memoryview, seed: int) -> bytes:
    """Return a page's eight checksum bytes: a CRC-32 and its complement. Zeroed bytes therefore never match."""
    checksum = zlib.crc32(data, seed)
    return _STAMP.pack(checksum, checksum ^ _ALL_ONES)


def stamped_page(page: bytes, number: int) -> bytes:
    """Return page ``number`` (from 1) with its checksum."""
    body = page[:_BODY_BYTES]
    return body + _stamp(body, number)


def sound_page(page: bytes, number: int) -> bool:
    """Return True if page ``number`` matches its checksum."""
    return page[_BODY_BYTES:] == _stamp(page[:_BODY_BYTES], number)


def _frame_stamp(header: bytes, body: bytes) -> bytes:
    return _stamp(body, zlib.crc32(header))


def sound_frame(frame: bytes) -> bool:
    """Return True if a frame of the log (header and page) matches its checksum."""
    body = frame[FRAME_HEADER_BYTES:-RESERVED_BYTES]
    return frame[-RESERVED_BYTES:] == _frame_stamp(frame[:FRAME_HEADER_BYTES], body)


@dataclass(slots=True)
class LogProgress:
    """The progress of one database's SQLite log, shared by all connections.

    ``salts`` identify the log's generation. ``frames`` counts its written frames, and ``durable`` the fsynced ones.
    """

    salts: bytes = b""
    frames: int = 0
    durable: int = 0

    def synced(self, salts: bytes, frames: int) -> None:
        """Record that the log was fsynced when it had ``frames`` frames of the generation ``salts``."""
        if salts == self.salts:
            self.durable = max(self.durable, frames)

    @property
    def end(self) -> int:
        """The offset in the file at which the log's sound frames end."""
        return LOG_HEADER_BYTES + self.frames * FRAME_BYTES

    def mark(self) -> bytes:
        """Return the mark to make durable before a checkpoint copies a page.

        It records how many frames have been fsynced.
        """
        return _encoded_mark(self.salts, self.durable)


def mark_of_new_log(header: bytes) -> bytes:
    """Return the mark to make durable before the log restarts with this header. It says that no old frame is needed."""
    return _encoded_mark(header[_LOG_SALTS], 0)


def _encoded_mark(salts: bytes, frames: int) -> bytes:
    salts = salts.ljust(8, b"\0")
    return _MARK.pack(salts, frames, zlib.crc32(_MARK.pack(salts, frames, 0)))


class _Mark(NamedTuple):
    salts: bytes
    durable_frames: int


def _decode_mark(mark: bytes | None) -> _Mark | None:
    """Decode the mark file, or return None if it is missing or damaged."""
    if mark is None or len(mark) != _MARK.size:
        return None
    salts, frames, checksum = _MARK.unpack(mark)
    return _Mark(salts, frames) if zlib.crc32(_MARK.pack(salts, frames, 0)) == checksum else None


def torn_mark(mark: bytes | None) -> bool:
    """Return True if there is an unreadable mark, which must be rewritten once the log has proved sound."""
    return bool(mark) and _decode_mark(mark) is None


def inspect(log: bytes, mark: bytes | None) -> LogProgress | None:
    """Check a log against its mark before SQLite opens it, and return its salts and its number of sound frames.

    ``log`` and ``mark`` are the contents of the two files; ``mark`` is None if its file is missing. Returns None if the
    log is unneeded and must be removed.

    Raises :class:`DatabaseDamaged` if durable frames are lost. If the mark is unreadable, any damaged frame of the
    current generation is assumed to have been durable.
    """
    marked = _decode_mark(mark)
    if len(log) <= LOG_HEADER_BYTES:
        if marked is not None and marked.durable_frames:
            raise DatabaseDamaged("SQLite's log has vanished")
        return LogProgress()
    salts = log[_LOG_SALTS]
    if not _sound_log_header(log[:LOG_HEADER_BYTES]):
        # The header is damaged, so take the salts from the first frame. The log can be dropped in two cases:
        # * The mark has other salts. The log was restarting, so all its frames are already in the database file.
        # * The mark counts no frames, so no checkpoint has copied any. The database file is then consistent, though
        #   out of date, and it records how far each replication group's entries were applied to it.
        salts = log[LOG_HEADER_BYTES + 8 :][:8]
        if marked is None or (marked.salts == salts and marked.durable_frames):
            raise DatabaseDamaged("the header of SQLite's log is damaged")
        return None
    # A restart of the log writes the mark first. If the log still has other salts, all its frames were already copied.
    if marked is not None and marked.salts != salts:
        return None
    frames = 0
    for frame in _frames(log):
        if frame[_FRAME_SALTS] != salts or not sound_frame(frame):
            # The mark exists but is unreadable, so this damaged frame of the current generation may have been durable.
            if marked is None and mark and frame[_FRAME_SALTS] == salts:
                raise DatabaseDamaged(f"frame {frames + 1} of SQLite's log is damaged, and so is its mark")
            break
        frames += 1
    if marked is not None and frames < marked.durable_frames:
        raise DatabaseDamaged(f"frame {frames + 1} of SQLite's log is damaged; {marked.durable_frames} were durable")
    return LogProgress(salts, frames)


def _frames(log: bytes) -> Iterator[bytes]:
    for start in range(LOG_HEADER_BYTES, len(log) - FRAME_BYTES + 1, FRAME_BYTES):
        yield log[start : start + FRAME_BYTES]


def _sound_log_header(header: bytes) -> bool:
    words = _WORDS.get(int.from_bytes(header[:4], "big"))
    if words is None:
        return False
    first = second = 0
    values = words.unpack_from(header)
    for left, right in zip(values[::2], values[1::2], strict=True):
        first = (first + left + second) & _ALL_ONES
        second = (second + right + first) & _ALL_ONES
    return header[24:32] == struct.pack(">II", first, second)


def damaged_frames(log: bytes, progress: LogProgress) -> set[int]:
    """Return the numbers of pages whose frames in the log do not match their checksums."""
    frames = list(_frames(log))[: progress.frames]
    return {int.from_bytes(frame[:4], "big") for frame in frames if not sound_frame(frame)}


def damaged_pages(data: bytes, first: int, log: bytes, progress: LogProgress) -> set[int]:
    """Return the numbers of the pages in ``data``, which starts at page ``first``, that fail their checksums.

    Pages with a newer copy in the log are skipped: an interrupted checkpoint may have torn them in the file.
    """
    in_log = {int.from_bytes(frame[:4], "big") for frame in list(_frames(log))[: progress.frames]}
    damaged = set[int]()
    for start in range(0, len(data), PAGE_BYTES):
        number, page = first + start // PAGE_BYTES, data[start : start + PAGE_BYTES]
        # A page that was made and freed again in one transaction has never been written: it is a hole in the file.
        if number not in in_log and not sound_page(page, number) and any(page):
            damaged.add(number)
    return damaged


class PageLayer:
    """The database file: pages are verified when read and stamped when written."""

    header: bytes = b""
    """A blank database's header. It stands in for that of a torn page 1, which SQLite reads before it opens the log."""
    before_checkpoint: Callable[[], None] | None = None
    """Makes the mark durable; raises OSError."""
    _mark_error: OSError | None = None

    def raw_read(self, amount: int, offset: int) -> bytes:
        """Read what is stored."""
        raise NotImplementedError

    def raw_write(self, data: bytes, offset: int) -> None:
        """Write the bytes unchanged."""
        raise NotImplementedError

    def xRead(self, amount: int, offset: int) -> bytes:  # noqa: N802 (SQLite's name)
        """See apsw.VFSFile; raises :class:`PageDamaged`."""
        if amount == PAGE_BYTES and not offset % PAGE_BYTES:
            return self._page(offset // PAGE_BYTES)
        if offset + amount <= len(self.header):
            return self._header(amount, offset)
        first = offset // PAGE_BYTES
        last = (offset + amount - 1) // PAGE_BYTES
        pages = b"".join(self._page(index) for index in range(first, last + 1))
        return pages[offset - first * PAGE_BYTES :][:amount]

    def _page(self, index: int) -> bytes:
        page = self.raw_read(PAGE_BYTES, index * PAGE_BYTES)
        if len(page) < PAGE_BYTES:
            return page
        body = page[:_BODY_BYTES]
        if page[_BODY_BYTES:] != _stamp(body, index + 1):
            raise PageDamaged(f"page {index + 1} does not match its checksum")
        # SQLite sees zeros in place of our checksum, because its own checksums in the log cover these bytes too.
        return body + _BLANK_CHECKSUM

    def _header(self, amount: int, offset: int) -> bytes:
        page = self.raw_read(PAGE_BYTES, 0)
        stored = page if len(page) < PAGE_BYTES or sound_page(page, 1) else self.header
        return stored[offset : offset + amount]

    def xWrite(self, buffer: Buffer, offset: int) -> None:  # noqa: N802 (SQLite's name)
        """See apsw.VFSFile."""
        data = bytes(buffer)
        if len(data) != PAGE_BYTES or offset % PAGE_BYTES:
            raise apsw.IOError(f"{len(data)} bytes at {offset} are not a page")
        if self._mark_error is not None:
            raise apsw.IOError(f"there is no mark of this checkpoint: {self._mark_error}")
        self.raw_write(stamped_page(data, offset // PAGE_BYTES + 1), offset)

    def about_to_copy(self, op: int) -> None:
        """Write the mark if the file control ``op`` announces a checkpoint. Call this for every file control.

        SQLite ignores a failure here, so the error is kept and raised when it writes the first page.
        """
        if op == apsw.SQLITE_FCNTL_CKPT_START and self.before_checkpoint is not None:
            try:
                self.before_checkpoint()
                self._mark_error = None
            except OSError as error:
                self._mark_error = error


class LogLayer:
    """SQLite's log file: frames are verified when read, and stamped and counted in ``progress`` when written."""

    progress: LogProgress
    keep_mark: Callable[[bytes], None]
    """Makes a mark durable; raises apsw.Error."""

    def __init__(self) -> None:
        self._parts: dict[int, bytes] = {}
        """What has been written of the next frame: its header or its page, by offset."""

    def raw_read(self, amount: int, offset: int) -> bytes:
        """Read what is stored."""
        raise NotImplementedError

    def raw_write(self, data: bytes, offset: int) -> None:
        """Write the bytes unchanged."""
        raise NotImplementedError

    def xRead(self, amount: int, offset: int) -> bytes:  # noqa: N802 (SQLite's name)
        """Read from the log (see apsw.VFSFile).

        A query or a checkpoint reads only a frame's page, and gets :class:`PageDamaged` if the frame is damaged.
        SQLite's recovery reads whole frames. It gets zeros for a damaged one, which it takes for the end of the log.
        """
        if self._parts:
            raise UnknownLog(f"SQLite {apsw.sqlite_lib_version()} reads its log between a frame's header and its page")
        place = (offset - LOG_HEADER_BYTES) % FRAME_BYTES
        if amount == PAGE_BYTES and place == FRAME_HEADER_BYTES:
            frame = self.raw_read(FRAME_BYTES, offset - FRAME_HEADER_BYTES)
            if len(frame) < FRAME_BYTES or not sound_frame(frame):
                raise PageDamaged(f"the frame at {offset - FRAME_HEADER_BYTES} of the log does not match its checksum")
            return frame[FRAME_HEADER_BYTES:-RESERVED_BYTES] + _BLANK_CHECKSUM
        data = self.raw_read(amount, offset)
        if amount != FRAME_BYTES or place or len(data) < amount:
            return data
        return data[:-RESERVED_BYTES] + _BLANK_CHECKSUM if sound_frame(data) else bytes(amount)

    def xWrite(self, buffer: Buffer, offset: int) -> None:  # noqa: N802 (SQLite's name)
        """Write to the log (see apsw.VFSFile).

        SQLite writes a frame's header and its page in two calls. Our checksum covers both, so the first is held until
        the second arrives. The file format (sqlite.org/fileformat2.html, §4.1) does not fix their order: up to SQLite
        3.54 the header comes first, and since 3.55 the page.
        """
        data = bytes(buffer)
        if not offset:
            # The log restarts. Always replace the mark, so that the old one is not applied to the new frames.
            self.keep_mark(mark_of_new_log(data))
            self.raw_write(data, offset)
            self.progress.salts, self.progress.frames, self.progress.durable = data[_LOG_SALTS], 0, 0
            return
        self._parts[offset] = data
        if len(self._parts) == 2:
            parts, self._parts = sorted(self._parts.items()), {}
            self._write_frame(*parts)

    def _write_frame(self, header: tuple[int, bytes], page: tuple[int, bytes]) -> None:
        (start, head), (offset, data) = header, page
        if offset != start + FRAME_HEADER_BYTES or data[_BODY_BYTES:] != _BLANK_CHECKSUM:
            raise UnknownLog(
                f"SQLite {apsw.sqlite_lib_version()} writes parts of frames to its log, at {start} and {offset}"
            )
        body = data[:_BODY_BYTES]
        self.raw_write(b"".join((head, body, _frame_stamp(head, body))), start)
        self.progress.frames = max(self.progress.frames, (start - LOG_HEADER_BYTES) // FRAME_BYTES + 1)

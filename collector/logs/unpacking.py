"""Unpack gzip, bzip2, xz and zstd, within a limit (shell).

The standard library's file classes cannot go on after they have met the end of a file that is still being written.
Those for bzip2 and xz also take a damaged frame for the end of the file, and report nothing.

*Filler* is content that was made to expand enormously, as in a decompression bomb. It is refused if it expands too far,
has too many zeros, has too short lines, or repeats itself for too long.
"""

import bz2
import lzma
import zlib
from collections.abc import Callable
from compression import zstd
from functools import partial
from typing import NamedTuple

MAGIC_BYTES = 4
ALWAYS_ALLOWED_BYTES = 4 * 1024 * 1024
ALLOWED_ZEROS = 128 * 1024 * 1024
"""A log that was truncated while its server kept its position begins with zeros. This many count towards no limit."""
REPEATED_LINES_MAX = 250_000
REPEATED_BYTES_MAX = 32 * 1024 * 1024
"""Content that repeats itself for longer is filler, since the time in a log changes every second."""
LINE_BYTES_MIN = 12
"""Content with over ``REPEATED_LINES_MAX`` lines is filler too if they are shorter than this on average."""
XZ_MEMORY_MAX = 130 * 1024 * 1024
"""Enough for a window of 128 MiB, which is also the limit that zstd has by default. ``xz -9`` uses half of that."""
_COMPARED_BYTES = 64 * 1024
_STEP_BYTES = 2048
"""Little is taken in at once, so that the expansion is known early."""


class DamagedError(Exception):
    """Compressed data is invalid, or ends too early."""


class ExpansionError(Exception):
    """Compressed data expands further than logs do, or needs too much memory for it."""


class _GzipDecompressor:
    """Gives zlib the interface that the other decompressors share."""

    def __init__(self) -> None:
        self._zlib = zlib.decompressobj(16 + zlib.MAX_WBITS)  # adding 16 selects gzip's header
        self.eof = False
        self.needs_input = True
        self.unused_data = b""

    def decompress(self, data: bytes, max_length: int) -> bytes:
        content = self._zlib.decompress(self._zlib.unconsumed_tail + data, max_length)
        self.eof = self._zlib.eof
        self.needs_input = len(content) < max_length
        self.unused_data = self._zlib.unused_data
        return content


_Decompressor = _GzipDecompressor | bz2.BZ2Decompressor | lzma.LZMADecompressor | zstd.ZstdDecompressor


class Compression(NamedTuple):
    """A format. Its ``expansion_max`` is above that of 1,000 identical requests a second, and below that of filler."""

    program: str
    magic: tuple[bytes, ...]
    decompressor: Callable[[], _Decompressor]
    expansion_max: int


_COMPRESSIONS = (
    Compression("gzip", (b"\x1f\x8b",), _GzipDecompressor, 500),
    Compression("bzip2", (b"BZh",), bz2.BZ2Decompressor, 10_000),
    Compression("xz", (b"\xfd7zX",), partial(lzma.LZMADecompressor, memlimit=XZ_MEMORY_MAX), 6_000),
    # pzstd begins with a frame that is to be skipped.
    Compression("zstd", (b"\x28\xb5\x2f\xfd", b"\x50\x2a\x4d\x18"), zstd.ZstdDecompressor, 10_000),
)


def compression_of(first_bytes: bytes) -> Compression | None:
    """Return the format of a file that begins with these ``MAGIC_BYTES``, or None if it is not compressed."""
    return next((each for each in _COMPRESSIONS if first_bytes.startswith(each.magic)), None)


class Unpacker:
    """The content of one file, which may consist of several frames. ``first_bytes`` have been read from it already."""

    def __init__(self, compression: Compression, first_bytes: bytes = b"") -> None:
        self._compression = compression
        self._frame: _Decompressor | None = None
        self._waiting = first_bytes
        """The compressed bytes that have been read, and not yet given to a decompressor."""
        self._zeros = 0
        self._lines = 0
        self._latest_end = b""
        self.repeated_bytes = 0
        """The length of the latest content that only repeats itself."""
        self.packed_bytes = len(first_bytes)
        self.unpacked_bytes = 0

    @property
    def is_within_frame(self) -> bool:
        """True if a file that ends here is cut off."""
        return self._frame is not None

    def read(self, size: int, read_packed: Callable[[int], bytes]) -> bytes:
        """Return the next ``size`` bytes, or fewer if ``read_packed`` has no more for now."""
        pieces = []
        end = self.unpacked_bytes + size
        while self.unpacked_bytes < end:
            if not self._waiting and (self._frame is None or self._frame.needs_input):
                self._waiting = read_packed(_STEP_BYTES)
                self.packed_bytes += len(self._waiting)
                if not self._waiting:
                    break
            piece = self._unpack(end - self.unpacked_bytes)
            self._count(piece)
            pieces.append(piece)
        content = b"".join(pieces)
        self._lines += content.count(b"\n")
        if self._lines > max(REPEATED_LINES_MAX, self.unpacked_bytes / LINE_BYTES_MIN):
            raise self._as_filler("has shorter lines than a log does")
        self._count_repeats(content)
        return content

    def _unpack(self, size: int) -> bytes:
        if self._frame is None:
            self._waiting = self._waiting.lstrip(b"\0")  # padding may follow a frame
            if not self._waiting:
                return b""
            self._frame = self._compression.decompressor()
        try:
            piece = self._frame.decompress(self._waiting, size)
        except (OSError, zlib.error, lzma.LZMAError, zstd.ZstdError) as error:
            if "too much memory" in str(error):  # zstd's errors have no code
                raise ExpansionError(
                    "was packed with zstd --long, and needs over 128 MB of memory to unpack; "
                    "replace it with what zstd -d --long=31 makes of it"
                ) from error
            if "Memory usage limit" in str(error):  # nor have those of xz
                raise ExpansionError(
                    "needs over 128 MB of memory to unpack; replace it with what xz -d makes of it"
                ) from error
            raise DamagedError from error
        self._waiting = self._frame.unused_data
        if self._frame.eof:
            self._frame = None
        return piece

    def _count(self, piece: bytes) -> None:
        if piece == bytes(len(piece)):
            self._zeros += len(piece)
        self.unpacked_bytes += len(piece)
        limit = self._compression.expansion_max
        if self._zeros > ALLOWED_ZEROS:
            raise self._as_filler(f"expands to over {ALLOWED_ZEROS // 2**20} MiB of zeros")
        if self.unpacked_bytes - self._zeros > max(ALWAYS_ALLOWED_BYTES, limit * self.packed_bytes):
            raise self._as_filler(f"expands to over {limit:,} times its size, which is the limit")

    def _count_repeats(self, content: bytes) -> None:
        """Update ``repeated_bytes`` with the next content, and refuse the file if it repeats itself for too long."""
        if len(content) < _COMPARED_BYTES:
            return
        # If the end repeats itself, as in "abcabcabc", its first half is found again after one period, here 3.
        end = content[-_COMPARED_BYTES:]
        period = end.find(end[: _COMPARED_BYTES // 2], 1)
        is_periodic = period >= 0 and end[period:] == end[:-period]
        if not is_periodic or not any(end[:period]):  # zeros have their own limit
            self.repeated_bytes = 0
        elif content[period:] == content[:-period]:  # all of it repeats, and may continue the previous content
            self.repeated_bytes = len(content) + (self.repeated_bytes if end[:period] in self._latest_end else 0)
        else:  # the repetition has begun within this content
            self.repeated_bytes = content.count(end) * len(end)
        self._latest_end = end
        repeated_lines = self.repeated_bytes * end.count(b"\n") / len(end)
        if self.repeated_bytes > REPEATED_BYTES_MAX or repeated_lines > REPEATED_LINES_MAX:
            raise self._as_filler("repeats the same text more often than a log does")

    def _as_filler(self, cause: str) -> ExpansionError:
        remedy = f"replace it with what {self._compression.program} -d makes of it, and otherwise move it away"
        return ExpansionError(f"{cause}; if it really is a log, {remedy}")

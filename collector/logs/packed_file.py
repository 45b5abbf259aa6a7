"""Read the content of a compressed file at any offset, also while the file grows (shell)."""

import os

from collector.logs.files import BLOCK_BYTES
from collector.logs.unpacking import Compression, DamagedError, ExpansionError, Unpacker


class PackedFile:
    """The first ``size`` bytes of an open file. Reading forwards is cheap, and going back begins anew."""

    def __init__(self, descriptor: int, compression: Compression, size: int) -> None:
        self._descriptor = descriptor
        self._compression = compression
        self._size = size
        self._rewind()

    def _rewind(self) -> None:
        self.unpacker = Unpacker(self._compression)
        self._last_packed = b""
        """The compressed bytes that were read last. If the file still has them in that place, it has only grown."""
        self._kept = b""
        """The end of what has been unpacked, since an unfinished line is asked for again."""

    def up_to(self, size: int) -> PackedFile:
        """Return another reader, of the file's first ``size`` bytes."""
        return PackedFile(self._descriptor, self._compression, size)

    def grow_to(self, size: int) -> bool:
        """Take in the file's new size. Return False if it was written anew, so that this reader is of no use."""
        self._size = size
        length = len(self._last_packed)
        now_there = os.pread(self._descriptor, length, self.unpacker.packed_bytes - length)
        return length > 0 and now_there == self._last_packed

    def read(self, size: int, offset: int) -> bytes:
        """Return ``size`` bytes of the content, or fewer at its end."""
        if offset < self.unpacker.unpacked_bytes - len(self._kept):
            self._rewind()
        self.forget_before(offset)
        while (missing := offset + size - self.unpacker.unpacked_bytes) > 0 and (data := self._unpack(missing)):
            self._kept += data
            self.forget_before(offset)
        return self._kept[:size]

    def forget_before(self, offset: int) -> None:
        """Free the content before an offset."""
        kept_from = self.unpacker.unpacked_bytes - len(self._kept)
        self._kept = self._kept[max(0, offset - kept_from) :]

    def end_of_lines(self) -> int:
        """Unpack everything, and return the offset after the last whole line."""
        offset = 0
        end = 0
        while data := self.read(BLOCK_BYTES, offset):
            if b"\n" in data:
                end = offset + data.rindex(b"\n") + 1
            offset += len(data)
        return end

    def _unpack(self, size: int) -> bytes:
        try:
            return self.unpacker.read(min(size, BLOCK_BYTES), self._read_packed)
        except OSError, DamagedError, ExpansionError:
            self._rewind()  # some content has been lost
            raise

    def _read_packed(self, size: int) -> bytes:
        position = self.unpacker.packed_bytes
        data = os.pread(self._descriptor, min(size, self._size - position), position)
        if data:
            self._last_packed = data
        return data

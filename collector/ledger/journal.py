"""The journal, a file with the submissions that were accepted since the ledger's last commit (shell).

Appending costs far fewer writes than a commit. The file's space is reserved in advance, so it can still be written
for a while when the disk is full. After the ledger's name come frames: length, CRC-32 and a :class:`Record`.

An empty marker file says under which condition the journal is complete: ``journal-complete-closed`` after an orderly
stop, or ``journal-complete-BOOT`` for as long as the machine has not restarted. The marker is deleted when a submission
is kept in memory only. Renaming and deleting need no free space.
"""

import contextlib
import math
import os
import secrets
import shutil
import struct
import zlib
from collections.abc import Iterator, Sequence
from pathlib import Path

import msgspec

from collector.ledger.pending import Record
from fivenines_core.io.durable_files import sync_data, sync_folder

FILE_NAME = "ledger.journal"
RESERVED_BYTES = 4 * 1024 * 1024
BYTES_MAX = 64 * 1024 * 1024
UNSYNCED_SECONDS = 60.0
"""The longest time for which successes wait for the disk."""

_MARKER, _CLOSED = "journal-complete-", "closed"
_NAME_BYTES = 32
_FRAME = struct.Struct("<II")
_END = _FRAME.pack(0, 0)
"""An empty frame ends the journal. The file is reused, so older frames may follow it."""


class Journal:
    """The journal of one ledger. Only opening it raises ``OSError``.

    ``lost_seconds`` is the time after the newest record in which the previous process run may have acknowledged
    submissions that are now lost.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._boot = _read_boot_id()
        self._marker = next(folder.glob(f"{_MARKER}*"), None)
        if self._marker is None:
            # A journal without a marker has a gap of unknown length. Without a journal, nothing can have been lost.
            self.lost_seconds = math.inf if (folder / FILE_NAME).exists() else 0.0
        else:
            is_complete = self._marker.name.removeprefix(_MARKER) in (_CLOSED, self._boot)
            self.lost_seconds = 0.0 if is_complete else UNSYNCED_SECONDS
        self._descriptor = os.open(folder / FILE_NAME, os.O_RDWR | os.O_CREAT, 0o600)
        self._header = b""
        self._size = 0
        """The offset after the last record that the ledger's file lacks, or 0 if there is none."""
        self._has_gap = False
        if not self.lost_seconds:
            self._mark(self._boot)

    def read_name(self) -> str:
        """Return the name of the ledger that this journal was written for, or an empty string."""
        return os.pread(self._descriptor, _NAME_BYTES, 0).rstrip(b"\0").decode(errors="replace")

    def replay(self, name: str, after: int) -> Iterator[Record]:
        """Yield the records of the ledger ``name`` that follow the cursor ``after``. Call it once, before appending."""
        self._header = name.encode().ljust(_NAME_BYTES, b"\0")
        if self.read_name() != name:
            with contextlib.suppress(OSError):  # a repair finds the name here if the ledger has lost it
                os.pwrite(self._descriptor, self._header + _END, 0)
            return
        offset = _NAME_BYTES
        while (payload := self._read_frame(offset)) is not None:
            record = msgspec.msgpack.decode(payload, type=Record)
            offset += _FRAME.size + len(payload)
            if record.cursor > after:
                after, self._size = record.cursor, offset
                yield record

    def _read_frame(self, offset: int) -> bytes | None:
        length, checksum = _FRAME.unpack(os.pread(self._descriptor, _FRAME.size, offset).ljust(_FRAME.size, b"\0"))
        payload = os.pread(self._descriptor, min(length, BYTES_MAX), offset + _FRAME.size)
        return payload if payload and zlib.crc32(payload) == checksum else None

    def append(self, records: Sequence[Record], *, sync: bool) -> bool:
        """Append records, and return whether they and all earlier ones are in the file (with ``sync``, on the disk)."""
        payloads = [msgspec.msgpack.encode(record) for record in records]
        data = b"" if self._size else self._header  # the first append writes from offset 0, and so begins with the name
        data += b"".join(_FRAME.pack(len(payload), zlib.crc32(payload)) + payload for payload in payloads)
        if self._has_gap or self._size + len(data) > BYTES_MAX:
            return False
        try:
            if os.pwrite(self._descriptor, data + _END, self._size) < len(data) + len(_END):
                return False
            if sync:
                sync_data(self._descriptor)
        except OSError:
            return False
        self._size += len(data)
        return True

    def record_gap(self) -> None:
        """Record that a submission is in memory only. Nothing more is appended until :meth:`reset`."""
        self._has_gap = True
        if self._marker is not None:
            with contextlib.suppress(OSError):
                self._marker.unlink()
                self._marker = None

    def reset(self, name: str) -> None:
        """Start again, because the file of the ledger ``name`` now has everything."""
        self._header = name.encode().ljust(_NAME_BYTES, b"\0")
        with contextlib.suppress(OSError):
            if self._size > RESERVED_BYTES:
                os.ftruncate(self._descriptor, RESERVED_BYTES)
            if self._size:
                os.pwrite(self._descriptor, self._header + _END, 0)
        self._size, self._has_gap = 0, False
        self._mark(self._boot)

    def reserve(self) -> None:
        """Reserve the journal's space, unless that would take much of what is left."""
        with contextlib.suppress(OSError):
            if hasattr(os, "posix_fallocate") and shutil.disk_usage(self._folder).free > 2 * RESERVED_BYTES:
                os.posix_fallocate(self._descriptor, 0, RESERVED_BYTES)

    def close(self) -> None:
        """Make the journal durable and close it."""
        with contextlib.suppress(OSError):
            if self._size:
                sync_data(self._descriptor)
            if self._marker is not None and self._marker.name == _MARKER + self._boot:
                self._mark(_CLOSED)
        with contextlib.suppress(OSError):
            os.close(self._descriptor)
        self._descriptor, self._marker = -1, None

    def _mark(self, condition: str) -> None:
        if self._marker is not None and self._marker.name == _MARKER + condition:
            return
        marker = self._folder / (_MARKER + condition)
        with contextlib.suppress(OSError):
            if self._marker is None:
                marker.touch()
            else:
                self._marker.rename(marker)
            self._marker = marker
            sync_folder(self._folder)


def _read_boot_id() -> str:
    """Return an id that changes when the machine restarts; without Linux, with every process run."""
    try:
        return Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    except OSError:
        return secrets.token_hex(8)

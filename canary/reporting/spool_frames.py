"""The record format of the spool, a canary's on-disk queue: length, checksum, number, time, then msgpack (pure).

Reading stops at a record with a wrong checksum, which is the torn last write of a killed process.
"""

import struct
import zlib
from collections.abc import Iterator
from typing import NamedTuple

import msgspec

from canary.reporting.counts import BatchContent

_HEAD = struct.Struct("<IIQdI")
"""A record's header: the payload's length, the checksum, and the ``number``, ``at`` and ``drops`` of ``SpoolRecord``."""
HEAD_BYTES = _HEAD.size
_LENGTH_AND_CHECKSUM = struct.Struct("<II")
"""The first two fields of the header. The checksum covers everything after them."""
RECORD_BYTES_MAX = 16 * 1024 * 1024


class SpoolRecord(NamedTuple):
    """One queue entry on disk, with its sequence number and UTC time.

    When the spool is full, its oldest file is deleted, and an entry is added that counts the lost results. In such an
    entry ``drops`` is the number of the deleted file; otherwise it is 0.
    """

    number: int
    at: float
    drops: int
    payload: bytes

    @property
    def content(self) -> BatchContent:
        """The decoded payload. Raises ValueError if it is malformed."""
        return msgspec.msgpack.decode(self.payload, type=BatchContent)


class Slot(msgspec.Struct, frozen=True, array_like=True):
    """The on-disk record of the batch that is being sent to one collector, which ``stream`` names.

    ``body`` is the encoded batch, and is empty once the batch needs no more sending. All queue entries numbered up to
    ``upto`` have been put into batches, and all results up to the UTC time ``at`` are saved. ``serial`` numbers these
    records from 1. If the batch was moved here from another collector, ``instead_of`` is the serial of the record that
    this one replaces; otherwise it is 0.
    """

    stream: str
    serial: int
    upto: int
    at: float
    body: bytes = b""
    instead_of: int = 0


def pack(number: int, at: float, content: BatchContent, drops: int = 0) -> bytes:
    """Encode a queue entry as one record."""
    return _frame(number, at, drops, msgspec.msgpack.encode(content))


def pack_slot(slot: Slot) -> bytes:
    """Encode a slot as one record."""
    return _frame(slot.serial, slot.at, 0, msgspec.msgpack.encode(slot))


def _frame(number: int, at: float, drops: int, payload: bytes) -> bytes:
    rest = _HEAD.pack(len(payload), 0, number, at, drops)[_LENGTH_AND_CHECKSUM.size :] + payload
    return _LENGTH_AND_CHECKSUM.pack(len(payload), zlib.crc32(rest)) + rest


def length_of(head: bytes) -> int:
    """Return the payload length from a record's header, or -1 if the header is invalid."""
    if len(head) < HEAD_BYTES:
        return -1
    length = int(_HEAD.unpack_from(head)[0])
    return length if length <= RECORD_BYTES_MAX else -1


def frames(data: bytes, offset: int = 0) -> Iterator[tuple[int, SpoolRecord]]:
    """Yield ``(end offset, record)`` for each intact record from ``offset`` on."""
    while (length := length_of(data[offset : offset + HEAD_BYTES])) >= 0:
        end = offset + HEAD_BYTES + length
        _, crc, number, at, drops = _HEAD.unpack_from(data, offset)
        if end > len(data) or zlib.crc32(data[offset + _LENGTH_AND_CHECKSUM.size : end]) != crc:
            return
        yield end, SpoolRecord(number, at, drops, data[offset + HEAD_BYTES : end])
        offset = end


def read_slot(data: bytes) -> Slot | None:
    """Decode a slot file, or return None if it is torn or malformed."""
    for _, frame in frames(data):
        try:
            return msgspec.msgpack.decode(frame.payload, type=Slot)
        except msgspec.MsgspecError:
            return None
    return None

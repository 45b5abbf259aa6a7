"""Encode a segment (one file) of the write-ahead log, and read one that may be torn or damaged (pure).

A segment is a chain of frames, one for each batch that was made durable by one fsync. The first is the segment's head::

    magic:4  groups_bytes:u32  payload_bytes:u32  durable:u32  payload_crc:u32  head_crc:u32  groups  payload

Numbers are big-endian. ``groups`` (msgpack) names the groups in the batch; ``payload`` holds their records. ``head_crc`` covers
everything before the payload, ``payload_crc`` the payload; both are seeded with the segment's number and the frame's offset, so that
neither an old block of the disk nor a piece of a customer's item can be taken for a frame.

A frame is *sound* if both checksums match. ``durable`` is the offset up to which the segment had been fsynced when the
frame was written. A bad frame below any frame's ``durable`` is **damage**: it was once intact, and was acknowledged.
A bad frame above them all is a **torn tail**: the power failed before its fsync, so it was never acknowledged.
"""

import struct
import zlib
from collections.abc import Sequence
from dataclasses import dataclass, field

import msgspec

from cluster.storage.records import WalRecord

MAGIC = b"\xc5WAL"
_FIELDS = struct.Struct(">4sIIII")
_CRC = struct.Struct(">I")
_PLACE = struct.Struct(">QI")
HEAD_BYTES = _FIELDS.size + _CRC.size
"""The size of the fixed header of every frame. It is unrelated to :class:`SegmentHead`."""


class SegmentHead(msgspec.Struct, array_like=True, frozen=True):
    """The payload of a segment's first frame.

    ``records`` repeat every group's state, so that older segments can be removed. ``oldest`` is the number of the first
    segment that is still needed. ``previous_bytes`` is the valid length of the previous segment; any bytes beyond it
    were never acknowledged.
    """

    oldest: int
    previous_bytes: int
    records: tuple[WalRecord, ...]


@dataclass(frozen=True, slots=True)
class Batch:
    """One sound frame: its place and its records."""

    offset: int
    end: int
    durable: int
    records: tuple[WalRecord, ...]


@dataclass(frozen=True, slots=True)
class Bad:
    """A range of bytes that is not a sound frame. ``groups`` are the affected groups, or None if they are unknown."""

    offset: int
    groups: tuple[str, ...] | None


@dataclass(slots=True)
class SegmentContent:
    """The contents of a segment. ``head`` is None if it is damaged."""

    head: SegmentHead | None = None
    batches: list[Batch] = field(default_factory=list)
    bad: list[Bad] = field(default_factory=list)

    def evidence(self) -> int:
        """Return the offset up to which the segment is known to have been durable."""
        return max((batch.durable for batch in self.batches), default=0)


_encoder = msgspec.msgpack.Encoder()
_records = msgspec.msgpack.Decoder(tuple[WalRecord, ...])
_heads = msgspec.msgpack.Decoder(SegmentHead)
_groups = msgspec.msgpack.Decoder(tuple[str, ...])


def encode_batch(number: int, offset: int, records: Sequence[WalRecord], *, durable: int) -> bytes:
    """Return the frame of a batch at ``offset`` in segment ``number``. An empty batch only records ``durable``."""
    return _frame(number, offset, durable, records, _encoder.encode(tuple(records)))


def encode_head(number: int, head: SegmentHead) -> bytes:
    """Return the first frame of segment ``number``."""
    return _frame(number, 0, 0, head.records, _encoder.encode(head))


def _frame(number: int, offset: int, durable: int, records: Sequence[WalRecord], payload: bytes) -> bytes:
    groups = _encoder.encode(list(dict.fromkeys(record.group for record in records)))
    place = zlib.crc32(_PLACE.pack(number, offset))
    fields = _FIELDS.pack(MAGIC, len(groups), len(payload), durable, zlib.crc32(payload, place))
    head_crc = zlib.crc32(groups, zlib.crc32(fields, place))
    return b"".join((fields, _CRC.pack(head_crc), groups, payload))


def read_segment(number: int, data: bytes) -> SegmentContent:
    """Return every sound frame in ``data``, and what lies between them."""
    content = SegmentContent()
    offset = 0
    while offset < len(data):
        frame = _frame_at(number, data, offset)
        if isinstance(frame, Batch):
            content.batches.append(frame)
            offset = frame.end
        elif frame is not None:
            bad, offset = frame
            content.bad.append(bad)
        else:
            content.bad.append(Bad(offset, None))
            offset = _next_frame(number, data, offset + 1)
    if content.batches and content.batches[0].offset == 0:
        first = content.batches[0]
        content.head = _heads.decode(_payload(data, first))
        content.batches[0] = Batch(0, first.end, 0, content.head.records)
    return content


def _frame_at(number: int, data: bytes, offset: int) -> Batch | tuple[Bad, int] | None:
    """Read the frame at ``offset``.

    Returns a Batch if it is sound, a Bad and the frame's end if only its header is sound, and otherwise None.
    """
    start = _sound_head(number, data, offset)
    if start is None:
        return None
    _, groups_bytes, payload_bytes, durable, crc = _FIELDS.unpack_from(data, offset)
    end = start + payload_bytes
    payload = data[start:end]
    if end > len(data) or zlib.crc32(payload, zlib.crc32(_PLACE.pack(number, offset))) != crc:
        return Bad(offset, _groups.decode(data[start - groups_bytes : start])), end
    # The first frame holds a SegmentHead, which ``read_segment`` decodes.
    return Batch(offset, end, durable, () if offset == 0 else _records.decode(payload))


def _sound_head(number: int, data: bytes, offset: int) -> int | None:
    """Return the start of the payload of the frame at ``offset``, or None if no sound header is there."""
    if not data.startswith(MAGIC, offset) or offset + HEAD_BYTES > len(data):
        return None
    fields = data[offset : offset + _FIELDS.size]
    (head_crc,) = _CRC.unpack_from(data, offset + _FIELDS.size)
    _, groups_bytes, _, _, _ = _FIELDS.unpack(fields)
    start = offset + HEAD_BYTES + groups_bytes
    if start > len(data):
        return None
    place = zlib.crc32(_PLACE.pack(number, offset))
    sound = zlib.crc32(data[offset + HEAD_BYTES : start], zlib.crc32(fields, place)) == head_crc
    return start if sound else None


def _next_frame(number: int, data: bytes, offset: int) -> int:
    while (offset := data.find(MAGIC, offset)) >= 0:
        if _sound_head(number, data, offset) is not None:
            return offset
        offset += 1
    return len(data)


def _payload(data: bytes, batch: Batch) -> bytes:
    _, groups_bytes, _, _, _ = _FIELDS.unpack_from(data, batch.offset)
    start = HEAD_BYTES + groups_bytes
    return data[batch.offset + start : batch.end]

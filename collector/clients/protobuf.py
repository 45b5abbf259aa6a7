"""A minimal, bounds-checked reader of the Protocol Buffers wire format, for OTLP and remote-write requests (pure).

Source: https://protobuf.dev/programming-guides/encoding/. A message is scanned once and only the needed fields are
decoded, so there is no need for a schema compiler, generated code or a protobuf runtime.
"""

import struct
from collections.abc import Iterator

VARINT, FIXED64, BYTES, FIXED32 = 0, 1, 2, 5
_F64, _U64, _I64 = struct.Struct("<d"), struct.Struct("<Q"), struct.Struct("<q")
_SIZES = {FIXED64: 8, FIXED32: 4}
_WIRE_TYPE_BITS = 3
_WIRE_TYPE_MASK = 0b111
"""A field begins with a tag, whose lowest bits are its wire type, and whose other bits are its number."""

Field = tuple[int, int | memoryview]
"""A field's number and value: an integer for a varint, or the bytes for any other wire type."""


class ProtobufError(ValueError):
    """The bytes are not a valid protobuf message."""


def varint(data: memoryview, at: int) -> tuple[int, int]:
    """Decode the varint at offset ``at``, and return it with the offset after it.

    Each byte holds seven bits of the value, lowest first. Its highest bit says that another byte follows.
    """
    value = shift = 0
    while True:
        if at >= len(data) or shift > 63:
            raise ProtobufError("an integer does not end")
        byte = data[at]
        at += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value & 0xFFFF_FFFF_FFFF_FFFF, at
        shift += 7


def fields(data: memoryview) -> Iterator[Field]:
    """Yield a message's fields in order. Raise :class:`ProtobufError` on reaching malformed data."""
    at = 0
    while at < len(data):
        tag, at = varint(data, at)
        number = tag >> _WIRE_TYPE_BITS
        wire_type = tag & _WIRE_TYPE_MASK
        if number == 0:
            raise ProtobufError("field 0")
        if wire_type == VARINT:
            value, at = varint(data, at)
            yield number, value
            continue
        if wire_type == BYTES:
            size, at = varint(data, at)
        elif wire_type in _SIZES:
            size = _SIZES[wire_type]
        else:
            raise ProtobufError(f"wire type {wire_type}")
        if at + size > len(data):
            raise ProtobufError("a field is longer than its message")
        yield number, data[at : at + size]
        at += size


def message(value: int | memoryview) -> memoryview:
    """Return the bytes of a length-delimited field. Raise :class:`ProtobufError` if the field is an integer."""
    if isinstance(value, int):
        raise ProtobufError("an integer where bytes are needed")
    return value


def text(value: int | memoryview) -> str:
    """Decode a string field."""
    try:
        return str(message(value), "utf-8")
    except UnicodeDecodeError as error:
        raise ProtobufError("text is not UTF-8") from error


def number(value: int | memoryview) -> int:
    """Decode an unsigned varint field."""
    if not isinstance(value, int):
        raise ProtobufError("bytes where an integer is needed")
    return value


def signed(value: int | memoryview) -> int:
    """Decode an ``int64`` or ``int32`` field."""
    unsigned = number(value)
    return unsigned - (1 << 64) if unsigned >= 1 << 63 else unsigned


def zigzag(value: int | memoryview) -> int:
    """Decode an ``sint32`` field, in which 0, 1, 2, 3 stand for 0, -1, 1, -2."""
    unsigned = number(value)
    return -(unsigned + 1) // 2 if unsigned % 2 else unsigned // 2


def varints(value: int | memoryview) -> Iterator[int]:
    """Decode a packed field of unsigned varints. An unpacked one is read too."""
    if isinstance(value, int):
        yield value
        return
    at = 0
    while at < len(value):
        decoded, at = varint(value, at)
        yield decoded


def double(value: int | memoryview) -> float:
    """Decode a ``double`` field."""
    return float(_unpack(_F64, value))


def fixed64(value: int | memoryview) -> int:
    """Decode a ``fixed64`` field."""
    return int(_unpack(_U64, value))


def sfixed64(value: int | memoryview) -> int:
    """Decode an ``sfixed64`` field."""
    return int(_unpack(_I64, value))


def _unpack(layout: struct.Struct, value: int | memoryview) -> int | float:
    if isinstance(value, int) or len(value) != layout.size:
        raise ProtobufError("eight bytes are needed")
    unpacked: int | float = layout.unpack(value)[0]
    return unpacked


def packed(format_code: str, value: int | memoryview) -> tuple[float, ...]:
    """Decode a packed field of 8-byte values, ``Q`` (fixed64) or ``d`` (double). An unpacked one is read too."""
    data = message(value)
    if len(data) % 8:
        raise ProtobufError("a list of eight-byte values is cut off")
    return struct.unpack(f"<{len(data) // 8}{format_code}", data)

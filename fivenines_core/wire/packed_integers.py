"""Compress a column of integers (pure).

A packed column is one byte with the width of an integer, and then a zstd frame of integers that are no wider than the
column needs. Most counts fit one or two bytes, which are several times quicker to write and to read than eight.
"""

from compression import zstd

import msgspec
import numpy as np
from numpy.typing import NDArray

from fivenines_core.wire.compression import compress

_WIDTHS = (1, 2, 4, 8)
"""The possible widths in bytes."""


def pack(column: NDArray[np.int64]) -> bytes:
    """Return the packed column."""
    # A negative n needs as many bits as -1 - n: -128 fits one byte, as 127 does. One more bit holds the sign.
    largest = max(int(column.max(initial=0)), -1 - int(column.min(initial=0)))
    width = next(width for width in _WIDTHS if largest.bit_length() < 8 * width)
    return bytes([width]) + compress(column.astype(f"<i{width}").tobytes())


def unpack(packed: bytes) -> NDArray[np.signedinteger]:
    """Return a column, with integers as wide as they were packed. Raises ValueError."""
    if not packed or packed[0] not in _WIDTHS:
        raise ValueError("damaged column of integers: it does not begin with a width")
    try:
        return np.frombuffer(zstd.decompress(packed[1:]), f"<i{packed[0]}")
    except zstd.ZstdError as error:
        raise ValueError(f"damaged column of integers: {error}") from error


def pack_columns(table: NDArray[np.int64]) -> bytes:
    """Return a table, whose first index is the column, with each column packed."""
    return msgspec.msgpack.encode([pack(column) for column in table])


def unpack_columns(packed: bytes) -> NDArray[np.int64]:
    """Return the table that was packed. Raises ValueError."""
    try:
        columns = msgspec.msgpack.decode(packed, type=list[bytes])
    except msgspec.DecodeError as error:
        raise ValueError(f"damaged table of integers: {error}") from error
    return np.array([unpack(column) for column in columns], np.int64)

"""Write and read a checksummed file that holds one plain value and a list of arrays (shell)."""

import struct
import zlib
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import msgspec
import numpy as np
from numpy.typing import NDArray

from fivenines_core.io.durable_files import replace_durably

_HEAD = struct.Struct("<4sIQ")
"""The start of each file: the magic bytes, the CRC-32 of all that follows this start, and the length of the header."""
_MAGIC = b"5NT1"


def write_arrays(path: Path, plain: Any, arrays: Sequence[NDArray[Any]]) -> None:
    """Durably write ``plain`` (as MessagePack) and ``arrays`` to a checksummed file; may raise ``OSError``."""
    contiguous = [np.ascontiguousarray(array) for array in arrays]
    header = msgspec.msgpack.encode([plain, [[array.dtype.str, list(array.shape)] for array in contiguous]])
    parts: list[bytes | memoryview] = [header, *(array.data.cast("B") for array in contiguous if array.size)]
    crc = 0
    for part in parts:
        crc = zlib.crc32(part, crc)
    replace_durably(path, [_HEAD.pack(_MAGIC, crc, len(header)), *parts])


def read_arrays(path: Path) -> tuple[Any, list[NDArray[Any]]]:
    """Read a file written by :func:`write_arrays`; the arrays are views. Raise ``ValueError`` if it is damaged.

    Raises ``OSError`` if it cannot be read.
    """
    data = path.read_bytes()
    if len(data) < _HEAD.size:
        raise ValueError(f"{path} is cut off")
    magic, crc, length = _HEAD.unpack_from(data)
    if magic != _MAGIC or zlib.crc32(memoryview(data)[_HEAD.size :]) != crc:
        raise ValueError(f"{path} is damaged")
    plain, layouts = msgspec.msgpack.decode(memoryview(data)[_HEAD.size : _HEAD.size + length])
    offset, arrays = _HEAD.size + length, []
    for kind, shape in layouts:
        dtype = np.dtype(kind)
        count = int(np.prod(shape, dtype=np.int64))
        arrays.append(np.frombuffer(data, dtype, count, offset).reshape(shape))
        offset += count * dtype.itemsize
    return plain, arrays

"""Convert between numpy and Arrow arrays through their buffers (pure).

pyarrow's own conversions (``pa.array``, ``to_numpy``, ``take`` with a numpy array) import pandas if it is installed.
That would stall a running collector for half a second, and cost it 40 MB for good.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray


def from_numpy(values: NDArray[Any], *, nulls: NDArray[np.bool_] | None = None, kind: pa.DataType = None) -> pa.Array:
    """Return numbers or booleans as an Arrow array. ``kind`` is another type of the same width, such as a timestamp."""
    data = np.packbits(values, bitorder="little") if values.dtype == np.bool_ else np.ascontiguousarray(values)
    valid = None if nulls is None else pa.py_buffer(np.packbits(~nulls, bitorder="little"))
    return pa.Array.from_buffers(kind or pa.from_numpy_dtype(values.dtype), len(values), [valid, pa.py_buffer(data)])


def from_strings(texts: Sequence[str]) -> pa.Array:
    """Return texts as an Arrow array."""
    encoded = [text.encode() for text in texts]
    offsets = np.cumsum([0, *map(len, encoded)], dtype=np.int32)
    return pa.Array.from_buffers(
        pa.string(), len(texts), [None, pa.py_buffer(offsets), pa.py_buffer(b"".join(encoded))]
    )


def to_numpy(column: pa.ChunkedArray | pa.Array) -> NDArray[Any]:
    """Return a numeric, boolean or timestamp column without nulls as a read-only numpy array."""
    array = _combine_chunks(column)
    if pa.types.is_boolean(array.type):
        return _unpack_bits(array.buffers()[1], array)
    dtype = np.dtype(np.int64 if pa.types.is_timestamp(array.type) else str(array.type))
    if not len(array):
        return np.zeros(0, dtype)
    return np.frombuffer(array.buffers()[1], dtype, count=len(array), offset=array.offset * dtype.itemsize)


def split_dictionary_column(column: pa.ChunkedArray) -> tuple[NDArray[np.int64], list[str]]:
    """Return a dictionary column's codes and values; null gets the code after the last value."""
    array = _combine_chunks(column)
    values: list[str] = array.dictionary.to_pylist()
    indices = array.indices
    codes = to_numpy(indices).astype(np.int64)
    if indices.null_count:
        codes[~_unpack_bits(indices.buffers()[0], indices)] = len(values)
    return codes, values


def _combine_chunks(column: pa.ChunkedArray | pa.Array) -> pa.Array:
    if not isinstance(column, pa.ChunkedArray):
        return column
    if not column.num_chunks:
        return pa.nulls(0, column.type)
    return column.chunk(0) if column.num_chunks == 1 else pa.concat_arrays(column.chunks)


def _unpack_bits(data: Any, array: pa.Array) -> NDArray[np.bool_]:
    if not len(array):
        return np.zeros(0, np.bool_)
    bits = np.unpackbits(np.frombuffer(data, np.uint8), bitorder="little")
    return bits[array.offset : array.offset + len(array)].astype(np.bool_)

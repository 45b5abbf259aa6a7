"""Serialize NumPy arrays for snapshots as dtype, shape and compressed bytes, without pickle (pure)."""

import zlib
from typing import Any

import numpy as np
from numpy.typing import NDArray


def pack(array: NDArray[Any]) -> dict[str, Any]:
    """Encode an array as a dict that msgpack can store; the arrays are mostly zeros, so light compression suffices."""
    return {
        "type": array.dtype.str,
        "shape": list(array.shape),
        "bytes": zlib.compress(np.ascontiguousarray(array).data, 1),
    }


def unpack(packed: dict[str, Any]) -> NDArray[Any]:
    """Decode the result of :func:`pack` into a writable array; raise ``ValueError`` if the bytes are damaged."""
    try:
        flat = np.frombuffer(zlib.decompress(packed["bytes"]), np.dtype(packed["type"]))
    except zlib.error as error:
        raise ValueError(f"damaged array: {error}") from error
    return flat.reshape(packed["shape"]).copy()

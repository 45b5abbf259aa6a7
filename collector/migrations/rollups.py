"""Read the hourly roll-ups that releases up to 0.5.0 stored, as one deflated NumPy array (pure).

Such an hour cannot be rolled up again once it is only in the history, and rewriting a year of them would delay a start.
"""

import io
import zlib

import numpy as np
from numpy.typing import NDArray

from fivenines_core.wire.packed_integers import unpack_columns

_DEFLATED = b"\x78"
"""The first byte of zlib's format."""


def unpack_rollup(body: bytes) -> NDArray[np.int64]:
    """Return the table of a roll-up that any release has stored. Raises ``ValueError`` or ``zlib.error``."""
    if body.startswith(_DEFLATED):
        return np.asarray(np.load(io.BytesIO(zlib.decompress(body))))
    return unpack_columns(body)

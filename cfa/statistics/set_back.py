"""Shift the timestamps in a snapshot after the collector's clock was set back, so that ages stay the same (pure)."""

from typing import Any

import numpy as np

from cfa.statistics.packing import pack, unpack

TIMESTAMP_RANGE = (1e9, 1e10)
"""Floats in this range are treated as UTC epoch seconds (2001 to 2286).

The only other values that get this large are evidence values, for which a shift of a few seconds is negligible.
"""


def shift_timestamps(state: Any, seconds: float) -> Any:
    """Return the evaluator's decoded snapshot ``state`` with every timestamp moved ``seconds`` earlier."""
    match state:
        case float() if TIMESTAMP_RANGE[0] < state < TIMESTAMP_RANGE[1]:
            return state - seconds
        case {"type": str(kind), "shape": _, "bytes": _} if np.dtype(kind).kind == "f":
            array = unpack(state)
            array[(array > TIMESTAMP_RANGE[0]) & (array < TIMESTAMP_RANGE[1])] -= seconds
            return pack(array)
        case dict():
            return {key: shift_timestamps(value, seconds) for key, value in state.items()}
        case list():
            return [shift_timestamps(value, seconds) for value in state]
    return state

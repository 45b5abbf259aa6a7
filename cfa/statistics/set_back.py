"""Shift the timestamps in a snapshot after the collector's clock was set back, so that ages stay the same (pure)."""

from typing import Any

import numpy as np

from cfa.statistics.packing import pack, unpack

MOMENTS = (1e9, 1e10)
"""Floats in this range are treated as UTC epoch seconds (2001 to 2286).

The only other values that get this large are evidence values, for which a shift of a few seconds is negligible.
"""


def earlier(state: Any, seconds: float) -> Any:
    """Return the evaluator's decoded snapshot ``state`` with every timestamp moved ``seconds`` earlier."""
    match state:
        case float() if MOMENTS[0] < state < MOMENTS[1]:
            return state - seconds
        case {"type": str(kind), "shape": _, "bytes": _} if np.dtype(kind).kind == "f":
            array = unpack(state)
            array[(array > MOMENTS[0]) & (array < MOMENTS[1])] -= seconds
            return pack(array)
        case dict():
            return {key: earlier(value, seconds) for key, value in state.items()}
        case list():
            return [earlier(value, seconds) for value in state]
    return state

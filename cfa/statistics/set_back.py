"""After the collector's clock was set back: what is remembered has happened as long ago as before (pure)."""

from typing import Any

import numpy as np

from cfa.statistics.packing import pack, unpack

MOMENTS = (1e9, 1e10)
"""Floating-point numbers between these are UTC epoch seconds (2001 to 2286). Only evidence grows as large, of which a few seconds are nothing."""


def earlier(state: Any, seconds: float) -> Any:
    """A judgement's decoded state with every moment in it ``seconds`` earlier."""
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

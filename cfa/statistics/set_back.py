"""Shift the times in stored state after the collector's clock was set back, so that ages stay the same (pure)."""

from typing import Any

from cfa.statistics.packing import pack, unpack
from fivenines_core.wire.marked_values import change_marked
from fivenines_core.wire.marks import NEVER, Mark


def shift_timestamps(state: Any, state_type: Any, seconds: float) -> Any:
    """Return the decoded ``state`` with every value that ``state_type`` marks as a time moved ``seconds`` earlier."""

    def shift(at: float) -> float:
        return at if at == NEVER else at - seconds

    def shift_array(packed: dict[str, Any]) -> dict[str, Any]:
        array = unpack(packed)
        times = array if array.ndim == 1 else array[..., 0]
        times[times != NEVER] -= seconds
        return pack(array)

    return change_marked(state, state_type, {Mark.TIMESTAMP: shift, Mark.PACKED_TIMESTAMPS: shift_array})

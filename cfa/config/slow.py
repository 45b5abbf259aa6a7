"""What is slow: an objective for the share of good answers that come within a limit, apart from availability (pure)."""

from bisect import bisect
from typing import Annotated

from pydantic import AfterValidator, Field

from cfa.config.destinations import Frozen
from fivenines_core.wire.series import LATENCY_BOUNDS_MS


def counted(limit_ms: float) -> float:
    """The limit, if answers are counted by it; raises ``ValueError`` with the two nearest that are."""
    if limit_ms not in LATENCY_BOUNDS_MS:
        place = min(max(bisect(LATENCY_BOUNDS_MS, limit_ms), 1), len(LATENCY_BOUNDS_MS) - 1)
        below, above = LATENCY_BOUNDS_MS[place - 1 : place + 1]
        raise ValueError(f"answers are not counted by {limit_ms:g} ms; take {below:g} ms or {above:g} ms")
    return limit_ms


class SlowObjective(Frozen):
    """So many of the good answers come within the limit."""

    limit_ms: Annotated[float, AfterValidator(counted)] = Field(description="1, 2, 5, 10, 20, 50 … 5000")
    objective: float = Field(0.99, gt=0, lt=1, description="the share of good answers that come within the limit")

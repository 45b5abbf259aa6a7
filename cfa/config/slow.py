"""Settings for a latency objective: the fraction of successful responses that must arrive within a limit (pure).

It is evaluated separately from availability.
"""

from bisect import bisect

from pydantic import Field

from fivenines_core.model.settings import Frozen
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS


class UnmeasurableLimit(ValueError):
    """A latency limit that is no bucket bound."""

    def __init__(self, problem: str, remedy: str) -> None:
        super().__init__(f"{problem}; {remedy}")
        self.problem = problem
        self.remedy = remedy


def check_latency_limit(limit_ms: float) -> float:
    """Return the limit if it is a latency bucket bound; otherwise raise ``ValueError`` naming the nearest two."""
    if limit_ms not in LATENCY_BOUNDS_MS:
        index = min(max(bisect(LATENCY_BOUNDS_MS, limit_ms), 1), len(LATENCY_BOUNDS_MS) - 1)
        below, above = LATENCY_BOUNDS_MS[index - 1 : index + 1]
        raise UnmeasurableLimit(
            f"only checks can be measured against {limit_ms:g} ms", f"write {below:g} ms or {above:g} ms"
        )
    return limit_ms


class SlowObjective(Frozen):
    """A latency objective: the fraction of successful responses that must arrive within the limit."""

    limit_ms: float = Field(
        ge=1,
        description="The latency limit in milliseconds. Checks can have any. For request counters and DynamoDB it must "
        "be 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000 or 5000.",
    )
    objective: float = Field(
        0.99, gt=0, lt=1, description="The fraction of successful responses that must arrive within the limit."
    )

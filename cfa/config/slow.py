"""Settings for a latency objective: the fraction of successful responses that must arrive within a limit (pure).

It is evaluated separately from availability.
"""

from bisect import bisect

from pydantic import Field

from fivenines_core.model.settings import Frozen
from fivenines_core.wire.latency_limit import latency_bounds


class UnmeasurableLimit(ValueError):
    """A latency limit that is no bucket bound."""

    def __init__(self, problem: str, remedy: str) -> None:
        super().__init__(f"{problem}; {remedy}")
        self.problem = problem
        self.remedy = remedy


def check_latency_limit(limit_ms: float, slow_ms: float | None = None) -> float:
    """Return the limit if it is a latency bucket bound; otherwise raise ``ValueError`` naming the nearest two.

    ``slow_ms`` is the service's ``slow``, which is among the bounds.
    """
    bounds = latency_bounds(slow_ms)
    if limit_ms not in bounds:
        index = min(max(bisect(bounds, limit_ms), 1), len(bounds) - 1)
        below, above = bounds[index - 1 : index + 1]
        raise UnmeasurableLimit(f"no latency bucket ends at {limit_ms:g} ms", f"write {below:g} ms or {above:g} ms")
    return limit_ms


class SlowObjective(Frozen):
    """A latency objective: the fraction of successful responses that must arrive within the limit."""

    limit_ms: float = Field(
        ge=1,
        description="The latency limit in milliseconds. For DynamoDB, and for requests unless it is their service's `slow`, it must "
        "be 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000 or 5000.",
    )
    objective: float = Field(
        0.99, gt=0, lt=1, description="The fraction of successful responses that must arrive within the limit."
    )

"""Name and sum up *refusals*: requests that got a 4xx, and count as no failure (pure).

The alarm engine needs them to tell a service that refuses its callers from one that has none. No figure uses them.
"""

from collections import Counter
from collections.abc import Mapping

from fivenines_core.wire.traffic import ANY_4XX

CALLER_GAVE_UP = 499
"""It is no response, so nobody was refused."""
REFUSAL_STATUSES_MAX = 8


def refusal_of(status: int) -> str | None:
    """Return the name of an HTTP status, if it is that of a refusal."""
    return f"HTTP {status}" if 400 <= status < CALLER_GAVE_UP else None


def sums_by_status(by_part: Mapping[str, Mapping[str, int]]) -> dict[str, int]:
    """Return the refusals of all parts together, given those of each status by part."""
    return with_few_statuses({status: sum(counts.values()) for status, counts in by_part.items()})


def with_few_statuses(refusals: Mapping[str, int]) -> dict[str, int]:
    """Return refusals with only the commonest statuses by name. The others count as ``ANY_4XX``, so the sum stays."""
    if len(refusals) <= REFUSAL_STATUSES_MAX:
        return dict(refusals)
    kept = Counter(dict(Counter(refusals).most_common(REFUSAL_STATUSES_MAX - 1)))
    kept[ANY_4XX] += sum(refusals.values()) - kept.total()
    return dict(kept)

"""Count downtime three times: without any excuse, with planned work excused, and with the exclusions too (pure).

An excuse is worth the difference that it makes. If the stages cost 100, 70 and 60 seconds, then 30 seconds were planned,
10 were excluded, and 60 count.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse


class Stages[Cost](NamedTuple):
    """The cost of all downtime, of that outside planned work, and of that without any excuse."""

    everything: Cost
    unplanned: Cost
    unexcused: Cost


def stages_of[Cost](evidence: UptimeEvidence, cost_with: Callable[[Sequence[Excuse]], Cost]) -> Stages[Cost]:
    """Return the three stages. One that has no further excuses is the same object as the one before."""
    work = evidence.planned_work
    has_exclusions = len(work) < len(evidence.excuses)
    everything = cost_with([])
    unplanned = cost_with(work) if work else everything
    unexcused = cost_with(evidence.excuses) if has_exclusions else unplanned
    return Stages(everything, unplanned, unexcused)


def remembered[Cost](cost_with: Callable[[Sequence[Excuse]], Cost]) -> Callable[[Sequence[Excuse]], Cost]:
    """Return a function that works out the cost only once for the same excuses of some evidence."""
    known: dict[tuple[int, ...], Cost] = {}

    def once(excuses: Sequence[Excuse]) -> Cost:
        key = tuple(map(id, excuses))  # they are not hashable, but last as long as their evidence
        if key not in known:
            known[key] = cost_with(excuses)
        return known[key]

    return once

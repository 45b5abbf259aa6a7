"""The course of a deployment, read from the counts: when a version came, what it replaced, when it ran alone (pure)."""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from cfa.deployments.gate.history import SLOTS, UNNAMED, Counts, no_counts

SWITCH_SLOTS = 2
"""If the others fall silent so soon after its first answer, a version has replaced them at once."""
ALONE_ANSWERS = 50
"""Later, it takes so many answers in a row: an outage silences the others, too."""

Sources = Mapping[str, Mapping[str, Counts]]


@dataclass(frozen=True, slots=True)
class Rollout:
    """Slots from ``start`` on are the version's. Those below ``before`` show the service under its ``predecessors``."""

    version: str
    start: int
    before: int
    predecessors: frozenset[str]
    alone: NDArray[np.bool_]
    answered: NDArray[np.intp]


def others_of(versions: Mapping[str, Counts], version: str) -> Counts:
    """The counts of all named versions but this one."""
    return sum((counts for name, counts in versions.items() if name not in (version, UNNAMED)), no_counts())


def rollout_of(sources: Sources, version: str, since: int | None, start_up_slots: float) -> Rollout:
    """``since``: the slot in which the deployment began. A version that never answers has ``start_up_slots`` to do so."""
    ours = sum((one[version] for one in sources.values() if version in one), no_counts()).sum(axis=1)
    others = np.flatnonzero(sum((others_of(one, version) for one in sources.values()), no_counts()).any(axis=1))
    earliest = 0 if since is None else since + 1
    answered = np.flatnonzero(ours[earliest:]) + earliest
    start = int(answered[0]) if len(answered) else SLOTS if since is None else earliest
    before = int(max(others[others <= start], default=start)) if since is None else max(since, 0)
    alone = np.zeros(SLOTS, np.bool_)
    later = others[others >= start]
    for first, end in zip((start, *(later + 1)), (*later, SLOTS), strict=True):
        if len(answered):
            alone[first:end] = first <= start + SWITCH_SLOTS or ours[first:end].sum() >= ALONE_ANSWERS
        else:
            alone[first:end] = end - first >= start_up_slots
    last = others[others < before][-1:]
    names = {name for one in sources.values() for name, counts in one.items() if counts[last].any()}
    return Rollout(version, start, before, frozenset(names - {version} | {UNNAMED}), alone, answered)

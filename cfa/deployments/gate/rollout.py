"""Infer a deployment's timeline from request counts by software version, for the deployment gate (pure).

The counts cover the last half hour in five-second slots. This module finds when the new version first responded, which
versions it replaced, and in which slots it was the only version running. The gate needs that to choose a baseline: the
other versions if they run at the same time, or else the time before the deployment.
"""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from cfa.statistics.versions import SLOTS, UNNAMED, no_counts
from cfa.statistics.windows import Counts

SWITCH_SLOTS = 2
"""A version replaced the others at once if they stop within this many slots of its first response."""
MIN_RESPONSES_ALONE = 50
"""The consecutive responses needed, later in a rollout, to conclude that the version runs alone.

Silence from the other versions is not enough, because an outage would silence them too.
"""

Sources = Mapping[str, Mapping[str, Counts]]
"""The counts by source, such as the canaries, and then by version. ``Counts`` has a row for each slot."""


@dataclass(frozen=True, slots=True)
class Rollout:
    """The timeline of one version's deployment. All times are slot indexes.

    Requests from slot ``start`` on are attributed to the version. The slots before ``baseline_end`` are the baseline,
    when the versions in ``predecessors`` were running. ``alone`` is a mask of the slots in which only this version ran,
    and ``answered`` lists the slots in which it responded.
    """

    version: str
    start: int
    baseline_end: int
    predecessors: frozenset[str]
    alone: NDArray[np.bool_]
    answered: NDArray[np.intp]


def other_version_counts(versions: Mapping[str, Counts], version: str) -> Counts:
    """Return the summed counts of all named versions except this one."""
    return sum((counts for name, counts in versions.items() if name not in (version, UNNAMED)), no_counts())


def infer_rollout(sources: Sources, version: str, since: int | None, start_up_slots: float) -> Rollout:
    """Infer a version's rollout. ``since`` is the slot in which the deployment began, if known.

    A version that never responds counts as running alone once no other has responded for ``start_up_slots``.
    """
    own_counts = sum((versions[version] for versions in sources.values() if version in versions), no_counts())
    own_requests = own_counts.sum(axis=1)
    other_counts = sum((other_version_counts(versions, version) for versions in sources.values()), no_counts())
    others_answered = np.flatnonzero(other_counts.any(axis=1))
    earliest = 0 if since is None else since + 1  # the slot ``since`` itself may hold requests from before
    answered = np.flatnonzero(own_requests[earliest:]) + earliest
    if since is None:
        start = int(answered[0]) if len(answered) else SLOTS  # without a response, no slot is the version's
        # The last slot up to ``start`` in which another version responded may hold the restart, so it is no baseline.
        baseline_end = int(max(others_answered[others_answered <= start], default=start))
    else:
        start = int(answered[0]) if len(answered) else earliest
        baseline_end = max(since, 0)

    # Go through the runs of slots, from ``start`` on, in which no other version responded. If the others responded
    # only in slots 12 and 20, and ``start`` is 10, these are 10 to 11, 13 to 19, and 21 to the end.
    alone = np.zeros(SLOTS, np.bool_)
    interruptions = others_answered[others_answered >= start]
    run_starts = (start, *(interruptions + 1))
    run_ends = (*interruptions, SLOTS)
    for first, end in zip(run_starts, run_ends, strict=True):
        if len(answered):
            has_replaced_at_once = first <= start + SWITCH_SLOTS
            alone[first:end] = has_replaced_at_once or own_requests[first:end].sum() >= MIN_RESPONSES_ALONE
        else:
            alone[first:end] = end - first >= start_up_slots

    # The predecessors are the versions in the baseline's last slot with a response. There may be no such slot.
    last_slot = others_answered[others_answered < baseline_end][-1:]
    names = {name for versions in sources.values() for name, counts in versions.items() if counts[last_slot].any()}
    predecessors = frozenset((names - {version}) | {UNNAMED})  # requests without a version always count as baseline
    return Rollout(version, start, baseline_end, predecessors, alone, answered)

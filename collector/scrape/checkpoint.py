"""Let a restarted collector go on from the counters that it last saw, and count no request twice (pure).

A *checkpoint* has a target's baselines as of one entry of the feed. It is up to a minute older than the collector's
stop, so the first increase after the restart also has requests that are in the ledger already. The feed says which.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from itertools import zip_longest

import msgspec

from collector.scrape.replicas import SavedReplica
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.counts import merge
from fivenines_core.wire.series import PartReadings


class Checkpoint(msgspec.Struct, frozen=True):
    """The baselines of one target, when the feed's latest entry had this ``cursor``."""

    cursor: int
    replicas: list[SavedReplica]


def added(earlier: PartReadings | None, later: PartReadings) -> PartReadings:
    """Return the sum of two counts, with the time of the later one."""
    if earlier is None:
        return later
    latency = dict(earlier.latency)
    for part, buckets in later.latency.items():
        latency[part] = merge(latency[part], buckets) if part in latency else buckets
    return replace(
        later,
        counts=_counts_added(earlier.counts, later.counts),
        statuses=_counts_added(earlier.statuses, later.statuses),
        refusals=dict(Counter(earlier.refusals) + Counter(later.refusals)),
        refusals_by_part=_counts_added(earlier.refusals_by_part, later.refusals_by_part),
        refused_successes=dict(Counter(earlier.refused_successes) + Counter(later.refused_successes)),
        latency=latency,
    )


def _counts_added[Key](
    counts: dict[Key, dict[str, int]], other: dict[Key, dict[str, int]]
) -> dict[Key, dict[str, int]]:
    return {key: dict(Counter(counts.get(key)) + Counter(other.get(key))) for key in counts | other}


def without_stored(new: Iterable[PartReadings], stored: PartReadings) -> tuple[tuple[PartReadings, ...], PartReadings]:
    """Take ``stored`` counts off ``new`` ones, and return what is left of both. Other replicas may have the rest."""
    new_left = []
    for parts in new:
        left = _less(parts, stored)
        stored = _less(stored, parts)
        if left.counts or left.latency:
            new_left.append(left)
    return tuple(new_left), stored


def _less(parts: PartReadings, other: PartReadings) -> PartReadings:
    latency = {}
    for part, buckets in parts.latency.items():
        left = tuple(
            max(0, own - known) for own, known in zip_longest(buckets, other.latency.get(part, ()), fillvalue=0)
        )
        if any(left):
            latency[part] = left
    counts = _counts_less(parts.counts, other.counts)
    refused_successes = Counter(parts.refused_successes) - Counter(other.refused_successes)
    return replace(
        parts,
        counts=counts,
        statuses=_counts_less(parts.statuses, other.statuses),
        refusals=dict(Counter(parts.refusals) - Counter(other.refusals)),
        refusals_by_part=_counts_less(parts.refusals_by_part, other.refusals_by_part),
        # The successes that were taken off may be another replica's, which were not refused.
        refused_successes=dict(refused_successes & Counter(counts.get(Outcome.SUCCESS))),
        latency=latency,
    )


def _counts_less[Key](counts: dict[Key, dict[str, int]], other: dict[Key, dict[str, int]]) -> dict[Key, dict[str, int]]:
    left = {key: Counter(by_part) - Counter(other.get(key)) for key, by_part in counts.items()}
    return {key: dict(by_part) for key, by_part in left.items() if by_part}

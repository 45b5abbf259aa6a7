"""Arrange the ledger's totals as grids of counts, and find the failed share that a quorum of locations saw (pure)."""

import numpy as np

from cfa.services.counting import good_and_bad
from cfa.services.interval_shares import Floats
from fivenines_core.wire.observation import Level
from fivenines_core.wire.totals import Ints, Totals


def count_grids(totals: Totals, rows: Ints, columns: Ints, height: int) -> tuple[Floats, Floats]:
    """Return the good and the bad counts as two grids. Each row of ``totals`` is added at its given row and column."""
    width = int(columns.max()) + 1
    cells = rows * width + columns
    good, bad = good_and_bad(totals)
    # An excluded failure shows that the service was watched, but is no downtime. So it counts as good.
    is_excluded = np.array([key.excluded for key in totals.keys])[totals.key]
    excluded = bad * is_excluded

    def to_grid(counts: Ints) -> Floats:
        return np.bincount(cells, counts, height * width).reshape(height, width).astype(np.float64, copy=False)

    return to_grid(good + excluded), to_grid(bad - excluded)


def shares_at_quorum(totals: Totals, step: int, probe_seconds: float, quorum: int | None) -> list[tuple[int, float]]:
    """Return the start and the failed share of each step in which enough locations saw one check fail.

    ``totals`` are those of that check alone, and ``probe_seconds`` is the time between two of its probes.
    """
    if not len(totals.key):
        return []
    first_step = totals.start.min() // step
    failed, probes = _probes_by_location(totals, columns=totals.start // step - first_step)

    # Where probing starts or stops within a step, each probe stands for its own interval, and not for the whole step.
    has_probes = probes > 0
    padded = np.pad(has_probes, ((0, 0), (1, 1)))
    has_probes_before_and_after = padded[:, :-2] & padded[:, 2:]
    least_probes = np.where(has_probes_before_and_after, 1, step // probe_seconds)
    shares = failed / np.maximum(probes, least_probes)

    # If two locations are needed, a step's share is that of the second worst. This is locations_needed for arrays.
    voters = has_probes.sum(axis=0)
    needed = np.clip(voters, 1, quorum) if quorum else voters // 2 + 1
    worst_first = -np.sort(-shares, axis=0)
    agreed = worst_first[needed - 1, np.arange(len(needed))]
    return [(int(first_step + column) * step, float(agreed[column])) for column in np.flatnonzero(agreed)]


def _probes_by_location(totals: Totals, columns: Ints) -> tuple[Floats, Floats]:
    """Return the failed planned probes and all planned probes, with a row for each location."""
    used_keys, rows = np.unique(totals.key, return_inverse=True)
    keys = tuple(totals.keys[number] for number in used_keys)
    own = Totals(totals.kind, keys, rows, totals.start, totals.version, totals.counts)
    good, bad = count_grids(own, rows, columns, height=len(keys))

    # Multiplying by one of these masks adds up the rows of each location's keys.
    is_of_location = np.array([[key.zone == zone for key in keys] for zone in {key.zone for key in keys}])
    is_retry = np.array([key.level is Level.CONFIRM for key in keys])
    planned = is_of_location & ~is_retry
    retries = is_of_location & is_retry

    failed = planned @ bad
    # One failure whose retries all succeeded would not have been an outage.
    is_refuted = (failed == 1) & (retries @ good > 0) & (retries @ bad == 0)
    return np.where(is_refuted, 0.0, failed), planned @ (good + bad)

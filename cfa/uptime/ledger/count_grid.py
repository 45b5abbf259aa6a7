"""Arrange stored counts as grids, and find the share of probes that failed at enough locations to count (pure).

The counts are ``Totals`` from the ledger, the collector's database. Each row of totals holds the counts of one
five-minute interval for one *key*, which says what was counted, such as one check from one location (``key.zone``).
``totals.keys`` lists the distinct keys, and ``totals.key`` holds each row's index into that list.
"""

import numpy as np

from cfa.statistics.counting import good_and_bad, left_out
from fivenines_core.wire.arrays import Floats, Ints
from fivenines_core.wire.categories import Level
from fivenines_core.wire.totals import Totals


def count_grids(totals: Totals, rows: Ints, columns: Ints, height: int) -> tuple[Floats, Floats]:
    """Return the good and the bad counts as two grids of ``height`` rows.

    Row ``i`` of ``totals`` is added to the grid cell ``[rows[i], columns[i]]``.
    """
    width = int(columns.max()) + 1
    cells = rows * width + columns
    good, bad = good_and_bad(totals)
    # An operator can exclude failures, as for maintenance. They are no downtime, but they show that the service was
    # watched, so they count as good.
    is_excluded = np.array([key.excluded for key in totals.keys])[totals.key]
    excluded = bad * is_excluded

    def to_grid(counts: Ints) -> Floats:
        return np.bincount(cells, counts, height * width).reshape(height, width).astype(np.float64, copy=False)

    return to_grid(good + excluded), to_grid(bad - excluded)


def left_out_grid(totals: Totals, rows: Ints, columns: Ints, height: int) -> Floats:
    """Return a grid as :func:`count_grids` does, of the requests that are neither good nor bad, such as those with 403."""
    width = int(columns.max()) + 1
    requests = left_out(totals)
    return np.bincount(rows * width + columns, requests, height * width).reshape(height, width).astype(np.float64)


def shares_at_quorum(totals: Totals, step: int, probe_seconds: float, quorum: int | None) -> list[tuple[int, float]]:
    """Return the start and the failed share of each step in which enough locations saw one check fail.

    ``totals`` are those of that check alone. ``step`` is the length of a step in seconds, and ``probe_seconds`` is the
    time between two probes. ``quorum`` is how many locations must see a failure; None means a majority.
    """
    if not len(totals.key):
        return []
    first_step = totals.start.min() // step
    failed, probes = _probes_by_location(totals, columns=totals.start // step - first_step)

    # All grids are indexed by [location, step]. If a neighbouring step has no probes, probing may have started or
    # stopped within this step, so the failures are divided by the probes of a whole step. With a probe a minute, a
    # single failed probe at the end of a five-minute step is then a share of 1/5, and not of 1.
    has_probes = probes > 0
    padded = np.pad(has_probes, ((0, 0), (1, 1)))
    has_probes_before_and_after = padded[:, :-2] & padded[:, 2:]
    least_probes = np.where(has_probes_before_and_after, 1, step // probe_seconds)
    shares = failed / np.maximum(probes, least_probes)

    # If two locations are needed, a step's share is that of the second worst location. Only locations with probes in
    # the step vote. This is the rule of cfa.detectors.checks.target.locations_needed, applied to arrays.
    voters = has_probes.sum(axis=0)
    needed = np.clip(voters, 1, quorum) if quorum else voters // 2 + 1
    worst_first = -np.sort(-shares, axis=0)
    agreed = worst_first[needed - 1, np.arange(len(needed))]
    return [(int(first_step + column) * step, float(agreed[column])) for column in np.flatnonzero(agreed)]


def _probes_by_location(totals: Totals, columns: Ints) -> tuple[Floats, Floats]:
    """Return the failed probes and all probes, as two grids indexed by ``[location, step]``.

    ``columns`` holds the step of each row of ``totals``. Only probes made on schedule (``planned``) are counted, and
    not the retries that a canary makes to confirm a failure.
    """
    # Leave out the keys that no row uses, so that ``good`` and ``bad`` are indexed by [used key, step].
    used_keys, rows = np.unique(totals.key, return_inverse=True)
    keys = tuple(totals.keys[number] for number in used_keys)
    own = Totals(totals.kind, keys, rows, totals.start, totals.version, totals.counts)
    good, bad = count_grids(own, rows, columns, height=len(keys))

    # These masks are indexed by [location, used key]. Multiplying a grid by a mask adds up each location's keys.
    is_of_location = np.array([[key.zone == zone for key in keys] for zone in {key.zone for key in keys}])
    is_retry = np.array([key.level is Level.CONFIRM for key in keys])
    planned = is_of_location & ~is_retry
    retries = is_of_location & is_retry

    failed = planned @ bad
    # One failure whose retries all succeeded would not have been an outage.
    is_refuted = (failed == 1) & (retries @ good > 0) & (retries @ bad == 0)
    return np.where(is_refuted, 0.0, failed), planned @ (good + bad)

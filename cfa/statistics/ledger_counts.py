"""Put the ledger's counts into the rolling windows, in place of results that the engine has not seen (pure).

The ledger returns five-minute sums as *totals*. The windows count by scope, in three *rings* of buckets that are 10 s,
5 min and 1 h long.
"""

from collections.abc import Iterable

import numpy as np

from cfa.statistics.cube import SIDES, AttemptPath, path_of
from cfa.statistics.intake import CanaryStatistics
from cfa.statistics.windows import EXCLUDED, KIND_OF, KINDS, RESOLUTIONS
from fivenines_core.wire.categories import Level, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.series import Series
from fivenines_core.wire.totals import TotalKey, Totals

KIND = "checks"
"""The kind of totals that is needed."""
SCOPES = frozenset({"region", "operation", "service", "table", "endpoint", "observer_zone"})
"""The kinds of scope that follow from the dimensions of those totals."""


class LedgerCounts:
    """Maps totals to the scopes of ``statistics``, through a path that has the same dimensions."""

    def __init__(self, statistics: CanaryStatistics) -> None:
        self._statistics = statistics
        self._paths: dict[tuple[str | None, ...], int] = {}
        """By zone, check, operation and resource, the index of the first path that has them."""
        self._indexed = 0
        """The number of the cube's paths that have been entered in ``_paths``."""

    def unknown_starts(self, totals: Totals) -> list[int]:
        """Return the start of one interval for each key of ``totals`` whose probes the engine has never seen.

        Such a key has no path yet. The caller reads the series of these intervals and passes them to :meth:`add_paths`.
        """
        is_unknown = np.array([_is_usable(key) and self._path_of(key) is None for key in totals.keys], np.bool_)
        key_numbers, first_row_of_keys = np.unique(totals.key, return_index=True)
        rows = first_row_of_keys[is_unknown[key_numbers]]
        return sorted(set(totals.start[rows].tolist()))

    def add_paths(self, all_series: Iterable[Series]) -> None:
        """Create the scopes of these series."""
        for series in all_series:
            if series.source is Source.CANARY and series.level is Level.ATTEMPT:
                self._statistics.cube.path_index(path_of(series))
        self._statistics.reserve()

    def overwrite(self, totals: Totals) -> None:
        """Replace the windows' counts by totals that cover whole hours. Doing it twice changes nothing."""
        cube = self._statistics.cube
        by_kind = np.zeros((len(totals.key), KINDS), np.int64)
        for outcome, column in zip(OUTCOMES, totals.counts, strict=True):
            by_kind[:, KIND_OF[outcome]] += column
        is_excluded = np.array([key.excluded for key in totals.keys], np.bool_)[totals.key]
        # In a row that an operator has excluded, all counts move to the column EXCLUDED.
        by_kind[is_excluded] = by_kind[is_excluded].sum(axis=1, keepdims=True) * (np.arange(KINDS) == EXCLUDED)
        paths = [self._path_of(key) if _is_usable(key) else None for key in totals.keys]
        path_of_row = np.array([-1 if path is None else path for path in paths], np.intp)[totals.key]
        # This is indexed by scope. A path's list of scopes is padded with -1, which selects the extra False at the end.
        is_restorable = np.array([kind in SCOPES for kind, _ in cube.nodes] + [False])
        # The first ring is skipped, because its buckets are shorter than the ledger's intervals.
        for ring, resolution in enumerate(RESOLUTIONS[1:], start=1):
            buckets = totals.start // resolution.seconds
            # A plain np.unique would import numpy.ma, which takes 1.4 MB that nothing else at the start needs.
            for bucket in sorted(set(buckets.tolist())):
                if not self._statistics.windows.holds(ring, bucket):
                    continue
                rows = np.flatnonzero((buckets == bucket) & (path_of_row >= 0))
                members = cube.membership[path_of_row[rows]]
                # Each row of the totals is added to every restorable scope of its path.
                index, column = np.nonzero(is_restorable[members])
                nodes, rows_to_add = members[index, column], rows[index]
                counts = np.zeros((len(cube.nodes), len(SIDES), KINDS), np.int64)
                np.add.at(counts, (nodes, cube.side[path_of_row[rows_to_add]]), by_kind[rows_to_add])
                self._statistics.windows.overwrite(ring, bucket, counts)

    def _path_of(self, key: TotalKey) -> int | None:
        paths: list[AttemptPath] = self._statistics.cube.paths
        for number, path in enumerate(paths[self._indexed :], start=self._indexed):
            self._paths.setdefault((path.observer_zone, path.check, path.operation, path.resource), number)
        self._indexed = len(paths)
        return self._paths.get((key.zone, key.check, key.operation.value, key.resource))


def _is_usable(key: TotalKey) -> bool:
    return key.source is Source.CANARY and key.level is Level.ATTEMPT and not key.untrusted

"""Group the ledger's series for a totals query, and build the query's result (pure).

The ledger stores counts by series, a combination of many dimensions. A totals query sums them into coarser groups. Its
``kind`` is ``tables`` (outcomes by table), ``cells`` (outcomes by zone and endpoint) or ``latency`` (latency buckets by
table).
"""

from collections.abc import Mapping, Sequence

import numpy as np
from msgspec.structs import replace
from numpy.typing import NDArray

from collector.ledger.columns import EXCLUDED, FLAGS, RECUSED, Table
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.series import Series
from fivenines_core.wire.totals import KINDS, TotalKey, Totals, key_of


class TotalGrouping:
    """Map from series ids to the groups of one kind of totals.

    It grows with the ledger; ids count from 1 without gaps.
    """

    def __init__(self, kind: str) -> None:
        self._kind = kind
        self._group_numbers: dict[TotalKey, int] = {}
        self._group_by_series_id: list[int] = [0]
        self._group_array = np.zeros(1, dtype=np.int64)

    def update(self, series_by_id: Mapping[int, Series]) -> None:
        """Assign groups to the series that are new since the last call."""
        for number in range(len(self._group_by_series_id), len(series_by_id) + 1):
            key = key_of(self._kind, series_by_id[number])
            self._group_by_series_id.append(self._group_numbers.setdefault(key, len(self._group_numbers)))

    def codes(self) -> NDArray[np.int64]:
        """Return the group number of each series, indexed by series id."""
        if len(self._group_array) != len(self._group_by_series_id):
            self._group_array = np.array(self._group_by_series_id, dtype=np.int64)
        return self._group_array

    def find_series_ids(self, where: Mapping[str, str]) -> list[int]:
        """Return the ids of the series whose group matches ``where``."""
        matches = [all(getattr(key, name) == value for name, value in where.items()) for key in self._group_numbers]
        if not any(matches):
            return []
        ids: list[int] = (np.flatnonzero(np.array(matches)[self.codes()[1:]]) + 1).tolist()
        return ids

    def build_totals(self, summed: Sequence[tuple[int, int, Table]], where: Mapping[str, str]) -> Totals:
        """Build totals from each interval's ``(start, version, table by group)``, for the keys that match ``where``."""
        tables = [(start, version, table) for start, version, table in summed if table.shape[1]]
        if not tables:
            return Totals.empty(self._kind)
        combined = np.concatenate([table for _, _, table in tables], axis=1)
        row_counts = [table.shape[1] for _, _, table in tables]
        starts = np.repeat(np.array([start for start, _, _ in tables], dtype=np.int64), row_counts)
        versions = np.repeat(np.array([version for _, version, _ in tables], dtype=np.int64), row_counts)
        distinct, key = np.unique(combined[0] * FLAGS + combined[1], return_inverse=True)
        unflagged_keys = list(self._group_numbers)
        keys = tuple(
            replace(unflagged_keys[number // FLAGS], recused=bool(number & RECUSED), excluded=bool(number & EXCLUDED))
            for number in distinct.tolist()
        )
        first = 2 + (len(OUTCOMES) if self._kind == "latency" else 0)
        counts = combined[first : first + len(KINDS[self._kind])]
        totals = Totals(self._kind, keys, key.astype(np.int64), starts, versions, counts)
        if not where:
            return totals
        matches = [all(getattr(total_key, name) == value for name, value in where.items()) for total_key in keys]
        return totals.take(np.array(matches, dtype=np.bool_)[totals.key])

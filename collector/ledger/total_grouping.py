"""Group the ledger's series for a totals query, and build the query's result (pure).

The query's ``kind`` is ``tables`` (outcomes by resource), ``cells`` (by zone and check), ``checks`` (by all three),
``latency`` (latency buckets by resource), ``locations`` (outcomes and latency buckets by resource and zone) or
``hosts`` (outcomes by resource, zone and host). A *group* is the series that agree in those dimensions.

A ``Table`` is indexed by ``[column, row]``. In the ledger's, a row has a series' id, its flags (untrusted, excluded)
and its counts. In ``Totals``, ``keys`` has the distinct combinations of dimensions, and ``key`` each row's index among
them.
"""

from collections.abc import Mapping, Sequence

import numpy as np
from msgspec.structs import replace
from numpy.typing import NDArray

from collector.ledger.columns import EXCLUDED, FIRST_COUNT, FLAG_BITS, FLAGS, ID, UNTRUSTED, Table
from collector.ledger.grouping import firsts_of_runs, renumbered
from fivenines_core.model.resources import service_of_key
from fivenines_core.wire.categories import Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.series import Series
from fivenines_core.wire.stored_names import stored_value
from fivenines_core.wire.totals import KINDS, TotalKey, Totals, key_of, sum_groups

_START, _VERSION, _CODE, _FIRST_SUM = range(4)
"""The columns of sums by interval and group. A code is ``group * FLAGS + flags``."""


def failing_traffic(totals: Totals) -> Totals:
    """Return the rows that the kind ``hosts`` needs: those in which real requests of a service failed."""
    failing = totals.failing()
    used, key = np.unique(failing.key, return_inverse=True)
    keys = tuple(totals.keys[number] for number in used.tolist())
    is_traffic = np.array([each.source is not Source.CANARY and bool(service_of_key(each)) for each in keys], np.bool_)
    return Totals(totals.kind, keys, key, failing.start, failing.version, failing.counts).take(is_traffic[key])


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
        groups_from_id_1 = self.codes()[1:]  # no series has the id 0
        ids: list[int] = (np.flatnonzero(self._matches(where)[groups_from_id_1]) + 1).tolist()
        return ids

    def _matches(self, where: Mapping[str, str]) -> NDArray[np.bool_]:
        """Return for each group whether it matches ``where``."""
        matches = np.ones(len(self._group_numbers), np.bool_)
        for name, value in where.items():
            matches &= np.array([stored_value(key, name) == value for key in self._group_numbers], np.bool_)
        return matches

    def sum_intervals(self, intervals: Sequence[tuple[int, int, Table]]) -> Table:
        """Sum each interval's ``(start, version, table by series)`` by group.

        The result has a row for each interval and code, with the columns from ``_START`` to ``_FIRST_SUM`` and beyond.
        """
        # A table's latency buckets follow its outcomes.
        first = FIRST_COUNT + (len(OUTCOMES) if self._kind == "latency" else 0)
        width = len(KINDS[self._kind])
        tables = [table for _, _, table in intervals]
        sizes = [table.shape[1] for table in tables]
        row_keys = np.concatenate([table[:FIRST_COUNT] for table in tables], axis=1)
        sums = np.empty((_FIRST_SUM + width, sum(sizes)), dtype=np.int64)
        sums[_START] = np.repeat([start for start, _, _ in intervals], sizes)
        sums[_VERSION] = np.repeat([version for _, version, _ in intervals], sizes)
        # Fill in each row's code and counts. Writing through ``out`` saves a copy of these large arrays.
        np.add((self.codes() * FLAGS).take(row_keys[ID]), row_keys[FLAG_BITS], out=sums[_CODE])
        np.concatenate([table[first : first + width] for table in tables], axis=1, out=sums[_FIRST_SUM:])
        # Rows with the same interval and code get the same sort key, and are added up.
        sort_keys = sums[_START] * (len(self._group_numbers) * FLAGS) + sums[_CODE]
        if (sort_keys[1:] > sort_keys[:-1]).all():  # already sorted, and no two rows to add up
            return sums
        order = np.argsort(sort_keys, kind="stable")
        firsts = firsts_of_runs(sort_keys[order])
        return np.concatenate([sums[:_FIRST_SUM, order[firsts]], sum_groups(sums[_FIRST_SUM:], order, firsts)])

    def build_totals(self, summed: Sequence[Table], where: Mapping[str, str]) -> Totals:
        """Build totals from results of :meth:`sum_intervals`, for the keys that match ``where``."""
        if where:
            matches = self._matches(where)
            summed = [table[:, matches[table[_CODE] // FLAGS]] for table in summed]
        combined = summed[0] if len(summed) == 1 else np.concatenate(summed, axis=1)
        codes, key_of_rows = renumbered(combined[_CODE])
        unflagged_keys = list(self._group_numbers)
        keys = tuple(
            replace(
                unflagged_keys[number // FLAGS], untrusted=bool(number & UNTRUSTED), excluded=bool(number & EXCLUDED)
            )
            for number in codes.tolist()
        )
        return Totals(self._kind, keys, key_of_rows, combined[_START], combined[_VERSION], combined[_FIRST_SUM:])

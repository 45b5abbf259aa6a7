"""Aggregate ledger counts over the dimensions that a query does not group by (pure).

To group by zone, for example, the other dimensions are blanked, and the series that have become equal are summed.

Each finished interval is also stored with a *summary*, which is already grouped by the dimensions in ``SUMMARY``. Most
queries read only that.
"""

from collections.abc import Collection, Mapping, Sequence

import numpy as np
from msgspec import structs

from collector.ledger.columns import RowKey, Table, regroup, table_to_rows
from fivenines_core.wire.categories import Source
from fivenines_core.wire.counts import CountVector
from fivenines_core.wire.series import Series
from fivenines_core.wire.stored_names import fields_by_stored_name

OPTIONAL: tuple[str, ...] = (
    "endpoint",
    "connection",
    "partition",
    "router",
    "router_zone",
    "node",
    "node_zone",
)
REQUIRED: tuple[str, ...] = ("host", "zone", "table")
DIMENSIONS: tuple[str, ...] = (*REQUIRED, *OPTIONAL)
"""The dimensions that a query may group by.

Three more are always kept, because sums across them are meaningless: source (canary, customer or server), operation,
and level (single attempts or whole SDK calls).
"""

SUMMARY: tuple[str, ...] = ("zone", "table", "endpoint", "connection", "partition")
"""The dimensions of a client's series that a sealed interval's summary keeps. Server series are few and keep all."""


def to_summary_series(series: Series) -> Series:
    """Return the series under which ``series`` is summarised when an interval is sealed."""
    return series if series.source is Source.SERVER else reduce_series(series, SUMMARY)


def summary_suffices(source: Source | None, by: Collection[str] | None) -> bool:
    """Return whether the summaries can serve a query; a month is then read in seconds."""
    return source is Source.SERVER or (by is not None and set(by) <= set(SUMMARY))


def reduce_series(series: Series, by: Collection[str]) -> Series:
    """Return ``series`` with all dimensions outside ``by`` blank: None, or "" where a string is required."""
    fields = fields_by_stored_name(Series)
    blank = {fields[name]: "" if name in REQUIRED else None for name in DIMENSIONS if name not in by}
    return structs.replace(series, **blank)


class SeriesGrouping:
    """Map from series ids to their groups under ``by``. It grows with the ledger; ids count from 1 without gaps."""

    def __init__(self, by: Collection[str]) -> None:
        self._by = by
        self._numbers: dict[Series, int] = {}
        self._group_of: list[int] = [0]  # index: series id
        self._as_array = np.zeros(1, dtype=np.int64)
        self.names: list[Series] = []
        """The series that represents each group, indexed by group number."""

    def update(self, series_by_id: Mapping[int, Series]) -> None:
        """Assign groups to the series that are new since the last call."""
        for number in range(len(self._group_of), len(series_by_id) + 1):
            group = reduce_series(series_by_id[number], self._by)
            if group not in self._numbers:
                self._numbers[group] = len(self.names)
                self.names.append(group)
            self._group_of.append(self._numbers[group])

    def roll_up(self, table: Table) -> dict[RowKey, CountVector]:
        """Return the table's rows summed by ``(group, flags)``."""
        return table_to_rows(regroup(table, self._get_group_array()))

    def _get_group_array(self) -> np.ndarray[tuple[int], np.dtype[np.int64]]:
        if len(self._as_array) != len(self._group_of):
            self._as_array = np.array(self._group_of, dtype=np.int64)
        return self._as_array


def roll_up(
    names: Sequence[Series], table: Table, by: Collection[str]
) -> tuple[dict[RowKey, CountVector], list[Series]]:
    """Sum a table under ``by``; return the rows by ``(group, flags)`` and the series that represents each group.

    The table's first column is an index into ``names``.
    """
    numbers: dict[Series, int] = {}
    groups = [numbers.setdefault(reduce_series(series, by), len(numbers)) for series in names]
    return table_to_rows(regroup(table, np.array(groups, dtype=np.int64))), list(numbers)

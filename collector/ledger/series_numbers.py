"""Assign integer ids to series and cache them for the ledger's writer (shell)."""

import sqlite3
from collections.abc import Collection, Iterable, Iterator, Sequence

import numpy as np

from collector.ledger import schema
from collector.ledger.file import read_series
from collector.ledger.rollup import to_summary_series
from fivenines_core.wire.series import Series
from fivenines_core.wire.stored_names import stored_value


class SeriesRegistry:
    """Two-way map between series and their ids, which count from 1 without gaps.

    Use it from one thread. Create a new one after an error, because its memory may be ahead of the file.
    """

    def __init__(self, database: sqlite3.Connection) -> None:
        self._database = database
        self._series: list[Series] = [series for _, series in read_series(database)]
        self._ids: dict[Series, int] = {series: index + 1 for index, series in enumerate(self._series)}
        self._part_ids: dict[Series, dict[str, int]] = {}
        """The ids of each service's parts by name, since building a part's series costs more than storing its counts."""
        self._summary_ids = np.zeros(1, dtype=np.int64)

    def intern(self, series: Series) -> int:
        """Return the id of a series. A new series is inserted, so call this within a transaction."""
        series_id = self._ids.get(series)
        if series_id is None:
            self._series.append(series)
            series_id = self._ids[series] = len(self._series)
            row = (series_id, *[stored_value(series, column) for column in schema.SERIES_COLUMNS])
            self._database.execute(schema.ADD_SERIES, row)
        return series_id

    def intern_all(self, series_list: Iterable[Series]) -> list[int]:
        """Return the ids of several series, in order; call this within a transaction."""
        return [self.intern(series) for series in series_list]

    def intern_parts(self, service: Series, parts: Collection[str]) -> list[int]:
        """Return the ids of the series of a service's parts, in order; call this within a transaction."""
        ids = self._part_ids.setdefault(service, {})
        for part in parts:
            if part not in ids:
                ids[part] = self.intern(service.of_part(part))
        return [ids[part] for part in parts]

    def get(self, number: int) -> Series:
        """Return the series with this id."""
        return self._series[number - 1]

    def select(self, numbers: Sequence[int]) -> Iterator[tuple[int, Series]]:
        """Return ``(id, series)`` for each of the given ids."""
        return ((number, self.get(number)) for number in numbers)

    def map_to_summary_ids(self) -> np.ndarray[tuple[int], np.dtype[np.int64]]:
        """Return an array that maps each series id to the id of its summary series.

        A summary series is the same series with its finest dimensions left blank (:mod:`collector.ledger.rollup`).
        Missing ones are inserted, so call this within a transaction.
        """
        while self.unmapped_count:
            self.map_next(self.unmapped_count)
        return self._summary_ids

    @property
    def unmapped_count(self) -> int:
        """The number of series whose summary series has not been looked up yet."""
        return len(self._series) - len(self._summary_ids) + 1

    def map_next(self, count: int) -> None:
        """Look up or insert the summary series of the next ``count`` series; call this within a transaction."""
        first = len(self._summary_ids) - 1
        new_ids = [self.intern(to_summary_series(series)) for series in self._series[first : first + count]]
        self._summary_ids = np.concatenate([self._summary_ids, np.array(new_ids, dtype=np.int64)])

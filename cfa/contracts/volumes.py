"""Keep the number of requests in every five minutes, for contracts that count by the hour or by the period (pure).

All other figures need only the intervals with failures, which are far quicker to read.
"""

from collections import defaultdict
from collections.abc import Collection
from typing import NamedTuple

import numpy as np

from cfa.statistics.counting import good_and_bad
from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES
from cfa.uptime.requests.downtime import Array
from fivenines_core.model.renames import Renames
from fivenines_core.model.resources import service_of_key
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.part import ServiceOrPart, WholeService
from fivenines_core.wire.service_points import SOURCES
from fivenines_core.wire.totals import TotalKey, Totals

_NUMBER_OF_SOURCE = {SOURCES[number]: number for number in TRAFFIC_SOURCES}
_UNUSED = -1
"""The row for counts that are not wanted. It indexes a spare last row, which is dropped once the counts are added."""


class IntervalVolume(NamedTuple):
    """The ``requests`` of the intervals with these ``starts``, at one source."""

    starts: Array
    requests: Array


class Volumes:
    """The requests of some services and parts. No time may be added twice.

    Each call of :meth:`add` stores a *grid* of requests, with a row for each name and source, and a column for each
    interval. A name and source has the same row in all grids, but those from before it was first seen lack that row.
    """

    def __init__(self, names: Collection[ServiceOrPart], renames: Renames) -> None:
        self.names = frozenset(names)
        self.has_services = any(isinstance(name, WholeService) for name in names)
        self._renames = renames
        self._rows: dict[ServiceOrPart, dict[int, int]] = defaultdict(dict)
        """By name and source, the row in the grids."""
        self._row_count = 0
        self._rows_of_key: dict[TotalKey, tuple[int, int]] = {}
        self._chunks: list[tuple[Array, Array]] = []
        """The starts of some intervals, and a grid with a column for each."""

    def add(self, of_services: Totals, totals: Totals) -> None:
        """Add all counts of some intervals. ``of_services`` has the same rows, but may lack more of our own probes."""
        if not len(totals.start):
            return
        self._rows_of_key |= {key: self._rows_for(key) for key in totals.keys if key not in self._rows_of_key}
        starts = np.arange(totals.start.min(), totals.start.max() + 1, INTERVAL_SECONDS)
        columns = (totals.start - starts[0]) // INTERVAL_SECONDS
        grid = np.zeros((self._row_count + 1, len(starts)), np.int64)  # the last row takes what is unused
        # Each count is added twice: to the row of its service, and to that of its part. ``totals.key`` has each count's
        # index into ``totals.keys``.
        service_row_of_key, part_row_of_key = np.array([self._rows_of_key[key] for key in totals.keys]).T
        for row_of_key, counted in ((service_row_of_key, of_services), (part_row_of_key, totals)):
            good, bad = good_and_bad(counted)
            np.add.at(grid, (row_of_key[totals.key], columns), good + bad)
        self._chunks.append((starts, grid[:_UNUSED].astype(np.min_scalar_type(grid.max()))))

    def of(self, name: ServiceOrPart) -> dict[int, IntervalVolume]:
        """Return the requests of a service or part, by the number of each source that has counted some."""
        by_source = {}
        for number, row in self._rows[name].items():
            chunks = [(starts, grid[row]) for starts, grid in self._chunks if row < len(grid)]
            all_starts, all_requests = zip(*chunks, strict=True)
            by_source[number] = IntervalVolume(np.concatenate(all_starts), np.concatenate(all_requests))
        return by_source

    def _rows_for(self, key: TotalKey) -> tuple[int, int]:
        """Return the row of a key's service, and that of its part."""
        number = _NUMBER_OF_SOURCE.get((key.source, key.level))
        if number is None or key.untrusted or key.at_node:
            return _UNUSED, _UNUSED
        service = self._renames.name(service_of_key(key) or "")
        of_service = self._row(WholeService(service), number)
        of_part = self._row(self._renames.of(key.part), number) if key.part else _UNUSED
        return of_service, of_part

    def _row(self, name: ServiceOrPart, number: int) -> int:
        if name not in self.names:
            return _UNUSED
        if number not in self._rows[name]:
            self._rows[name][number] = self._row_count
            self._row_count += 1
        return self._rows[name][number]

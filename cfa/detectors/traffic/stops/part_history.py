"""Give the counts of one part the form of those of a whole source, so that the same rule can judge both (pure)."""

from functools import cached_property
from typing import NamedTuple

from cfa.detectors.traffic.counts.history import CountHistory
from cfa.detectors.traffic.model.count_table import Array, CountTable


class PartHistory(NamedTuple):
    """What a :class:`CountHistory` says of one part. Its ``refusals`` are by status, and lack the deliberate ones."""

    since: float
    until: float
    table: CountTable
    refusals: dict[str, Array]

    def totals(self) -> CountTable:
        """Return all of its counts."""
        return self.table

    def served_between(self, start: float, end: float) -> float:
        """Return the requests of a time that were not refused."""
        return float(self.table.fractions(start, end).dot(self.table.requests - self.table.refused))

    def refusals_between(self, start: float, end: float) -> dict[str, float]:
        """Return the requests of a time that got a 4xx, by status."""
        fractions = self.table.fractions(start, end)
        return {status: float(fractions.dot(refused)) for status, refused in self.refusals.items()}


Counts = CountHistory | PartHistory


class PartHistories:
    """The counts of one source at one tick. They are unpacked only if a part is asked for, and then only once."""

    def __init__(self, history: CountHistory) -> None:
        self._history = history

    @cached_property
    def _table(self) -> CountTable:
        return self._history.table()

    @cached_property
    def _refusals(self) -> dict[str, Array]:
        return self._history.refusal_tables()

    def of(self, part: str) -> PartHistory:
        """Return the counts of a part."""
        column = self._history.columns[part]
        refusals = {status: table[:, column] for status, table in self._refusals.items()}
        return PartHistory(float(self._table.since.min()), self._history.until, self._table.select(column), refusals)

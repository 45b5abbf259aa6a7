"""Assign array rows to tables, and hold each table's name, group and objective (pure).

The collector sends counts for numbered series, and each series has labels such as table, operation and vantage. The
counts of clients and servers are never added together, so a table gets a separate *subject* number for each.

Only series that count single attempts get a row, not those that count whole calls with their retries. Canary series are
ignored because the canary detector handles them.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from cfa.dynamodb.tables.layout import row_of, subject_of
from cfa.statistics.cube import SIDES
from cfa.statistics.objective import Objective
from fivenines_core.dynamodb.column_batch import Frame, FrameError, Names, Texts
from fivenines_core.model.resources import service_of
from fivenines_core.wire.categories import Level, OperationClass, Source

VANTAGES: tuple[Source, ...] = (Source.CUSTOMER, Source.SERVER)
NO_ROW = -1
UNGROUPED = ""


class TableGroup(NamedTuple):
    """The tables of one name pattern, or those of one ``dynamodb:`` service, as one vantage counts them."""

    vantage: int
    name: str


class TableIndex:
    """The registry of subjects and table groups, and the row of every series id.

    ``tables``, ``vantage`` and ``group`` are indexed by subject number, and hold its table name, its index in
    :data:`VANTAGES` and its group number. ``number_of[vantage][table]`` is the reverse lookup. ``series`` is the number
    of series registered so far.
    """

    def __init__(self, objective: Objective, group_pattern: str | None = None) -> None:
        self._objective = objective
        self._pattern = re.compile(group_pattern) if group_pattern else None
        self.number_of: tuple[dict[str, int], ...] = tuple({} for _ in VANTAGES)
        self.tables: list[str] = []
        self.vantage: list[int] = []
        self.groups: list[TableGroup] = []
        """The groups by their number, including :data:`UNGROUPED`."""
        self.group: list[int] = []
        self._group_of: dict[tuple[int, str], int] = {}
        self._row_of = np.zeros(1024, np.int64)
        self.series = 0
        self._vantages = np.zeros(0, np.int64)
        """A copy of ``vantage`` as an array, which :attr:`vantages` renews when subjects were added."""

    @property
    def row_of_series(self) -> NDArray[np.int64]:
        """The row of each series id, or :data:`NO_ROW` for series that are not evaluated here."""
        return self._row_of[: self.series]

    def vantage_of(self, rows: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the vantage index of each row."""
        return self.vantages[subject_of(rows)]

    def name_of(self, row: int) -> str:
        """Return the name of a row's table."""
        return self.tables[subject_of(row)]

    @property
    def vantages(self) -> NDArray[np.int64]:
        """The vantage index of every subject."""
        if len(self._vantages) < len(self.vantage):
            self._vantages = np.array(self.vantage, np.int64)
        return self._vantages

    def counted_by(self, subject: int) -> Source:
        """Return who counts a subject's requests."""
        return VANTAGES[self.vantage[subject]]

    @property
    def is_server(self) -> NDArray[np.bool_]:
        """For each subject, whether servers count it."""
        return np.asarray(self.vantages == VANTAGES.index(Source.SERVER))

    def find_subject(self, vantage: Source, table: str) -> int | None:
        """Return the subject number of a table for a vantage, or None if it is unknown."""
        return self.number_of[VANTAGES.index(vantage)].get(table)

    def allowed(self, subject: int) -> float:
        """Return the failure ratio that a subject's objective allows."""
        return self._objective.allowed(self.tables[subject])

    def add_series(self, frame: Frame) -> None:
        """Register a page of ``GET /v1/counters/series``; raise :class:`FrameError` if it is not the next page."""
        if not isinstance(frame.header, Names):
            raise FrameError("not a page of series")
        count = frame.header.count
        if count and int(frame.numbers[0]) != self.series:
            raise FrameError(f"requested series {self.series}, but got {int(frame.numbers[0])}")
        # A page has a column for each label, with a text for each series. Turn three of them into arrays of numbers, in
        # which -1 marks a text that is not evaluated here, such as the vantage "canary".
        columns = {column.dimension: column for column in frame.columns}
        vantage = _map_texts(columns.get("vantage"), count, {str(v): n for n, v in enumerate(VANTAGES)})
        side = _map_texts(columns.get("operation"), count, {str(o): SIDES.index(o.side) for o in OperationClass})
        # A series without a level counts single attempts.
        level = _map_texts(columns.get("level"), count, {str(Level.ATTEMPT): 0}, if_missing=0)
        evaluated = (vantage >= 0) & (side >= 0) & (level >= 0)
        rows = np.full(count, NO_ROW, np.int64)
        subjects = self._register_subjects(columns.get("table"), vantage, evaluated)
        rows[evaluated] = row_of(subjects[evaluated], side[evaluated])
        self._append_series_rows(rows)

    def _append_series_rows(self, rows: NDArray[np.int64]) -> None:
        after = self.series + len(rows)
        if after > len(self._row_of):
            grown = np.zeros(max(after, 2 * len(self._row_of)), np.int64)
            grown[: self.series] = self.row_of_series
            self._row_of = grown
        self._row_of[self.series : after] = rows
        self.series = after

    def _register_subjects(
        self, column: Texts | None, vantage: NDArray[np.int64], evaluated: NDArray[np.bool_]
    ) -> NDArray[np.int64]:
        """Register the tables of the ``evaluated`` series, and return each series' subject number (-1 for others)."""
        if column is None:
            raise FrameError("series without a table")
        # The code n stands for ``column.texts[n - 1]``. If ``column.codes`` is None, every series has the first text.
        codes = np.ones(len(vantage), np.int64) if column.codes is None else column.codes.astype(np.int64)
        subjects = np.full(len(vantage), -1, np.int64)
        for v in range(len(VANTAGES)):
            selected = evaluated & (vantage == v)
            if selected.any():
                # Register each table once, in the order of its first series.
                used_codes, first_positions = np.unique(codes[selected], return_index=True)
                subject_by_code = np.zeros(len(column.texts) + 1, np.int64)
                for code in used_codes[np.argsort(first_positions)].tolist():
                    subject_by_code[code] = self.register(v, column.texts[code - 1])
                subjects[selected] = subject_by_code[codes[selected]]
        return subjects

    def register(self, vantage: int, table: str) -> int:
        """Return a subject's number, registering it if it is new."""
        known = self.number_of[vantage]
        number = known.get(table)
        if number is None:
            number = known[table] = len(self.tables)
            self.tables.append(table)
            self.vantage.append(vantage)
            self.group.append(self._register_group(vantage, table))
        return number

    def group_name(self, table: str) -> str:
        """Return a table's group: its service, or else the group pattern's match, or else :data:`UNGROUPED`."""
        if service := service_of(table):
            return service
        match = self._pattern.search(table) if self._pattern else None
        if match is None:
            return UNGROUPED
        name = match.group(1) if match.re.groups else match.group()
        return name or UNGROUPED

    def _register_group(self, vantage: int, table: str) -> int:
        name = self.group_name(table)
        number = self._group_of.get((vantage, name))
        if number is None:
            number = self._group_of[vantage, name] = len(self.groups)
            self.groups.append(TableGroup(vantage, name))
        return number

    def forget_series(self) -> None:
        """Discard the series ids but keep the subjects, after the collector renumbered its series (a new ledger)."""
        self.series = 0

    def restore(self, tables: Sequence[str], vantages: Sequence[int], rows: NDArray[np.int64]) -> None:
        """Restore saved subjects and series rows into an empty index."""
        for table, vantage in zip(tables, vantages, strict=True):
            self.register(vantage, table)
        self._append_series_rows(rows)


def _map_texts(column: Texts | None, count: int, known: Mapping[str, Any], if_missing: int = -1) -> NDArray[np.int64]:
    """Map the text of each of ``count`` series to a number through ``known``. An unknown text gives -1.

    A column lists each of its texts once, and has a code for each series: 0 for no text, or n for ``texts[n - 1]``.
    """
    if column is None:
        return np.full(count, if_missing, np.int64)
    number_by_code = np.array([if_missing, *(known.get(text, -1) for text in column.texts)], np.int64)
    if column.codes is None:  # all series have the same text, or all have none
        return np.full(count, number_by_code[1] if column.texts else if_missing, np.int64)
    return number_by_code[column.codes]

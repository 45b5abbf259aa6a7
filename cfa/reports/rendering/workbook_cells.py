"""Describe the cells and the sheets of a customer's workbook (pure)."""

import datetime as dt
from collections.abc import Iterable, Mapping, Sequence
from string import ascii_uppercase
from typing import NamedTuple

from cfa.reports.model.period import Period

PLAIN = "General"
SECONDS = "#,##0.000"
MINUTES = "#,##0.00"
SHARE = "0.0######%"
TOLERANCE_SECONDS = 1e-7
HEADER_ROWS = 3
"""A table begins with its title, its explanation and the headings of its columns."""


class Formula(NamedTuple):
    """A formula, and its result for the viewers that do not calculate."""

    text: str
    value: float | str


Cell = Formula | float | str | dt.datetime | None


class SummaryRow(NamedTuple):
    """A row of the summary. Formulas refer to its cell by its ``name``."""

    label: str
    name: str
    cell: Cell
    number_format: str = PLAIN
    remark: str = ""


def in_minutes(label: str, name: str, seconds: Formula | float, remark: str = "") -> SummaryRow:
    """Return a row of the summary that shows some seconds as minutes."""
    if isinstance(seconds, Formula):
        return SummaryRow(
            f"{label} (min)", name, Formula(f"{seconds.text}/60", float(seconds.value) / 60), MINUTES, remark
        )
    return SummaryRow(f"{label} (min)", name, seconds / 60, MINUTES, remark)


class Column(NamedTuple):
    """A column of a table."""

    heading: str
    cells: Sequence[Cell]
    number_format: str = PLAIN
    width: int = 12


class ColumnSheet(NamedTuple):
    """A sheet of columns.

    In its formulas, ``{key}`` is the same row's cell in that column. ``{key_above}`` and ``{key_below}`` are next to it.
    """

    name: str
    explanation: str
    columns: Mapping[str, Column]

    def whole_column(self, key: str) -> str:
        """Return a reference to a column, which also covers the rows that a reader adds."""
        letter = self._letter(key)
        return f"'{self.name}'!{letter}:{letter}"

    def cells_of(self, key: str, first: int, last: int) -> str:
        """Return a reference to the cells of a column from one index to another."""
        letter = self._letter(key)
        return f"'{self.name}'!{letter}{HEADER_ROWS + 1 + first}:{letter}{HEADER_ROWS + 1 + last}"

    def cell(self, key: str, index: int) -> str:
        """Return a reference to one cell of a column."""
        return f"'{self.name}'!{self._letter(key)}{HEADER_ROWS + 1 + index}"

    def _letter(self, key: str) -> str:
        first, last = divmod(list(self.columns).index(key), len(ascii_uppercase))
        return ("", *ascii_uppercase)[first] + ascii_uppercase[last]


def shortened_in_utf16(text: str, most: int) -> str:
    """Cut a text to the length that Excel allows, which counts some characters twice."""
    return text.encode("utf-16-le")[: 2 * most].decode("utf-16-le", "ignore")


def explained(stated: float, formulas: Iterable[Formula]) -> Cell:
    """Return the first formula that gives the stated seconds, or else the number."""
    return next((each for each in formulas if abs(float(each.value) - stated) < TOLERANCE_SECONDS), stated)


def value_of(cell: Cell) -> float:
    """Return the number in a cell, or the result of its formula."""
    value = cell.value if isinstance(cell, Formula) else cell
    assert isinstance(value, int | float)
    return value


def calculated(heading: str, text: str, values: Sequence[float], number_format: str = PLAIN) -> Column:
    """Return a column that has the same formula in every row."""
    return Column(heading, [Formula(text, value) for value in values], number_format)


def local_times(starts: Sequence[int], period: Period) -> Column:
    """Return times as text with their offset from UTC, which tells them apart when the clocks go back."""
    return Column(f"Start, local time ({period.zone})", [period.local(at).isoformat(" ") for at in starts], width=26)

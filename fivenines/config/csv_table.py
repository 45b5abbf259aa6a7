"""Split a CSV file, as spreadsheets save it, into its header and its rows (pure)."""

import csv
import io
import re
from collections.abc import Collection, Iterator
from typing import NamedTuple

from fivenines_core.io.encodings import FileError

_DELIMITERS = ",;\t|"
_LINES_SEARCHED = 50


class Row(NamedTuple):
    """A row that is not blank. Its ``number`` is a spreadsheet's, in which a cell may have several lines."""

    number: int
    cells: list[str]


def parse_table(text: str, file: str, required: Collection[str]) -> tuple[Row, list[Row]]:
    """Return the header, which has the ``required`` columns in any case, and the rows below it. Raises ``FileError``.

    Whatever stands above the header, such as a title or Excel's ``sep=;``, is skipped.
    """
    text = text.rstrip("\x1a")  # the DOS end-of-file mark
    remedy = f"begin with a row that names the columns {', '.join(required)}"
    rows = list(_rows(text, file, _find_delimiter(text, required)))
    if not rows:
        raise FileError(file, 1, f"the file is empty; {remedy}")
    header = min(rows, key=lambda row: len(_missing(required, row.cells)))
    if missing := _missing(required, header.cells):
        raise FileError(file, header.number, f"there is no column '{missing[0]}'; {remedy}")
    # Joined exports repeat their header.
    return header, [row for row in rows if row.number > header.number and row.cells != header.cells]


def _missing(required: Collection[str], cells: list[str]) -> list[str]:
    headings = {cell.replace('"', "").strip().lower() for cell in cells}
    return [column for column in required if column not in headings]


def _find_delimiter(text: str, required: Collection[str]) -> str:
    """Return the delimiter that separates the headings. The most frequent may be wrong, as a cell may hold a list."""
    lines = text.splitlines()[:_LINES_SEARCHED]

    def fewest_missing(delimiter: str) -> int:
        return min((len(_missing(required, line.split(delimiter))) for line in lines), default=0)

    return min(_DELIMITERS, key=fewest_missing)


def _rows(text: str, file: str, delimiter: str) -> Iterator[Row]:
    text = re.sub(r"\r*\n|\r", "\n", text)
    # Without strict, a quote that is never closed would swallow all further rows.
    reader = csv.reader(io.StringIO(text), delimiter=delimiter, skipinitialspace=True, strict=True)
    number = 1
    try:
        for written in reader:
            cells = [cell.strip() for cell in written]
            if any(cells):
                yield Row(number, cells)
            number += 1
    except csv.Error:
        remedy = "put quotes around the whole cell, and write each quote within it twice"
        raise FileError(file, number, f"a quote in this row does not close its cell; {remedy}") from None

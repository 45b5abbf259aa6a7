"""Assemble an XLSX file from what XlsxWriter writes, and the rows of long tables (shell).

XlsxWriter needs seconds for a month of rows, since it takes them cell by cell. So in place of a table's rows it gets
one row of empty *sample* cells, which show the number that it gives each style. In the finished file, that row is
replaced. This relies only on XlsxWriter's documented calls and on the file format.
"""

import io
import re
import zipfile
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

lazy import xlsxwriter
lazy from xlsxwriter.utility import xl_col_to_name

from cfa.reports.rendering.workbook_cells import Cell
from cfa.reports.rendering.workbook_xml import XmlColumn, rows_xml


class StyledColumn(NamedTuple):
    """A column of a table, with XlsxWriter's formats for its values and for its formulas."""

    key: str
    cells: Sequence[Cell]
    style: Any
    formula_style: Any


class _Rows(NamedTuple):
    first_number: int
    columns: Sequence[StyledColumn]


class WorkbookFile:
    """A file in memory. Everything but long tables is written to ``book``, which is XlsxWriter's ``Workbook``."""

    def __init__(self) -> None:
        self._without_rows = io.BytesIO()
        self._rows: dict[str, _Rows] = {}
        """By the name of their sheet's part in the ZIP archive."""
        self.workbook = xlsxwriter.Workbook(self._without_rows, {"in_memory": True})

    def end_with_rows(self, sheet: Any, first_row: int, columns: Sequence[StyledColumn]) -> None:
        """Fill a sheet from ``first_row`` on, counted from 0. Nothing may be written beside or below these rows."""
        if not columns[0].cells:
            return
        for position, column in enumerate(columns):
            sheet.write_blank(first_row, 2 * position, None, column.style)
            sheet.write_blank(first_row, 2 * position + 1, None, column.formula_style)
        sheet_number = self.workbook.worksheets().index(sheet) + 1
        self._rows[f"xl/worksheets/sheet{sheet_number}.xml"] = _Rows(first_row + 1, columns)

    def to_bytes(self) -> bytes:
        """Finish the file and return it."""
        self.workbook.close()
        data = io.BytesIO()
        with (
            zipfile.ZipFile(self._without_rows) as source,
            zipfile.ZipFile(data, "w", zipfile.ZIP_DEFLATED) as target,
        ):
            assert self._rows.keys() <= set(source.namelist())
            for name in source.namelist():
                xml = source.read(name).decode()
                with io.TextIOWrapper(target.open(name, "w"), newline="") as part:
                    part.writelines(_with_rows(xml, self._rows[name]) if name in self._rows else [xml])
        return data.getvalue()


def _with_rows(sheet_xml: str, rows: _Rows) -> Iterator[str]:
    """Yield a sheet's XML in pieces, with the rows in place of the samples."""
    start = sheet_xml.index(f'<row r="{rows.first_number}"')
    end = sheet_xml.index("</sheetData>")
    styles = [int(number) for number in re.findall(r' s="(\d+)"', sheet_xml[start:end])]
    columns = [
        XmlColumn(column.key, xl_col_to_name(position), column.cells, styles[2 * position], styles[2 * position + 1])
        for position, column in enumerate(rows.columns)
    ]
    # Some programs read only as far as the dimension says.
    last_cell = f"{columns[-1].letter}{rows.first_number + len(columns[-1].cells) - 1}"
    yield re.sub(r'<dimension ref="[^"]*"', f'<dimension ref="A1:{last_cell}"', sheet_xml[:start])
    yield from rows_xml(columns, rows.first_number)
    yield sheet_xml[end:]


def write_text(sheet: Any, row: int, column: int, text: str, *style: Any) -> None:
    """Write a cell that stays text whatever it holds, with or without a format."""
    if text.startswith("<r>") and text.endswith("</r>"):  # XlsxWriter would mistake it for its own markup
        sheet.write_rich_string(row, column, text[0], text[1], text[2:], *style)
    else:
        sheet.write_string(row, column, text, *style)

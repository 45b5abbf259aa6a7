"""Write the report's tables as CSV, XLSX and Parquet files (shell)."""

import csv
import datetime as dt
import io
import re
from collections.abc import Iterator
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any

lazy import pyarrow as pa
lazy import pyarrow.parquet as pq

from cfa.reports.model.public_fields import PUBLIC_COLUMNS
from cfa.reports.model.report import Report
from cfa.reports.rendering.columns import TABLES, UTC_SUFFIX, tables_of
from cfa.reports.rendering.workbook_file import StyledColumn, WorkbookFile
from fivenines_core.wire.progress import UnknownTime

RATIO_COLUMNS = (
    "ratio",
    "low",
    "high",
    "objective",
    "former_objective",
    "target",
    "coverage",
    "budget_burned",
    "failure_ratio",
    "uptime",
    "downtime_budget_remaining",
    "latency_attainment",
)
SHEET_ROWS = 1_048_575
"""The number of rows that fit below a worksheet's header. Further rows continue on another sheet."""
_MONTH = "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec"
NOT_TEXT = re.compile(rf"(?i)\s*[-=+@']|(true|false|(?=.*\d)([-+\d\s.,:/%$€£()et]|[ap]m|({_MONTH})[a-z]{{0,6}}+)++)$")
"""Matches text that a spreadsheet would read as a formula, a number, a date or a boolean.

That is text which begins like a formula, is ``true`` or ``false``, or has a digit and otherwise only what can occur in a
number or a date, such as ``1e5``, ``12 %``, ``3pm`` or ``5 March``.
"""


@dataclass(frozen=True, slots=True)
class SheetColumn:
    """A named column whose values are of type ``kind`` or None."""

    name: str
    kind: type
    values: list[Any]


def _build_tables(report: Report) -> Iterator[tuple[str, list[SheetColumn]]]:
    """Yield each table's name and columns, even if it has no rows."""
    for name in tables_of(report):
        yield name, table_columns(report, name)


def table_columns(report: Report, name: str) -> list[SheetColumn]:
    """Return the columns of one of the report's tables."""
    table = TABLES[name]
    rows = getattr(report, table.attribute)
    hints = {field.name: field.type for field in fields(table.row_type)}
    columns = []
    for column in table.columns:
        field = column.removesuffix(UTC_SUFFIX)
        # A withheld column stays, without values, because programs may read the others by position.
        is_withheld = report.public and name in PUBLIC_COLUMNS and field not in PUBLIC_COLUMNS[name]
        values = [None if is_withheld else getattr(row, field) for row in rows]
        columns.append(_build_column(column, _kind_of(hints[field]), values))
    return columns


def _kind_of(hint: object) -> type:
    """Return the type in which a field with this type hint is exported."""
    for kind in (bool, int, float):
        if hint in (kind, kind | None):
            return kind
    return str


def _build_column(name: str, kind: type, values: list[Any]) -> SheetColumn:
    if name.endswith(UTC_SUFFIX):
        # A field with several times, such as an incident's episodes, stays text.
        return SheetColumn(name, str if kind is str else dt.datetime, [_to_utc(value) for value in values])
    if kind is str:
        return SheetColumn(name, str, [_to_text(value) for value in values])
    return SheetColumn(name, kind, values)


def _to_text(value: Any) -> Any:
    if isinstance(value, dict):
        return " ".join(f"{key}={item}" for key, item in value.items())
    if isinstance(value, UnknownTime):
        return f"{_to_utc(((value.start, value.end),))}={value.reason}"
    return " ".join(str(_to_text(item)) for item in value) if isinstance(value, tuple) else value


def _to_utc(at: Any) -> Any:
    if isinstance(at, tuple):
        return " ".join(f"{_to_iso(_to_utc(start))}/{_to_iso(_to_utc(end))}" for start, end in at)
    return None if at is None else dt.datetime.fromtimestamp(at, tz=dt.UTC)


def _to_iso(at: dt.datetime | None) -> str:
    return "" if at is None else at.isoformat().replace("+00:00", "Z")


def write_csv(report: Report, stem: Path) -> Iterator[Path]:
    """Write ``STEM-TABLE.csv`` for every table, and yield the paths."""
    for name, columns in _build_tables(report):
        path = Path(f"{stem}-{name}.csv")
        path.write_bytes(csv_bytes(columns))
        yield path


def csv_bytes(columns: list[SheetColumn]) -> bytes:
    """Return one table as a CSV file."""
    text = io.StringIO(newline="")
    lines = csv.writer(text, lineterminator="\n")
    lines.writerow(column.name for column in columns)
    lines.writerows(zip(*map(_csv_values, columns), strict=True))
    # The byte order mark tells Excel that the file is UTF-8.
    return text.getvalue().encode("utf-8-sig")


def _csv_values(column: SheetColumn) -> list[Any]:
    if column.kind is dt.datetime:
        return [_to_iso(value) for value in column.values]
    # A leading apostrophe keeps a spreadsheet from interpreting text. The exempt columns hold only our own dates.
    if column.kind is str and column.name not in ("day", "period", "episodes", "episodes_utc", "gaps_utc"):
        return [f"'{value}" if value and NOT_TEXT.match(value) else value for value in column.values]
    return column.values


def write_parquet(report: Report, stem: Path) -> Iterator[Path]:
    """Write ``STEM-TABLE.parquet`` for every table, and yield the paths. Column types are the same every week."""
    types = {bool: "bool", int: "int64", float: "float64", str: "string", dt.datetime: pa.timestamp("us", "UTC")}
    for name, columns in _build_tables(report):
        path = Path(f"{stem}-{name}.parquet")
        with path.open("wb") as file:
            pq.write_table(
                pa.table({column.name: pa.array(column.values, types[column.kind]) for column in columns}), file
            )
        yield path


def write_xlsx(report: Report, stem: Path) -> Iterator[Path]:
    """Write ``STEM.xlsx`` with a sheet per table, and yield its path. Text stays text."""
    file = WorkbookFile()
    file.workbook.set_properties({"title": f"Availability {report.span}"})
    for name, columns in _build_tables(report):
        for first in range(0, len(columns[0].values) or 1, SHEET_ROWS):
            title = f"{name} {first // SHEET_ROWS + 1}" if first else name
            _write_sheet(file, title, columns, first)
    path = Path(f"{stem}.xlsx")
    path.write_bytes(file.to_bytes())
    yield path


def xlsx_bytes(title: str, columns: list[SheetColumn]) -> bytes:
    """Return a workbook with one small table."""
    file = WorkbookFile()
    _write_sheet(file, title, columns, first=0)
    return file.to_bytes()


def _number_format(column: SheetColumn) -> str:
    if column.name in RATIO_COLUMNS:
        return "0.00000%"
    if column.name in ("credit_percent", "credit_days"):  # 2.25 must not appear as 2.3
        return "General"
    by_kind = {str: "@", int: "#,##0", float: "0.0", dt.datetime: "yyyy-mm-dd hh:mm:ss"}
    return by_kind.get(column.kind, "General")


def _write_sheet(file: WorkbookFile, title: str, columns: list[SheetColumn], first: int) -> None:
    """Add a sheet with the rows from the index ``first`` on, as many as fit."""
    workbook = file.workbook
    sheet = workbook.add_worksheet(title)
    styled = []
    for position, column in enumerate(columns):
        style = workbook.add_format({"num_format": _number_format(column)})
        width = max([len(column.name) + 2, *(len(str(value)) for value in column.values[:100])])
        sheet.set_column(position, position, 12 if column.name in RATIO_COLUMNS else min(width + 4, 60), style)
        styled.append(StyledColumn(column.name, column.values[first : first + SHEET_ROWS], style, formula_style=style))
    sheet.write_row(
        0, 0, [column.name for column in columns], workbook.add_format({"bold": True, "bg_color": "#e9ecef"})
    )
    sheet.freeze_panes(1, 0)
    sheet.autofilter(0, 0, len(styled[0].cells), len(columns) - 1)
    file.end_with_rows(sheet, 1, styled)

"""The report's tables for spreadsheets and programs: CSV, XLSX and Parquet (shell)."""

import csv
import datetime as dt
import io
import re
from collections.abc import Iterator
from dataclasses import MISSING, dataclass, fields
from pathlib import Path
from typing import Any, get_args, get_type_hints

from cfa.reports.figures import Report

TABLES = {
    "totals": "totals",
    "figures": "figures",
    "days": "days",
    "latency": "latency",
    "intervals": "timeline",
    "coverage": "coverage",
    "incidents": "incidents",
}
"""File name ending → attribute of the report."""
TIMES = ("start", "began_at", "paged_at", "closed_at", "episodes")
"""Columns in seconds since 1970: another column has the same as a date and time."""
LAST = ("failing_seconds", "tables", "failures", "attempts", "category", "folded_into", "notes")
"""Columns of incidents that follow those of the times: programs may read the earlier ones by position."""
SHARES = ("ratio", "low", "high", "objective", "coverage")
SHEET_ROWS = 1_048_575
"""What a worksheet holds below its header; more rows continue on another sheet."""
_MONTH = "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec"
NOT_TEXT = re.compile(rf"(?i)\s*[-=+@']|(true|false|(?=.*\d)([-+\d\s.,:/%$€£()et]|[ap]m|({_MONTH})[a-z]{{0,6}}+)++)$")
"""What a spreadsheet would read as a formula, a number, a date or a truth value."""


@dataclass(frozen=True, slots=True)
class Column:
    """Values of one type, or None."""

    name: str
    kind: type
    values: list[Any]


def _tables(report: Report) -> Iterator[tuple[str, list[Column]]]:
    """The columns are there even when there are no rows. Fields with a default follow the others."""
    for table, attribute in TABLES.items():
        columns, times, last = [], [], []
        row_type = get_args(get_type_hints(Report)[attribute])[0]
        for field in sorted(fields(row_type), key=lambda one: one.default is not MISSING):
            name, hint = field.name, field.type
            values = [getattr(row, name) for row in getattr(report, attribute)]
            kind = next((one for one in (bool, int, float) if hint in (one, one | None)), str)
            column = Column(name, kind, [_text(one) for one in values] if kind is str else values)
            if table == "incidents" and name in LAST:
                last.append(column)
            else:
                columns.append(column)
            if name in TIMES:
                times.append(Column(f"{name}_utc", str if kind is str else dt.datetime, [_utc(one) for one in values]))
        yield table, columns + times + last


def _text(value: Any) -> Any:
    if isinstance(value, dict):
        return " ".join(f"{key}={item}" for key, item in value.items())
    return " ".join(str(item) for item in value) if isinstance(value, tuple) else value


def _utc(at: Any) -> Any:
    if isinstance(at, tuple):
        return " ".join(f"{_iso(_utc(start))}/{_iso(_utc(end))}" for start, end in at)
    return None if at is None else dt.datetime.fromtimestamp(at, tz=dt.UTC)


def _iso(at: dt.datetime | None) -> str:
    return "" if at is None else at.isoformat().replace("+00:00", "Z")


def write_csv(report: Report, stem: Path) -> Iterator[Path]:
    """Writes ``STEM-TABLE.csv`` for every table; the paths."""
    for name, columns in _tables(report):
        path = Path(f"{stem}-{name}.csv")
        with path.open("w", encoding="utf-8-sig", newline="") as file:
            lines = csv.writer(file, lineterminator="\n")
            lines.writerow(one.name for one in columns)
            lines.writerows(zip(*map(_for_csv, columns), strict=True))
        yield path


def _for_csv(column: Column) -> list[Any]:
    if column.kind is dt.datetime:
        return [_iso(one) for one in column.values]
    if column.kind is str and column.name not in ("day", "episodes", "episodes_utc"):
        return [f"'{one}" if one and NOT_TEXT.match(one) else one for one in column.values]
    return column.values


def write_parquet(report: Report, stem: Path) -> Iterator[Path]:
    """Writes ``STEM-TABLE.parquet`` for every table, with the same types every week; the paths."""
    import pyarrow as pa  # noqa: PLC0415 -- slow to load
    import pyarrow.parquet as pq  # noqa: PLC0415

    types = {bool: "bool", int: "int64", float: "float64", str: "string", dt.datetime: pa.timestamp("us", "UTC")}
    for name, columns in _tables(report):
        path = Path(f"{stem}-{name}.parquet")
        with path.open("wb") as file:
            pq.write_table(pa.table({one.name: pa.array(one.values, types[one.kind]) for one in columns}), file)
        yield path


def write_xlsx(report: Report, stem: Path) -> Iterator[Path]:
    """Writes ``STEM.xlsx`` with a sheet for every table; its path. Each cell has its column's type, so text stays text."""
    import xlsxwriter  # noqa: PLC0415 -- slow to load

    data, path = io.BytesIO(), Path(f"{stem}.xlsx")
    with xlsxwriter.Workbook(data, {"constant_memory": True, "remove_timezone": True}) as book:
        book.set_properties({"title": f"Availability {report.span}"})
        for name, columns in _tables(report):
            count = len(columns[0].values)
            for first in range(0, count or 1, SHEET_ROWS):
                title = f"{name} {first // SHEET_ROWS + 1}" if first else name
                _sheet(book, title, columns, range(first, min(count, first + SHEET_ROWS)))
    path.write_bytes(data.getvalue())
    yield path


def _sheet(book: Any, title: str, columns: list[Column], rows: range) -> None:
    sheet = book.add_worksheet(title)

    def text(row: int, place: int, value: str) -> None:
        if value.startswith("<r>") and value.endswith("</r>"):  # XlsxWriter would take it for its own markup
            sheet.write_rich_string(row, place, value[0], value[1], value[2:])
        else:
            sheet.write_string(row, place, value)

    looks = {str: "@", int: "#,##0", float: "0.0", dt.datetime: "yyyy-mm-dd hh:mm:ss"}
    for place, one in enumerate(columns):
        look = book.add_format({"num_format": "0.00000%" if one.name in SHARES else looks.get(one.kind, "General")})
        width = max([len(one.name) + 2, *(len(str(value)) for value in one.values[:100])])
        sheet.set_column(place, place, 12 if one.name in SHARES else min(width + 4, 60), look)
    sheet.write_row(0, 0, [one.name for one in columns], book.add_format({"bold": True, "bg_color": "#e9ecef"}))
    sheet.freeze_panes(1, 0)
    sheet.autofilter(0, 0, len(rows), len(columns) - 1)
    writers = {str: text, bool: sheet.write_boolean, dt.datetime: sheet.write_datetime}
    cells = [(place, writers.get(one.kind, sheet.write_number), one.values) for place, one in enumerate(columns)]
    for row, index in enumerate(rows, 1):
        for place, write, values in cells:
            if values[index] is not None:
                write(row, place, values[index])

"""Lay out the list of customers as a table with one row for each of their lines, and as CSV or XLSX (shell)."""

import datetime as dt
from collections.abc import Sequence
from typing import Any

from msgspec import structs

from cfa.reports.rendering import sheets
from fivenines_core.model.spans import length
from fivenines_core.wire.api_customers import CustomerLine, CustomerRow

CONTENT_TYPES = {"csv": "text/csv", "xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"}
COLUMNS: dict[str, type] = {
    "customer": str,
    "title": str,
    "service": str,
    "period": str,
    "sla": str,
    "target": float,
    "uptime": float,
    "uptime_verdict": str,
    "credit_percent": float,
    "credit_is_minimum": bool,
    "credit_rests_on_estimate": bool,
    "downtime_seconds": float,
    "downtime_allowed_seconds": float,
    "time_left_seconds": float,
    "planned_downtime_seconds": float,
    "excluded_downtime_seconds": float,
    "watched_seconds": float,
    "uptime_estimated": bool,
    "lacks_requests": bool,
    "start_utc": dt.datetime,
    "end_utc": dt.datetime,
    "state": str,
    "to": str,
    "page_url": str,
    "estimated_downtime_seconds": float,
    "failed_requests": int,
    "has_only_failures": bool,
    "credit_days": float,
    "requests": int,
    "gap_seconds": float,
    "most_downtime_seconds": float,
}


def export(rows: Sequence[CustomerRow], file_format: str) -> bytes:
    """Return the list as a file in one of the ``CONTENT_TYPES``."""
    columns = _columns(rows)
    return sheets.xlsx_bytes("customers", columns) if file_format == "xlsx" else sheets.csv_bytes(columns)


def _columns(rows: Sequence[CustomerRow]) -> list[sheets.SheetColumn]:
    records = [_record(row, line) for row in rows for line in row.lines]
    return [sheets.SheetColumn(name, kind, [record[name] for record in records]) for name, kind in COLUMNS.items()]


def _record(row: CustomerRow, line: CustomerLine) -> dict[str, Any]:
    return {
        **structs.asdict(row),
        **structs.asdict(line),
        "customer": row.name,
        "start_utc": dt.datetime.fromtimestamp(row.start, dt.UTC),
        "end_utc": dt.datetime.fromtimestamp(row.end, dt.UTC),
        "to": ", ".join(row.to),
        "gap_seconds": length(line.gaps),
        "lacks_requests": any(each.lacks_requests for each in line.single_lines),
    }

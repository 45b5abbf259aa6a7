"""Name the fields that a public report has, and convert reports to and from JSON documents (pure).

Every other field is withheld. In memory it holds a placeholder, which must reach no file: a customer would take
``"incidents": []`` or ``recovered: False`` for a statement.
"""

from collections.abc import Collection
from typing import Any

import msgspec

from cfa.reports.model.report import Provenance, Report

REPORT_FIELDS = (
    *("public", "title", "services", "titles", "objective", "contract"),
    *("supplier", "supplier_contact", "supplier_note", "rule"),
    *("period", "start", "end", "until", "time_zone", "intervals", "computed_at", "provisional", "sample_until"),
    *("uptime", "downtime", "exclusions", "totals", "jobs", "runs", "accounting", "missing", "proof"),
)
_OF_EACH_OUTAGE = (
    "service",
    "began_at",
    "ended_at",
    "downtime_seconds",
    "planned_downtime_seconds",
    "excluded_downtime_seconds",
    "estimated_downtime_seconds",
    "failed_requests",
    "services",
)
DOWNTIME_FIELDS = (*_OF_EACH_OUTAGE, "kind", "is_ongoing", "updates", "public_reason")
EXCLUSION_FIELDS = ("service", "began_at", "ended_at", "downtime_seconds", "public_reason", "services")
PRIVATE_UPTIME_FIELDS = ("uncounted_run", "has_open_run", "latency_attainment", "latency_verdict")
"""The first two tell the operator to review a statement. The list of customers is made from them, so they stay in memory."""
PUBLIC_COLUMNS = {"outages": (*_OF_EACH_OUTAGE, "downtime_kind", "public_reason"), "exclusions": EXCLUSION_FIELDS}
"""The fields that have values, for each exported table that also has private ones."""

PLACEHOLDERS: dict[str, Any] = {
    "region": "",
    "excluded_intervals": 0,
    "figures": (),
    "timeline": (),
    "worst": (),
    "coverage": (),
    "unwatched_minutes": 0,
    "incidents": (),
    "incidents_known": False,
    "provenance": Provenance(rows=0, rows_by_version={}, recused_rows=0, digest=""),
}
"""The values of the withheld fields for which :class:`Report` has no suitable default."""


def to_document(report: Report) -> dict[str, Any]:
    """Return what the report's JSON holds."""
    document: dict[str, Any] = msgspec.to_builtins(report)
    if not report.groups:
        del document["groups"]
    if not report.public:
        return document
    document["uptime"] = list(map(_public_line, document["uptime"]))
    document["downtime"] = [_only(DOWNTIME_FIELDS, row) for row in document["downtime"]]
    document["exclusions"] = [_only(EXCLUSION_FIELDS, row) for row in document["exclusions"]]
    return _only(REPORT_FIELDS, document)


def from_document(document: dict[str, Any]) -> Report:
    """Return the report that a JSON document holds. Raises ``msgspec.ValidationError``."""
    if document.get("public"):
        document = msgspec.to_builtins(PLACEHOLDERS) | document
    return msgspec.convert(document, Report)


def _only(names: Collection[str], values: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in values.items() if name in names}


def _public_line(line: dict[str, Any]) -> dict[str, Any]:
    public = {name: value for name, value in line.items() if name not in PRIVATE_UPTIME_FIELDS}
    return public | {"members": list(map(_public_line, line["members"]))}

"""List the tables that a report exports, and their columns (pure).

Programs may read the columns by position, so a new one goes at the end of its table.
"""

from typing import NamedTuple

from cfa.contracts.proof import ProofRow
from cfa.reports.model.incidents import Outage, ReportedIncident
from cfa.reports.model.report import (
    AvailabilityFigure,
    CoverageLine,
    DayLine,
    GroupUptime,
    IntervalLine,
    JobRuns,
    LatencyLine,
    LocationLine,
    NoteRow,
    Report,
    ReportedPart,
    ServiceUptime,
    TotalLine,
)
from cfa.reports.model.trend_model import WeekTrend
from cfa.uptime.timeline import ExclusionRow

UTC_SUFFIX = "_utc"
"""A column such as ``start_utc`` has the date and time of the field ``start``, which is in epoch seconds."""


class ExportedTable(NamedTuple):
    """One table. Its rows are ``getattr(report, attribute)``, and its ``columns`` are fields of ``row_type``."""

    attribute: str
    row_type: type
    columns: tuple[str, ...]


TABLES = {
    "totals": ExportedTable(
        attribute="totals",
        row_type=TotalLine,
        columns=("vantage", "level", "scope_kind", "scope", "n", "bad", "ratio", "objective", "verdict"),
    ),
    "figures": ExportedTable(
        attribute="figures",
        row_type=AvailabilityFigure,
        columns=(
            "vantage",
            "scope_kind",
            "scope",
            "view",
            "n",
            "bad",
            "excluded",
            "ratio",
            "objective",
            "verdict",
            "intervals",
            "empty_intervals",
            "failing_intervals",
            "level",
            "low",
            "high",
            "lost_seconds",
            "credit_percent",
            "note",
            "coverage",
            "of_service",
        ),
    ),
    "days": ExportedTable(
        attribute="days",
        row_type=DayLine,
        columns=("vantage", "level", "scope_kind", "scope", "day", "good", "bad", "ratio", "coverage"),
    ),
    "latency": ExportedTable(
        attribute="latency",
        row_type=LatencyLine,
        columns=("vantage", "level", "scope", "limit_ms", "n", "slow", "ratio", "low", "high", "objective", "verdict"),
    ),
    "intervals": ExportedTable(
        attribute="timeline",
        row_type=IntervalLine,
        columns=(
            "vantage",
            "start",
            "processed",
            "errors",
            "attempted",
            "good",
            "bad",
            "excluded",
            "version",
            "level",
            "start_utc",
        ),
    ),
    "coverage": ExportedTable(
        attribute="coverage",
        row_type=CoverageLine,
        columns=(
            "zone",
            "endpoint",
            "intervals",
            "observed_intervals",
            "unobserved_minutes",
            "attempts",
            "unobserved",
            "reasons",
        ),
    ),
    "incidents": ExportedTable(
        attribute="incidents",
        row_type=ReportedIncident,
        columns=(
            "id",
            "severity",
            "state",
            "scope",
            "operations",
            "side",
            "began_at",
            "paged_at",
            "closed_at",
            "duration_seconds",
            "summary",
            "episodes",
            "began_at_utc",
            "paged_at_utc",
            "closed_at_utc",
            "episodes_utc",
            "failing_seconds",
            "tables",
            "failures",
            "attempts",
            "category",
            "folded_into",
            "notes",
            "title",
            "blip",
            "is_job",
            "updates",
        ),
    ),
    "outages": ExportedTable(
        attribute="outages",
        row_type=Outage,
        columns=(
            "incident",
            "episode",
            "service",
            "began_at",
            "ended_at",
            "duration_seconds",
            "scope",
            "paged_at",
            "acknowledged_at",
            "recovered",
            "budget_burned",
            "failure_ratio",
            "checks",
            "locations",
            "began_at_utc",
            "ended_at_utc",
            "paged_at_utc",
            "acknowledged_at_utc",
            "downtime_seconds",
            "planned_downtime_seconds",
            "downtime_kind",
            "excluded_downtime_seconds",
            "estimated_downtime_seconds",
            "failed_requests",
            "title",
            "summary",
            "public_reason",
            "services",
        ),
    ),
    "weeks": ExportedTable(
        attribute="weeks",
        row_type=WeekTrend,
        columns=(
            "service",
            "week",
            "start",
            "good",
            "bad",
            "ratio",
            "pages",
            "blips",
            "start_utc",
            "uptime",
            "downtime_seconds",
            "watched_seconds",
            "uptime_estimated",
            "uptime_verdict",
            "downtime_allowed_seconds",
            "downtime_budget_remaining",
            "former_objective",
            "estimated_downtime_seconds",
            "failed_requests",
            "has_only_failures",
            "most_downtime_seconds",
            "unknown",
        ),
    ),
    "locations": ExportedTable(
        attribute="locations",
        row_type=LocationLine,
        columns=("scope_kind", "scope", "location", "n", "bad", "ratio", "p50_ms", "p99_ms", "unobserved_minutes"),
    ),
    "uptime": ExportedTable(
        attribute="uptime",
        row_type=ServiceUptime,
        columns=(
            "service",
            "objective",
            "uptime",
            "uptime_verdict",
            "downtime_seconds",
            "downtime_allowed_seconds",
            "downtime_budget_remaining",
            "watched_seconds",
            "planned_seconds",
            "planned_downtime_seconds",
            "uptime_estimated",
            "removed",
            "has_requests",
            "excluded_downtime_seconds",
            "credit_percent",
            "credit_is_minimum",
            "credit_rests_on_estimate",
            "estimated_downtime_seconds",
            "failed_requests",
            "has_only_failures",
            "credit_days",
            "requests",
            "uptime_from",
            "gaps_utc",
            "unwatched_gap_seconds",
            "possible_gap_seconds",
            "long_gaps_utc",
            "left_out_gaps_utc",
            "refused_gaps_utc",
            "most_downtime_seconds",
            "unknown",
            "restart_seconds",
            "latency_attainment",
            "latency_verdict",
        ),
    ),
    "runs": ExportedTable(
        attribute="runs",
        row_type=JobRuns,
        columns=("service", "runs_on_time", "runs"),
    ),
    "parts": ExportedTable(
        attribute="parts",
        row_type=ReportedPart,
        columns=(
            "service",
            "label",
            "part",
            "objective",
            "requests",
            "failed_requests",
            "uptime",
            "uptime_verdict",
            "downtime_seconds",
            "downtime_allowed_seconds",
            "downtime_budget_remaining",
            "watched_seconds",
            "planned_seconds",
            "planned_downtime_seconds",
            "uptime_estimated",
            "excluded_downtime_seconds",
            "estimated_downtime_seconds",
            "has_only_failures",
            "credit_percent",
            "credit_is_minimum",
            "credit_rests_on_estimate",
            "credit_days",
            "most_downtime_seconds",
            "unknown",
            "restart_seconds",
        ),
    ),
    "exclusions": ExportedTable(
        attribute="exclusions",
        row_type=ExclusionRow,
        columns=(
            "service",
            "began_at",
            "ended_at",
            "began_at_utc",
            "ended_at_utc",
            "downtime_seconds",
            "public_reason",
            "incident",
            "by",
            "reason",
            "services",
        ),
    ),
    "proof": ExportedTable(
        attribute="proof_rows",
        row_type=ProofRow,
        columns=(
            "service",
            "start",
            "start_utc",
            "seconds",
            "requests",
            "failed_requests",
            "excused_requests",
            "checks_seconds",
            "servers_seconds",
            "clients_seconds",
            "excuse",
            "is_counted",
            "downtime_seconds",
            "recorded",
        ),
    ),
    "notes": ExportedTable(attribute="note_rows", row_type=NoteRow, columns=("note",)),
    "groups": ExportedTable(
        attribute="groups",
        row_type=GroupUptime,
        columns=("title", "services", "uptime", "downtime_seconds", "watched_seconds", "uptime_estimated"),
    ),
}
"""The tables, by the name of their sheet and the suffix of their files."""


def tables_of(report: Report) -> dict[str, ExportedTable]:
    """Return the tables that a report exports."""
    return {name: table for name, table in TABLES.items() if _is_exported(name, report)}


def _is_exported(name: str, report: Report) -> bool:
    if name == "notes":
        return report.from_logs and bool(report.missing)
    if name in ("proof", "groups"):
        return bool(getattr(report, name))
    if report.public or report.contract:  # an empty table of incidents would be taken to mean that there were none
        return name in ("uptime", "outages") or bool(getattr(report, TABLES[name].attribute))
    return True

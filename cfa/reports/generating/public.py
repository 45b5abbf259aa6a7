"""Make the report for customers. It starts empty, so a field is private unless it is named here (pure)."""

from cfa.reports.figures.accounting import UPTIME_NOTES
from cfa.reports.model.report import Downtime, Provenance, Report


def public_report(report: Report) -> Report:
    """Return the services' figures, the times of their outages, and the updates from the status page."""
    uptime = tuple(line for line in report.uptime if not line.removed)
    names = {line.service for line in uptime}
    skipped = {*(line.service for line in report.uptime), *report.names_from_data}
    totals = tuple(line for line in report.totals if line.scope_kind == "service" and line.scope not in skipped)
    listed = {*names, *report.jobs, *(line.scope for line in totals)}
    return Report(
        public=True,
        title=report.title,
        period=report.period,
        start=report.start,
        end=report.end,
        until=report.until,
        time_zone=report.time_zone,
        computed_at=report.computed_at,
        provisional=report.provisional,
        objective=report.objective,
        intervals=report.intervals,
        titles={name: title for name, title in report.titles.items() if name in listed},
        uptime=uptime,
        downtime=tuple(_public_row(row) for row in report.downtime if row.service in names),
        totals=totals,
        jobs=dict.fromkeys(report.jobs, ""),
        runs=report.runs,
        accounting=UPTIME_NOTES,
        region="",
        excluded_intervals=0,
        figures=(),
        timeline=(),
        worst=(),
        coverage=(),
        unwatched_minutes=0,
        incidents=(),
        incidents_known=False,
        provenance=Provenance(rows=0, rows_by_version={}, recused_rows=0, digest=""),
    )


def _public_row(row: Downtime) -> Downtime:
    return Downtime(
        service=row.service,
        kind=row.kind,
        began_at=row.began_at,
        ended_at=row.ended_at,
        downtime_seconds=row.downtime_seconds,
        planned_downtime_seconds=row.planned_downtime_seconds,
        is_ongoing=row.is_ongoing,
        updates=row.updates,
    )

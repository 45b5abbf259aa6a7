"""Keep the planned work and the exclusions of single tenants or routes out of a service's public report (pure).

One customer must not learn of work on another. The uptime and the downtime stay as they are. Only the mention of the
downtime that such work has excused is removed. A service's *common* timeline is the one without those excuses.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from cfa.reports.model.report import Report, ReportedDowntime
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.rows import DowntimeRow


def without_work_on_parts(report: Report, calculator: UptimeCalculator) -> Report:
    """Return a report of whole services with only the excused downtime that all their customers may know of."""
    lines = []
    rows: list[ReportedDowntime] = []
    for line in report.uptime:
        own_rows = [row for row in report.downtime if row.service == line.service]
        common = calculator.common_timeline(line.service)
        if common is None:  # none of its parts has an excuse of its own
            lines.append(line)
            rows += own_rows
            continue
        figures = common.uptime(report.start, report.end, line.objective)
        lines.append(
            replace(
                line,
                planned_downtime_seconds=figures.planned_downtime_seconds,
                excluded_downtime_seconds=figures.excluded_downtime_seconds,
            )
        )
        rows += _with_excused_downtime_of(common.rows(report.start, report.end), own_rows)
    return replace(report, uptime=tuple(lines), downtime=tuple(rows))


def _with_excused_downtime_of(
    common: Sequence[DowntimeRow], rows: Sequence[ReportedDowntime]
) -> Iterator[ReportedDowntime]:
    """Yield the rows with no more excused downtime than the ``common`` ones have then. Empty rows are left out."""
    excused = [row for row in common if row.planned_downtime_seconds or row.excluded_downtime_seconds]
    for row in rows:
        during = [other for other in excused if other.began_at < row.ended_at and row.began_at < other.ended_at]
        planned = min(row.planned_downtime_seconds, sum((other.planned_downtime_seconds for other in during), 0.0))
        excluded = min(row.excluded_downtime_seconds, sum((other.excluded_downtime_seconds for other in during), 0.0))
        if row.downtime_seconds or planned or excluded:
            yield replace(row, planned_downtime_seconds=planned, excluded_downtime_seconds=excluded)

"""Find figures in a report."""

from cfa.reports.model.report import AvailabilityFigure, Report, View


def pick(
    report: Report, *, source: str, view: View, scope_kind: str = "region", level: str = "attempt"
) -> list[AvailabilityFigure]:
    """Return the figures that match the arguments, ordered by scope."""
    wanted = (source, level, view, scope_kind)
    return [each for each in report.figures if (each.vantage, each.level, each.view, each.scope_kind) == wanted]

"""Work out each group's uptime, as a combined contract over its services would under fivenines' own figure (pure)."""

from collections.abc import Iterator

from cfa.contracts.combined_figure import CombinedFigure
from cfa.contracts.counted_time import counted_time
from cfa.contracts.own_figure import OwnFigure
from cfa.reports.model.report import GroupUptime, Report
from cfa.uptime.calculator import UptimeCalculator
from fivenines_core.model.contracts import Counting
from fivenines_core.wire.part import WholeService

OWN_FIGURE = Counting()


def group_uptimes(report: Report, calculator: UptimeCalculator) -> Iterator[GroupUptime]:
    """Yield the groups of the report's services. A report of some services counts only those."""
    lines = {line.service: line for line in report.uptime}
    time = counted_time(OWN_FIGURE, report.start, report.end, report.time_zone)
    for title, members in calculator.inventory.groups().items():
        names = [name for name in members if name in lines]
        if not names:
            continue
        evidence = [calculator.evidence(name, calculator.sources_of(name)) for name in names]
        figure = CombinedFigure(
            {WholeService(each.service): OwnFigure(each, time) for each in evidence}, OWN_FIGURE, time
        )
        # A group has no verdict, and nothing else depends on the target.
        together = figure.uptime_with([lines[name] for name in names], report.start, report.end, target=1.0)
        yield GroupUptime(
            title=title,
            services=tuple(names),
            uptime=together.uptime,
            downtime_seconds=together.downtime_seconds,
            watched_seconds=together.watched_seconds,
            uptime_estimated=together.uptime_estimated,
        )

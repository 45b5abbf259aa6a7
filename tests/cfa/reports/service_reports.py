"""Building a report from a real ledger."""

from cfa.config import CfaConfig
from cfa.reports.generating.compute import compute_report
from cfa.reports.model.period import Period
from cfa.reports.model.report import AvailabilityFigure, Report
from tests.collector.ledger.sealing_world import World

WEEK = Period.parse("2025-W48")


async def report_of(world: World, period: Period = WEEK, **settings: object) -> Report:
    """As the alarm engine makes it when the week is over."""
    config = CfaConfig.model_validate(settings)
    return await compute_report(config, period, world.reader, (), WEEK.end + 1000.0)


def headline(report: Report) -> AvailabilityFigure:
    """The share of the first service's probes that succeeded."""
    return report.figures[0]

"""Work out which services a report covers in one period, given its settings (pure)."""

from cfa.config import CfaConfig
from cfa.config.report import ReportConfig
from cfa.reports.model.audience import Audience
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.terms import TermsHistory
from fivenines_core.model.inventory import Inventory

NEWER_GROUP = "The group had no services at the end of this period, so the report has its present ones."


def audience_of(report: ReportConfig, period: Period, config: CfaConfig, record: UptimeRecord) -> Audience:
    """Return the readers of one edition. Raise ``ValueError`` for a group or team without services."""
    if report.group is None:
        return Audience(report.title, _named_services(report, config.inventory), report.public)
    history = TermsHistory(record.terms, config.inventory.renames)
    if members := history.inventory_during(config.inventory, period.start, period.end).groups().get(report.group):
        return Audience(report.heading, tuple(members))
    # A group that got a new title on Monday morning must still get last week's report.
    if members := config.inventory.groups().get(report.group):
        return Audience(report.heading, tuple(members), note=NEWER_GROUP)
    raise ValueError(config.inventory.unknown_group(report.group))


def _named_services(report: ReportConfig, inventory: Inventory) -> tuple[str, ...]:
    """Return what a report is limited to. A public one leaves out the discovered services of its team."""
    names = list(report.only)
    if report.team is not None and not report.public:
        names += filter(inventory.is_discovered, inventory.services_of(report.team))
        if not names:  # a report without names would have all services
            raise ValueError(f"no service of the team '{report.team}' has been discovered")
    return tuple(dict.fromkeys(names))

"""Find out whether the counts of a scheduled report are in (shell)."""

from cfa.config import CfaConfig
from cfa.config.report import ReportConfig
from cfa.feeds.port import FeedUnavailable
from cfa.reports.generating.collectors import fetch_unstored
from cfa.reports.generating.customers import ReadRecord
from cfa.reports.generating.job_process import ReportFailed
from cfa.reports.generating.readers import audience_of
from cfa.reports.model.period import Period
from cfa.uptime.owed import counted_sources, sources_that_owe
from cfa.uptime.terms import TermsHistory


async def lacks_counts(config: CfaConfig, report: ReportConfig, period: Period, read_record: ReadRecord) -> bool:
    """Return whether any requests of the report's services are unread or unstored. Raises ``ReportFailed``."""
    # The record comes first, because what has been read must be stored only afterwards.
    record = await read_record(period.start)
    history = TermsHistory(record.terms, config.inventory.renames)
    inventory = history.inventory_during(config.inventory, period.start, period.end)
    covered = audience_of(report, period, config, record).covered
    services = [inventory.renames.name(name.service) for name in covered] or inventory.services
    sources = counted_sources(inventory, services)
    if sources_that_owe(record.watched.progress, inventory, sources, (period.start, period.end)):
        return True
    try:
        unstored = await fetch_unstored(config, period.start, period.end)
    except FeedUnavailable as error:
        raise ReportFailed(f"the collector's ledger: {error}") from error
    return unstored.concerns(sources)

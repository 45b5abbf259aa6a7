"""Build an availability report directly from the long-term history, with no running component (shell).

This implements ``fivenines report --history``. Each collector keeps its request counts in a database, its ledger. The
history is a copy of those ledgers as Parquet files, in a folder or in S3.
"""

import time

from cfa.config import CfaConfig
from cfa.config.report import ReportConfig
from cfa.reports.generating.order import Order
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from collector.history.storage import HistoryStorage
from fivenines.clients.records import Records


async def build_history_report(
    config: CfaConfig, storage: HistoryStorage, report: ReportConfig, period: Period
) -> Report:
    """Build a report, or raise ``OSError``. A history has no record of outages, so uptime is estimated."""
    async with Records(config, storage).open_ledger() as ledger:
        return await Order(config, report, period, time.time()).compute(ledger)

"""Build an availability report directly from the long-term history, with no running component (shell).

This implements ``fivenines report --history``. Each collector keeps its request counts in a database, its ledger. The
history is a copy of those ledgers as Parquet files, in a folder or in S3.
"""

import time

from cfa.config import CfaConfig
from cfa.reports.compute import compute_report
from cfa.reports.model import Report
from cfa.reports.period import Period
from collector.history.store import HistoryStore
from fivenines.clients.records import Records


async def build_history_report(config: CfaConfig, store: HistoryStore, week: str) -> Report:
    """Build the report of a week or month; raise ValueError for a bad period, OSError for an unreadable history."""
    async with Records(config, store).open_ledger() as ledger:
        return await compute_report(config, Period.parse(week, config.report_zone), ledger, None, time.time())

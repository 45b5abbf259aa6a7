"""Build an availability report directly from the long-term history, with no running component (shell).

This implements ``fivenines report --history``. Each collector keeps its request counts in a database, its ledger. The
history is a copy of those ledgers as Parquet files, in a folder or in S3.
"""

import asyncio
import time
from pathlib import Path

from cfa.config import CfaConfig
from cfa.reports.compute import compute_report
from cfa.reports.model import Report
from cfa.reports.period import Period
from collector.history.reading import History
from collector.history.store import HistoryStore
from fivenines_core.wire.codec import UnobservedRow
from fivenines_core.wire.totals import Totals


class HistorySource:
    """A report's data source that adds up all ledgers in a history."""

    def __init__(self, history: History) -> None:
        self._history = history

    async def totals(self, kind: str, start: float, end: float) -> Totals:
        """Return the period's request totals. If a five-minute interval was revised, its latest revision is used."""
        return await asyncio.to_thread(self._history.totals, kind, start, end)

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:  # noqa: ARG002
        """Return no rows: records of skipped probes are in the collectors' own databases, not in the history."""
        return []


def _is_empty_folder(store: HistoryStore) -> bool:
    """Return True for an empty local folder, which is taken to be the history of a collector that just started."""
    return Path(store.address).is_dir() and not store.list()


async def build_history_report(config: CfaConfig, store: HistoryStore, week: str) -> Report:
    """Build the report of a week or month; raise ValueError for a bad period, OSError for an unreadable history."""
    history = History(store)
    try:
        await asyncio.to_thread(history.refresh)
        if not history.catalog.ledgers() and not await asyncio.to_thread(_is_empty_folder, store):
            raise FileNotFoundError(
                f"no hour of a ledger in {store.address}: give what collector.history.url names (by default the folder history"
                " in collector.data_dir). An hour is there about 15 minutes after its end; until then leave out --history"
            )
        period = Period.parse(week, config.report_zone)
        return await compute_report(config, period, HistorySource(history), None, time.time())
    finally:
        await asyncio.to_thread(history.close)

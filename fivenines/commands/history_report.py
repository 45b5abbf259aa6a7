"""A report straight from a history of Parquet files, without any process running (shell)."""

import asyncio
import time
from pathlib import Path

from cfa.config import CfaConfig
from cfa.reports.compute import week_report
from cfa.reports.figures import Report
from cfa.reports.period import Period
from collector.history.reading import History
from collector.history.store import Store
from fivenines_core.wire.codec import UnobservedRow
from fivenines_core.wire.totals import Totals


class HistorySource:
    """Every ledger that a history holds, added up. What was not asked is in the collectors' own files, not here."""

    def __init__(self, history: History) -> None:
        self._history = history

    async def totals(self, kind: str, start: float, end: float) -> Totals:
        """Sums of the newest versions."""
        return await asyncio.to_thread(self._history.totals, kind, start, end)

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:  # noqa: ARG002
        """Nothing."""
        return []


def _is_new(store: Store) -> bool:
    """Whether it is an empty folder: a collector has just begun there, and nothing else is in it that could be no history."""
    return Path(store.address).is_dir() and not store.list()


async def history_report(config: CfaConfig, store: Store, week: str) -> Report:
    """The report of a week or month; raises ``ValueError`` for a wrong week, ``OSError`` when the history cannot be read."""
    history = History(store)
    try:
        await asyncio.to_thread(history.refresh)
        if not history.known.ledgers() and not await asyncio.to_thread(_is_new, store):
            raise FileNotFoundError(
                f"no hour of a ledger in {store.address}: give what collector.history.url names (by default the folder history"
                " in collector.data_dir). An hour is there about 15 minutes after its end; until then leave out --history"
            )
        period = Period.parse(week, config.report_zone)
        return await week_report(config, period, HistorySource(history), None, time.time())
    finally:
        await asyncio.to_thread(history.close)

"""Rebuild the 30-day statistics from the ledgers when the engine may have missed entries of the feed (shell).

The engine misses entries when its own state was lost, or is older than the oldest entry that the feed still has. The
statistics are then filled in from each collector's ledger.

Evaluation does not wait for the rebuild.
"""

import asyncio
import logging
import time
from collections.abc import Callable, Sequence

from cfa.engine.engine import Engine
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedUnavailable
from cfa.state.database import EngineDatabase
from cfa.statistics.ledger_counts import KIND, LedgerCounts
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.time_units import HOUR_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.totals import merge_totals

logger = logging.getLogger("cfa.engine")

POLL_SECONDS = 2.0
RETRY_SECONDS = 30.0
PATH_HOURS_PER_REQUEST = 5_000
"""The size limit of one read from a ledger: the hours that it covers, times the number of paths.

A *path* is one combination of canary host, check, operation and so on. With 1,000 paths, a read covers five hours.
"""
SETTLED_SECONDS = 60
"""An hour is taken from the ledger once it has been over for this long. Later ones come from the feed."""


class StatisticsRebuilder:
    """A background task. A rebuild that a restart interrupts begins again."""

    def __init__(
        self,
        engine: Engine,
        database: EngineDatabase,
        ledgers: Sequence[CollectorClient],
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._engine = engine
        self._database = database
        self._ledgers = ledgers
        self._clock = clock

    async def run(self) -> None:
        """Rebuild whenever entries were missed, until cancelled."""
        engine = self._engine
        database = self._database
        if await database.run(database.has_missed_entries):
            engine.progress.missed_entries.set()
        while True:
            await engine.progress.missed_entries.wait()
            engine.progress.missed_entries.clear()
            # The mark stays in the database until a snapshot holds the result, so that a restart rebuilds again.
            await database.run(database.set_missed_entries, has_missed=True)
            await self._wait_for_feed()
            await self._rebuild_with_retries()
            await engine.saver.wait_for_snapshot()
            await database.run(database.set_missed_entries, has_missed=False)

    async def _wait_for_feed(self) -> None:
        """Wait until the engine has read the feed's older entries, whose results would otherwise be counted twice.

        ``feed_at`` is the time of the latest entry read, and the engine has caught up once that is close to the
        present. If the collector's clock is behind, ``feed_at`` never gets that close. So the wait also ends when
        ``feed_at`` advances at about the speed of real time, because it advances much faster while old entries are
        being read.
        """
        evaluator = self._engine.evaluator
        previous_feed_at = NEVER
        while evaluator.feed_at < self._clock() - SETTLED_SECONDS:
            advanced_seconds = evaluator.feed_at - previous_feed_at
            if 0 < advanced_seconds <= 2 * POLL_SECONDS:
                return
            previous_feed_at = evaluator.feed_at
            await asyncio.sleep(POLL_SECONDS)

    async def _rebuild_with_retries(self) -> None:
        has_failed = False
        while True:
            try:
                await self._rebuild()
            except FeedUnavailable as error:
                if not has_failed:
                    logger.warning("cannot rebuild the 30-day statistics yet: %s", error)
                has_failed = True
                await asyncio.sleep(RETRY_SECONDS)
            else:
                logger.info("the 30-day statistics are up to date with the ledger")
                return

    async def _rebuild(self) -> None:
        """Overwrite the counts of the last 30 days with the ledgers' totals, from the newest whole hour backwards."""
        evaluator = self._engine.evaluator
        counts = LedgerCounts(evaluator.statistics)
        newest_end = int(evaluator.feed_at - SETTLED_SECONDS) // HOUR_SECONDS * HOUR_SECONDS
        oldest_start = newest_end - int(BUDGET_SECONDS)
        path_count = max(1, len(evaluator.statistics.cube.paths))
        hours_per_request = max(1, min(24, PATH_HOURS_PER_REQUEST // path_count))
        step = hours_per_request * HOUR_SECONDS
        for end in range(newest_end, oldest_start, -step):
            totals = merge_totals([await ledger.totals(KIND, end - step, end, "large") for ledger in self._ledgers])
            # The statistics are counted by path, but totals do not name the full path. If the engine has never seen the
            # probes behind a total, it learns their paths from the detailed rows of one interval.
            for interval_start in counts.unknown_starts(totals):
                for ledger in self._ledgers:
                    rows = await ledger.canary_intervals(interval_start, interval_start + INTERVAL_SECONDS)
                    with_current_names = evaluator.config.inventory.renames.series
                    counts.add_paths(with_current_names(row.series) for row in rows)
            counts.overwrite(totals)

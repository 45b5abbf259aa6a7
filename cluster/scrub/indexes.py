"""Backfills a node's secondary indexes and compares them with its items, in slices between other work (shell).

Each replica does this alone. The scrub of the items makes the replicas equal, and so their indexes are equal too.
"""

import asyncio
import logging
from collections.abc import Callable

import apsw

from cluster.contract.messages import Position
from cluster.replica.host import Host
from cluster.scrub.metrics import ScrubMetrics
from cluster.storage.index_rows import START, Build
from cluster.storage.table import CorruptItem, TableDamaged

logger = logging.getLogger("cluster")

PAUSE_SECONDS = 0.005
RETRY_SECONDS = 0.2


class IndexUpkeep:
    """Maintains one node's secondary indexes. ``resting`` returns True while the node is paused."""

    def __init__(self, node: Host, metrics: ScrubMetrics, resting: Callable[[], bool]) -> None:
        self._node, self._rows, self._metrics, self._resting = node, node.items.indexes, metrics, resting

    async def run(self) -> None:
        """Backfill new indexes and delete the rows of dropped ones, until cancelled. While idle, it does not poll."""
        work = asyncio.Event()
        self._rows.on_work = work.set
        while True:
            work.clear()
            try:
                pause = RETRY_SECONDS if self._resting() else self._step()
            except (apsw.Error, TableDamaged) as error:
                self._failed(error)
                pause = RETRY_SECONDS
            await (work.wait() if pause is None else asyncio.sleep(pause))

    def _step(self) -> float | None:
        """Do one slice. Returns the pause before the next, or None when all is done."""
        # A build is one index of one replication group. Its cursor is None once the backfill is complete.
        unfinished = [build for build in self._rows.builds() if build.cursor is not None]
        for build in unfinished:
            try:
                self._rows.backfill(build)
            except CorruptItem as error:
                # Report the damaged item for repair, and work on another build meanwhile.
                self._node.scrub.met(build.group, error)
            else:
                return PAUSE_SECONDS
        # No backfill can advance, so delete a slice of the rows of dropped indexes.
        if self._rows.sweep():
            return PAUSE_SECONDS
        return RETRY_SECONDS if unfinished else None

    async def scrub(self) -> None:
        """Compare every complete index with its items; repair and count the rows that differ."""
        try:
            for build in self._rows.builds():
                if build.cursor is None:
                    await self._scrub(build)
        except (apsw.Error, TableDamaged) as error:
            self._failed(error)

    async def _scrub(self, build: Build) -> None:
        after: Position | None = START
        while after is not None and not build.retired and not self._resting():
            wrong, after = self._rows.reconcile(build, after)
            if wrong:
                logger.warning(
                    "%s repaired %d rows of index %s of %s", self._node.name, wrong, build.index.name, build.group
                )
                self._metrics.mismatches.inc(wrong)
                self._metrics.index_repaired.inc(wrong)
            await asyncio.sleep(PAUSE_SECONDS)

    def _failed(self, error: Exception) -> None:
        if isinstance(error, TableDamaged):
            self._node.condemn(str(error))
        else:
            logger.warning("%s: cannot write its indexes to disk: %s", self._node.name, error)

"""A storage node's periodic work: commit its items, make them durable, and drop unneeded log entries (shell).

A *group* is a partition's replication group, and an LSN is an entry's position in its log. The log has a disk budget,
which is *tight* when so much of it is used that fewer entries than usual are kept for followers.
"""

import asyncio
import logging
from collections.abc import Callable, Mapping
from zlib import crc32

from cluster.archive import backlog
from cluster.archive.hosting import NodeArchive
from cluster.replica.group import HostedGroup
from cluster.storage.group_commit import GroupCommit
from cluster.storage.table import ItemTable
from cluster.storage.table_keeping import TableMaintenance

logger = logging.getLogger("cluster")

COMMIT_SECONDS = 1.0
HOUSEKEEPING_SECONDS = 5.0
COMPACT_BYTES = 8 * 1024 * 1024
"""The write-ahead log (WAL) is compacted once it exceeds both this size and twice its last compacted size."""
TEACHING_ENTRIES = 100_000
"""The extra entries that a leader keeps for a new replica, which needs all that follow its snapshot."""
CHECKPOINT_PAGES = 2048
"""SQLite's own log is checkpointed at this many pages (8 MB).

Each change writes whole pages to it, and a restart or a scrub reads all of it.
"""


class Housekeeping:
    """The periodic disk work of one node. ``resting`` returns True while the node is paused."""

    def __init__(
        self,
        name: str,
        *,
        items: ItemTable,
        log: GroupCommit,
        keeping: TableMaintenance,
        groups: Mapping[str, HostedGroup],
        archive: NodeArchive | None,
        resting: Callable[[], bool],
    ) -> None:
        self._name, self._items, self._log, self._keeping = name, items, log, keeping
        self._groups, self._archive, self._is_paused = groups, archive, resting
        self._durable: dict[str, int] = {}
        """By group, the LSN up to which the item table is known to be fsynced."""
        self._compacted_size = 0
        self._truncated = 0
        """The sum of the LSNs up to which the last compaction truncated the groups' logs."""

    async def run(self) -> None:
        """Commit, sync and compact until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._keep_committing())
            tasks.create_task(self._sync_and_compact())

    async def _keep_committing(self) -> None:
        while True:
            await asyncio.sleep(COMMIT_SECONDS)
            if not self._is_paused():
                self._keeping.attempt(self._items.sweep)  # deletes some rows of dropped replicas
                self._keeping.commit()

    async def _sync_and_compact(self) -> None:
        # Stagger the nodes: this work keeps a disk busy, and a write needs two of three disks.
        await asyncio.sleep(HOUSEKEEPING_SECONDS * crc32(self._name.encode()) / 2**32)
        while True:
            await asyncio.sleep(HOUSEKEEPING_SECONDS)
            if self._is_paused():
                continue
            if self._items.changed_since_durable:
                applied = {group: self._items.applied(group) for group in self._groups}
                if not self._keeping.commit() or not await self._keeping.make_durable():
                    continue
                self._durable = applied
            if self._items.log_pages >= CHECKPOINT_PAGES:
                await self._keeping.checkpoint()
            keep_after = {group: self._truncatable_lsn(group) for group in self._groups}
            if self._worth_compacting(sum(keep_after.values())):
                await self._compact(keep_after)

    def _truncatable_lsn(self, group: str) -> int:
        """Return the LSN up to which a group's entries can be dropped.

        They must be durable in the item table, and archived if there is an archive. The latest are kept for followers.
        """
        durable = self._durable.get(group, 0)
        if self._groups[group].replica.teaches and not (self._archive and self._archive.is_tight):
            durable -= TEACHING_ENTRIES
        if self._archive is not None:
            return self._archive.may_forget(group, durable)
        return max(0, durable - backlog.KEEP_ENTRIES)

    def _worth_compacting(self, truncatable: int) -> bool:
        """Return True if the log has grown, or if its budget is tight and more can be dropped than last time."""
        if self._log.size > max(COMPACT_BYTES, 2 * self._compacted_size):
            return True
        return self._archive is not None and self._archive.is_tight and truncatable > self._truncated

    async def _compact(self, keep_after: dict[str, int]) -> None:
        self._truncated = sum(keep_after.values())
        for name, upto in keep_after.items():
            if name in self._groups:
                self._groups[name].replica.truncate(upto)
        self._log.compact(keep_after)
        await self._keeping.checkpoint()
        await self._log.settled()
        self._compacted_size = self._log.size
        logger.info("%s compacted its WAL to %d bytes", self._name, self._compacted_size)

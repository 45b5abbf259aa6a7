"""Maintain a storage node's item table: commit, fsync and checkpoint it, and handle disk errors (shell)."""

import asyncio
import contextlib
import logging
from collections.abc import Callable

import apsw

from cluster.storage.disk import Disk, set_aside
from cluster.storage.group_commit import GroupCommit
from cluster.storage.page_checksums import PageDamaged
from cluster.storage.table import ItemTable, TableDamaged
from cluster.storage.table_file import FILE

logger = logging.getLogger("cluster")


class TableMaintenance:
    """The maintenance of one node's item table.

    A table is *condemned* when it is found damaged. It is not used again: the node must close, and reopen its files.
    """

    def __init__(self, name: str, *, items: ItemTable, log: GroupCommit, disk: Disk) -> None:
        self._name, self._items, self._log, self._disk = name, items, log, disk
        self._condemned = asyncio.Event()

    def condemn(self, reason: str) -> None:
        """Mark the table as damaged, which makes :meth:`fall` raise."""
        if not self._condemned.is_set():
            logger.error("%s: its item table is damaged: %s", self._name, reason)
            self._items.damaged = self._items.damaged or reason
            self._condemned.set()

    async def fall(self) -> None:
        """Wait until the table is condemned, and then raise :class:`TableDamaged` to stop the node."""
        await self._condemned.wait()
        raise TableDamaged(self._items.damaged)

    def attempt(self, change: Callable[[], None]) -> bool:
        """Run ``change``, and return whether it succeeded. After a disk error it may be retried."""
        try:
            change()
        except (apsw.Error, OSError) as error:
            logger.warning("%s: cannot write its items to disk: %s", self._name, error)
            return False
        except TableDamaged as error:
            self.condemn(str(error))
            return False
        return True

    def commit(self) -> bool:
        """Commit the items; what cannot be committed now is in the WAL, and committed the next time."""
        return self.attempt(self._items.commit)

    async def make_durable(self) -> bool:
        """Make the committed items durable, and return True on success.

        After a failed fsync the file's contents are unknown, so the table is condemned.
        """
        try:
            await self._log.in_worker(self._items.make_durable)
        except OSError as error:
            self.condemn(f"its items could not be made durable: {error}")
            return False
        return True

    async def checkpoint(self) -> None:
        """Copy SQLite's own log into the database file, so that the log can restart.

        It restarts only if it has been copied completely when the next change is written. So the first pass copies most
        of it while work continues. After a commit, the second copies the little that was added meanwhile. Changes
        during the second pass wait in memory.
        """
        try:
            await self._log.in_worker(self._items.checkpoint)
            self.commit()
            await self._log.in_worker(self._items.checkpoint)
        except (PageDamaged, apsw.CorruptError) as error:
            self.condemn(str(error))
        except apsw.Error as error:
            logger.warning("%s cannot checkpoint its item table: %s", self._name, error)

    def close(self, *, crash: bool) -> None:
        """Close the table, without a commit if ``crash``. Rename a damaged file, so that a restart makes a new one."""
        try:
            self._items.close(crash=crash)
        except apsw.Error as error:
            logger.warning("%s could not commit its items, which its log has: %s", self._name, error)
        if self._items.damaged is not None:
            # If renaming the file fails, the damage is detected again later.
            with contextlib.suppress(OSError):
                set_aside(self._disk, FILE)
        self._disk.close()

"""Look after the ledger's file: commit on time, recover from a full disk, repair damage, give space back (shell)."""

import asyncio
import contextlib
import logging
import math
import sqlite3
from collections.abc import Callable
from functools import partial

from collector.ledger import rebuild
from collector.ledger.file import LedgerError
from collector.ledger.ledger import Ledger
from collector.ledger.writer import LedgerWriter, StorageUnavailableError
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind

logger = logging.getLogger("collector")

ROUND_SECONDS = 2.0
CHECK_SECONDS = 86400.0
"""How often every page is read, to find damage in parts that are rarely used."""
REPAIR_RETRY_SECONDS = 30.0
SHRINK_SECONDS = 600.0
UNUSED_BYTES_MAX = 4 * 1024 * 1024
"""Free pages up to this size stay in the file, because they are soon used again."""
PAGES_PER_STEP = 256


class FileUpkeep:
    """Runs a round every two seconds."""

    def __init__(self, ledger: Ledger, writer: LedgerWriter, clock: Callable[[], float]) -> None:
        self._ledger, self._writer, self._clock = ledger, writer, clock
        self._repair_due = self._shrink_due = -math.inf

    async def run(self) -> None:
        """Run until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._check_regularly())
            while True:
                try:
                    await self.run_round(asyncio.get_running_loop().time())
                except StorageUnavailableError:
                    pass  # the writer has reported it
                except Exception:
                    logger.exception("upkeep of the ledger failed; batches are still accepted")
                await asyncio.sleep(ROUND_SECONDS)

    async def _check_regularly(self) -> None:
        while True:
            with contextlib.suppress(sqlite3.Error, StorageUnavailableError):  # the writer notices a failing disk
                if damage := await asyncio.to_thread(rebuild.find_damage, self._ledger.path):
                    await self._writer.report_damage(damage)
            await asyncio.sleep(CHECK_SECONDS)

    async def run_round(self, now: float) -> None:
        """Do what is due at the monotonic time ``now``; raises :class:`StorageUnavailableError`."""
        if self._ledger.is_damaged:
            if now >= self._repair_due:
                await self._repair(now)
        elif self._ledger.problem:
            await self._writer.work(Ledger.recover)
        elif self._ledger.is_commit_due(self._clock()):
            await self._writer.work(Ledger.commit_pending)
        elif now >= self._shrink_due:
            self._shrink_due = now + SHRINK_SECONDS
            await self._shrink()

    async def _repair(self, now: float) -> None:
        """Copy the file on another thread, while results are kept pending."""
        try:
            await self._writer.work(Ledger.pause)
            rebuilt = await asyncio.to_thread(rebuild.write_copy, self._ledger.path, self._ledger.name)
            await self._writer.work(partial(Ledger.replace_file, rebuilt=rebuilt))
        except LedgerError as error:
            self._repair_due = now + REPAIR_RETRY_SECONDS
            INTERNAL_PROBLEMS.report(InternalProblemKind.CANNOT_STORE, "collector", str(error))

    async def _shrink(self) -> None:
        if await self._writer.work(_unused_bytes) > UNUSED_BYTES_MAX:
            while await self._writer.work(release_pages):
                pass


def _unused_bytes(ledger: Ledger) -> int:
    query = "SELECT freelist_count * page_size FROM pragma_freelist_count, pragma_page_size"
    with ledger.transaction() as database:
        return int(database.execute(query).fetchone()[0])


def release_pages(ledger: Ledger) -> bool:
    """Give a limited number of free pages back to the file system; return whether there were any."""
    with ledger.transaction() as database:
        (unused,) = database.execute("PRAGMA freelist_count").fetchone()
        for _ in range(min(unused, PAGES_PER_STEP)):
            database.execute("PRAGMA incremental_vacuum(1)").fetchall()
        has_shrunk: bool = database.execute("PRAGMA freelist_count").fetchone()[0] < unused
    if not has_shrunk:
        ledger.checkpoint()
    return has_shrunk

"""Group commit: one fsync for everything that waits for one, in the worker, so that the event loop never blocks (shell)."""

import asyncio
import contextlib
import errno
import logging
from collections.abc import Callable
from functools import partial
from typing import TypeVar

from cluster.storage.records import WalRecord
from cluster.storage.wal import Wal
from cluster.storage.worker import Worker

T = TypeVar("T")

logger = logging.getLogger("cluster")

RETRY_SECONDS = 0.2
SLOW_FSYNC_SECONDS = 0.5
SEAL_SECONDS = 0.5
"""A log that rests for so long is sealed: damage to its last batch can be told from a torn tail from then on."""
GRIDS = ((16.0, 0.016), (5.0, 0.008), (0.3, 0.004))
"""A log whose entries come in company begins its fsyncs on a grid, so that more share one: with more than so many further entries in a
batch of late, on one of so many seconds. One client that waits for each answer is never kept waiting by this.

The grid is that of the loop's clock, the same for all nodes of a machine: what they have to say then leaves together, too.
"""
AHEAD_SHARE = 0.25
"""A leader proposes this share of the grid before a line, so that its followers have the entries when their fsyncs begin."""
ALONE_BATCHES = 4
"""After so many batches of one entry in a row, the log stops waiting for company."""
_NEWEST_SHARE = 0.1
"""Of the newest batch, in the mean."""


class GroupCommit:
    """Takes records, makes them durable in order, then calls back in order."""

    def __init__(self, wal: Wal, worker: Worker, *, took: Callable[[float], None], name: str) -> None:
        self._wal, self._worker, self._took, self._name = wal, worker, took, name
        self._records: list[WalRecord] = []
        self._callbacks: list[Callable[[], None]] = []
        self._compaction: dict[str, int] | None = None
        self._waker: asyncio.Future[None] | None = None
        self._seal_timer: asyncio.TimerHandle | None = None
        self._rested = 0.0
        self._company = 0.0
        """How many further entries a batch had, of late."""
        self._alone = 0
        self._grid_seconds = 0.0
        """The width of the grid; 0: nothing waits for company, because none has come of late."""
        self._grid_timer: asyncio.TimerHandle | None = None
        """Set while records wait for the next line of the grid."""
        self._idle = asyncio.Event()
        self._idle.set()
        self._sealed = self._seal_due = False
        self.size = wal.size
        """Bytes in the log."""
        self.failing: int | None = None
        """The errno with which the disk refuses, while it does."""

    @property
    def full(self) -> bool:
        """True if the disk is full."""
        return self.failing == errno.ENOSPC

    @property
    def gathers(self) -> bool:
        """True if an entry waits for others, because entries have recently arrived together."""
        return self._grid_seconds > 0.0

    def proposing_in(self, at: float) -> float:
        """So many seconds after ``at`` (the loop's clock) a leader best hands on what is proposed until then; 0: at once."""
        width = self._grid_seconds
        return width - (at + AHEAD_SHARE * width) % width if width else 0.0

    def add(self, record: WalRecord, then: Callable[[], None]) -> None:
        """Write ``record``; ``then`` is called in the event loop once it is durable."""
        if not self._records:
            self._idle.clear()
            if width := self._grid_seconds:
                loop = asyncio.get_running_loop()
                self._grid_timer = loop.call_later(width - loop.time() % width, self._on_grid)
            else:
                self._wake()
        self._records.append(record)
        self._callbacks.append(then)

    def _on_grid(self) -> None:
        self._grid_timer = None
        self._wake()

    def compact(self, keep_after: dict[str, int]) -> None:
        """Soon forget other groups and the entries up to each group's LSN, and give their space back."""
        self._compaction = keep_after
        self._wake()

    def _wake(self) -> None:
        self._idle.clear()
        if self._waker is not None and not self._waker.done():
            self._waker.set_result(None)

    async def settled(self) -> None:
        """Wait until nothing waits to be durable."""
        await self._idle.wait()

    async def run(self) -> None:
        """Commit until cancelled."""
        loop = asyncio.get_running_loop()
        try:
            while True:
                if self._compaction is not None:
                    await self._compact()
                elif self._records and self._grid_timer is None:
                    self._fit_grid()
                    await self._commit()
                else:
                    if not self._records:
                        self._idle.set()
                    await self._rest(loop)
        finally:
            if self._seal_timer is not None:
                self._seal_timer.cancel()

    def _fit_grid(self) -> None:
        """Choose the grid by the size of the recent batches."""
        entries = sum([len(record.entries) or 1 for record in self._records])
        self._alone = self._alone + 1 if entries == 1 else 0
        self._company += (entries - 1 - self._company) * (1.0 if self._alone >= ALONE_BATCHES else _NEWEST_SHARE)
        self._grid_seconds = 0.0
        for company, width in GRIDS:
            if self._company > company:
                self._grid_seconds = width
                break

    async def _rest(self, loop: asyncio.AbstractEventLoop) -> None:
        """Until there is something to do; what has rested for long is sealed meanwhile. One timer serves many rests."""
        self._rested = loop.time()
        if not self._sealed and self._seal_timer is None:
            self._seal_timer = loop.call_later(SEAL_SECONDS, self._look, loop)
        self._waker = loop.create_future()
        await self._waker
        self._waker = None
        if self._seal_due and not self._records:
            self._sealed = True
            # A seal that cannot be written is no loss: the next batch is evidence too.
            with contextlib.suppress(OSError):
                await self._worker.run(self._wal.seal)
                self.size = self._wal.size
        self._seal_due = False

    def _look(self, loop: asyncio.AbstractEventLoop) -> None:
        self._seal_timer = None
        if self._waker is None or self._sealed:
            return
        left = self._rested + SEAL_SECONDS - loop.time()
        if left > 0:
            self._seal_timer = loop.call_later(left, self._look, loop)
        elif not self._waker.done():
            self._seal_due = True
            self._waker.set_result(None)

    async def _compact(self) -> None:
        keep_after, self._compaction = self._compaction or {}, None
        try:
            await self._worker.run(partial(self._wal.compact, keep_after))
        except OSError as error:
            logger.warning("%s cannot compact its log: %s", self._name, error)
        self.size = self._wal.size

    async def _commit(self) -> None:
        records, self._records = self._records, []
        callbacks, self._callbacks = self._callbacks, []
        seconds = await self._append(records)
        self._sealed = False
        self.size = self._wal.size
        self._took(seconds)
        if seconds > SLOW_FSYNC_SECONDS:
            logger.warning("%s: an fsync took %.2f s", self._name, seconds)
        for then in callbacks:
            then()

    async def _append(self, records: list[WalRecord]) -> float:
        """Again and again while the disk refuses: what waits keeps waiting, nothing is skipped."""
        while True:
            try:
                seconds = await self._worker.run(partial(self._wal.append, records))
            except OSError as error:
                if self.failing is None:
                    logger.warning("%s: cannot write to the disk: %s", self._name, error)
                self.failing = error.errno
                await asyncio.sleep(RETRY_SECONDS)
            else:
                self.failing = None
                return seconds

    async def in_worker(self, work: Callable[[], T]) -> T:
        """Do other blocking work on this disk, in turn."""
        return await self._worker.run(work)

    async def close(self, *, crash: bool = False) -> None:
        """Wait until the worker is done with the files; what has not been committed is gone."""
        if not crash:
            with contextlib.suppress(OSError):
                await self._worker.run(self._wal.seal)
        await self._worker.close()

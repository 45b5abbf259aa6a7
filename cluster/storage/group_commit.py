"""Group commit: write all waiting WAL records with one fsync, in a worker thread, off the event loop (shell).

Under load, fsyncs start only on a *grid*: at multiples of a few milliseconds, so that more entries share each one. When
the log has been idle for a while it is *sealed*: an empty batch is appended to prove that the last real batch was
durable. Recovery can then tell damage to that batch from a write that a power loss tore.
"""

import asyncio
import contextlib
import errno
import logging
from collections.abc import Callable
from functools import partial

from cluster.storage.records import WalRecord
from cluster.storage.wal import Wal
from cluster.storage.worker import Worker

logger = logging.getLogger("cluster")

RETRY_SECONDS = 0.2
SLOW_FSYNC_SECONDS = 0.5
SEAL_SECONDS = 0.5
"""The log is sealed after it has been idle for this long."""
GRIDS = ((16.0, 0.016), (5.0, 0.008), (0.3, 0.004))
"""Pairs of (threshold, grid interval in seconds): the larger the recent batches, the longer the interval.

The first pair whose threshold is below ``_mean_extra_entries`` applies. If there is none, as with a single client that
waits for each response, fsyncs start at once. The grid follows the event loop's clock, which all nodes of a machine
share, so their outgoing messages are batched too.
"""
AHEAD_SHARE = 0.25
"""A leader proposes this fraction of an interval early, so that followers have the entries when their fsyncs begin."""
ALONE_BATCHES = 4
"""After so many batches of one entry in a row, fsyncs stop waiting for the grid."""
_NEWEST_SHARE = 0.1
"""The weight of the newest batch in the moving average."""


class GroupCommit:
    """Takes records, makes them durable in order, then calls back in order.

    ``took`` is called with the seconds that each batch's fsync took. ``name`` is the node's name, for log messages.
    """

    def __init__(self, wal: Wal, worker: Worker, *, took: Callable[[float], None], name: str) -> None:
        self._wal, self._worker, self._report_fsync_seconds, self._name = wal, worker, took, name
        self._records: list[WalRecord] = []
        self._callbacks: list[Callable[[], None]] = []
        self._compaction: dict[str, int] | None = None
        self._waker: asyncio.Future[None] | None = None
        self._seal_timer: asyncio.TimerHandle | None = None
        self._idle_since = 0.0
        self._mean_extra_entries = 0.0
        """The moving average of the number of entries in a batch, not counting the first."""
        self._single_entry_batches = 0
        self._grid_seconds = 0.0
        """The grid's interval, or 0 if the load is so light that fsyncs start at once."""
        self._grid_timer: asyncio.TimerHandle | None = None
        """Set while records wait for the next point of the grid."""
        self._idle = asyncio.Event()
        self._idle.set()
        self._sealed = self._seal_due = False
        self.size = wal.size
        """Bytes in the log."""
        self.failing: int | None = None
        """The errno while writes are failing, otherwise None."""

    @property
    def full(self) -> bool:
        """True if the disk is full."""
        return self.failing == errno.ENOSPC

    @property
    def gathers(self) -> bool:
        """True if an entry waits for others, because entries have recently arrived together."""
        return self._grid_seconds > 0.0

    def proposing_in(self, at: float) -> float:
        """Return how many seconds after ``at`` (the loop's clock) a leader should send its proposals; 0 for at once."""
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
        """Schedule :meth:`Wal.compact`, which keeps only these groups' entries after these log sequence numbers."""
        self._compaction = keep_after
        self._wake()

    def _wake(self) -> None:
        self._idle.clear()
        if self._waker is not None and not self._waker.done():
            self._waker.set_result(None)

    async def settled(self) -> None:
        """Wait until every added record is durable."""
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
                    await self._wait_for_work(loop)
        finally:
            if self._seal_timer is not None:
                self._seal_timer.cancel()

    def _fit_grid(self) -> None:
        """Choose the grid by the size of the recent batches."""
        # A record without entries, such as a Paxos promise, needs an fsync too, and counts as one entry.
        entries = sum([len(record.entries) or 1 for record in self._records])
        self._single_entry_batches = self._single_entry_batches + 1 if entries == 1 else 0
        # A weight of 1 resets the average, so that a lone client need not wait for it to decay after a busy period.
        weight = 1.0 if self._single_entry_batches >= ALONE_BATCHES else _NEWEST_SHARE
        self._mean_extra_entries += (entries - 1 - self._mean_extra_entries) * weight
        self._grid_seconds = 0.0
        for threshold, width in GRIDS:
            if self._mean_extra_entries > threshold:
                self._grid_seconds = width
                break

    async def _wait_for_work(self, loop: asyncio.AbstractEventLoop) -> None:
        """Sleep until there is work, or until the idle log is due to be sealed, and in that case seal it."""
        self._idle_since = loop.time()
        if not self._sealed and self._seal_timer is None:
            self._seal_timer = loop.call_later(SEAL_SECONDS, self._on_seal_timer, loop)
        self._waker = loop.create_future()
        await self._waker
        self._waker = None
        if self._seal_due and not self._records:
            self._sealed = True
            # A seal that cannot be written does no harm: the next batch proves the same.
            with contextlib.suppress(OSError):
                await self._worker.run(self._wal.seal)
                self.size = self._wal.size
        self._seal_due = False

    def _on_seal_timer(self, loop: asyncio.AbstractEventLoop) -> None:
        """Ask for a seal if the log has been idle long enough. One timer is reused over many short idle periods."""
        self._seal_timer = None
        if self._waker is None or self._sealed:
            return
        left = self._idle_since + SEAL_SECONDS - loop.time()
        if left > 0:
            self._seal_timer = loop.call_later(left, self._on_seal_timer, loop)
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
        self._report_fsync_seconds(seconds)
        if seconds > SLOW_FSYNC_SECONDS:
            logger.warning("%s: an fsync took %.2f s", self._name, seconds)
        for then in callbacks:
            then()

    async def _append(self, records: list[WalRecord]) -> float:
        """Write the records, retrying until the disk accepts them, and return the seconds that the fsync took."""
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

    async def in_worker[T](self, work: Callable[[], T]) -> T:
        """Run other blocking disk work in the log's worker thread, after the work that is already queued there."""
        return await self._worker.run(work)

    async def close(self, *, crash: bool = False) -> None:
        """Seal the log unless this is a ``crash``, and stop the worker. Records that still wait are dropped."""
        if not crash:
            with contextlib.suppress(OSError):
                await self._worker.run(self._wal.seal)
        await self._worker.close()

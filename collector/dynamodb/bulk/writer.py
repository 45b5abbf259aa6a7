"""Async interface to the storage of bulk counters, and its background housekeeping (shell).

One thread writes the frames, and those that arrive together share one fsync. A background loop seals finished
intervals, writes checkpoints and deletes expired files. Late counts reopen an interval for a new version.
"""

import asyncio
import logging
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, cast

from collector.dynamodb.bulk.admission import OPEN_INTERVALS_MAX, AdmissionLimits, Decision
from collector.dynamodb.bulk.rejections import BulkRejectedError, BulkRejectionReason
from collector.dynamodb.bulk.storage import CounterStorage
from collector.ledger.file import LedgerError
from collector.ledger.retention_clock import RetentionClock
from collector.ledger.write_thread import WriterStatus, WriteThread
from fivenines_core.wire.interval import INTERVAL_SECONDS

logger = logging.getLogger("collector")

GROUP_MAX = 64
GROUP_BYTES_MAX = 64 * 1024 * 1024
WAITING_BYTES_MAX = 128 * 1024 * 1024
ROUND_SECONDS = 2.0
FORGET_SECONDS = 3600.0
"""Expired files are deleted this often."""
RESEAL_SECONDS = 60.0
"""Late counts are gathered for this long before they are sealed into a new version."""
CHECKPOINT_BYTES = 1024 * 1024 * 1024
"""The most log bytes that a restart should replay; above this, a checkpoint is written before the interval ends."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CounterSettings:
    """The configured settings of the bulk counters, in seconds and bytes."""

    seal_after_seconds: float = 600.0
    late_seconds: float = 7 * 86400.0
    interval_retention_seconds: float = 400 * 86400.0
    feed_bytes: int = 1024 * 1024 * 1024
    series_max: int = 4_000_000


@dataclass(slots=True)
class CounterWriterStatus(WriterStatus):
    """The status of the counters' writer; ``on_sealed`` is called on the loop with each newly sealed version number."""

    on_sealed: Callable[[int], None] = field(default=lambda _version: None)


@dataclass(slots=True)
class _CounterJob:
    """A job for the writer's thread: either the ``body`` of a frame to ingest, or other ``work`` on the storage."""

    future: asyncio.Future[Any]
    body: bytes | None = None
    work: Callable[[CounterStorage], Any] | None = None

    @property
    def size(self) -> int:
        """The size of the body in bytes."""
        return len(self.body or b"")


class CounterWriter:
    """Owner of a collector's counter storage. Create it with :meth:`open`; :meth:`close` finishes pending writes."""

    def __init__(
        self, storage: CounterStorage, settings: CounterSettings, *, clock: Callable[[], float] = time.time
    ) -> None:
        self.storage = storage
        self.status = CounterWriterStatus(newest=storage.admission.cursor)
        self._settings = settings
        self._clock = clock
        self._waiting_bytes = 0
        self._broken = False
        self._retention_clock = RetentionClock(storage.admission.received_at)
        self._last_reseal_at = 0.0
        self._last_cleanup_at = 0.0
        self._thread = WriteThread[_CounterJob](
            "counters", self.status, self._run_jobs, group_max=GROUP_MAX, bytes_max=GROUP_BYTES_MAX
        )

    @classmethod
    async def open(
        cls, folder: Path, settings: CounterSettings, *, clock: Callable[[], float] = time.time
    ) -> CounterWriter:
        """Open a writer on ``folder``; raises :class:`LedgerError` if its contents are damaged."""
        limits = AdmissionLimits(series_max=settings.series_max, late_seconds=settings.late_seconds)
        return cls(await asyncio.to_thread(CounterStorage, folder, limits), settings, clock=clock)

    async def submit(self, body: bytes) -> Decision:
        """Ingest one frame, durable on return; raises :class:`BulkRejectedError`."""
        if self._waiting_bytes + len(body) > WAITING_BYTES_MAX:
            raise BulkRejectedError(BulkRejectionReason.BUSY, "too much is waiting to be written: send it again")
        self._waiting_bytes += len(body)
        try:
            return cast("Decision", await self._thread.put(_CounterJob(self._thread.loop.create_future(), body=body)))
        finally:
            self._waiting_bytes -= len(body)

    async def work[T](self, work: Callable[[CounterStorage], T]) -> T:
        """Run ``work`` between two groups of frames, on the writer's thread."""
        return cast("T", await self._thread.put(_CounterJob(self._thread.loop.create_future(), work=work)))

    async def wait_for_entry(self, after: int) -> None:
        """Return as soon as the feed has an entry after the cursor ``after``."""
        await self._thread.wait_for_entry(after)

    async def close(self) -> None:
        """Finish the pending writes, then stop the thread and close the files."""
        await self._thread.close()
        self.storage.close()

    # --- on the writer's thread -----------------------------------------------------------------------------------------------------

    def _run_jobs(self, jobs: list[_CounterJob]) -> None:
        frame_jobs = [job for job in jobs if job.body is not None]
        if frame_jobs:
            self._ingest(frame_jobs)
        for job in jobs:
            if job.work is not None:
                self._report_results([job], [self._attempt(partial(job.work, self.storage))])

    def _ingest(self, jobs: list[_CounterJob]) -> None:
        begin = time.perf_counter()
        bodies = [cast("bytes", job.body) for job in jobs]
        # This is a list with a result for each body, or one exception if the whole group failed. A
        # ``BulkRejectedError`` then means that the storage is unavailable, which no retry of single bodies would
        # change.
        results = self._attempt(lambda: self.storage.apply(bodies, at=self._clock()))
        if isinstance(results, BulkRejectedError) or (isinstance(results, Exception) and len(jobs) == 1):
            self._report_results(jobs, [results] * len(jobs))
        elif isinstance(results, Exception):
            for job in jobs:  # one of them is faulty: retry each alone, so that only that one fails
                self._ingest([job])
        else:
            self._report_results(jobs, results, seconds=time.perf_counter() - begin)

    def _attempt(self, work: Callable[[], Any]) -> Any:
        """Run ``work`` and return its result or exception.

        After a failure, the state is reloaded before the next job.
        """
        try:
            if self._broken:
                self.storage.recover()
                self._broken = False
            return work()
        except (OSError, LedgerError) as error:
            self._broken = True
            return BulkRejectedError(
                BulkRejectionReason.STORAGE_UNAVAILABLE, f"nothing was stored, send it again: {error}"
            )
        except Exception as error:
            self._broken = True
            logger.exception("counters: a body could not be stored")
            return error

    def _report_results(self, jobs: list[_CounterJob], results: list[Any], *, seconds: float | None = None) -> None:
        self._thread.loop.call_soon_threadsafe(self._resolve, jobs, results, seconds, self.storage.admission.cursor)

    # --- on the loop ----------------------------------------------------------------------------------------------------------------

    def _resolve(self, jobs: list[_CounterJob], results: list[Any], seconds: float | None, newest: int) -> None:
        """Hand the results to their callers. ``seconds`` is the duration of a successful write of frames, else None."""
        self._thread.resolve(jobs, results, should_raise=lambda _error: True)
        rejections = (result for result in results if isinstance(result, BulkRejectedError))
        failed = [each for each in rejections if each.reason is BulkRejectionReason.STORAGE_UNAVAILABLE]
        if failed or seconds is not None:
            self._thread.record_health(failed[0].detail if failed else "")
        if seconds is not None:
            self.status.on_commit(seconds, len(jobs))
        self._thread.wake(newest)

    # --- housekeeping: sealing and checkpoints ------------------------------------------------------------------------

    async def run_housekeeping(self) -> None:
        """Run a housekeeping round every two seconds until cancelled; a failed step is retried in the next round."""
        while True:
            try:
                await self.run_round(self._clock())
            except BulkRejectedError as error:
                logger.warning("counters: %s", error.detail)
            except OSError as error:
                logger.error("counters: nothing was sealed: %s", error)  # noqa: TRY400 (a full disk needs no traceback)
            except Exception:
                logger.exception("counters: housekeeping failed; counters are still accepted")
            await asyncio.sleep(ROUND_SECONDS)

    async def run_round(self, at: float) -> None:
        """Seal the intervals due at ``at`` (UTC), checkpoint if any were or the log is long, and delete old files."""
        due, retention_time = self._find_due(at), self._retention_clock.now(at, time.monotonic())
        for start in due:
            await self._seal(start)
        if due or self.storage.log.size_since(self.storage.first_segment) > CHECKPOINT_BYTES:
            await self._checkpoint(retention_time)
        if at - self._last_cleanup_at >= FORGET_SECONDS:  # lists every file: a hundred thousand in a year
            self._last_cleanup_at = at
            await asyncio.to_thread(
                self.storage.sealed.forget, retention_time - self._settings.interval_retention_seconds
            )

    def _find_due(self, at: float) -> list[int]:
        """Return the starts of the finished intervals to seal now.

        An interval that has never been sealed is due at once. An interval reopened by late counts is due once a minute,
        or sooner if the number of open intervals is close to its limit.
        """
        open_starts = list(self.storage.admission.open_intervals)
        finished = sorted(s for s in open_starts if s + INTERVAL_SECONDS + self._settings.seal_after_seconds <= at)
        reseal = at - self._last_reseal_at >= RESEAL_SECONDS or len(open_starts) >= OPEN_INTERVALS_MAX - 2
        if reseal:
            self._last_reseal_at = at
        return [start for start in finished if reseal or start not in self.storage.sealed.newest]

    async def _seal(self, start: int) -> None:
        counts, through = await self.work(lambda storage: storage.begin_sealing(start))
        try:
            sealed = await asyncio.to_thread(self.storage.seal, start, counts, through)
        except BaseException:
            await asyncio.shield(self.work(lambda storage: storage.abort_sealing(start, counts)))
            raise
        await self.work(lambda storage: storage.finish_sealing(sealed))
        logger.info("counters: interval %d sealed as version %d", start, sealed.version)
        self.status.on_sealed(sealed.version)

    async def _checkpoint(self, at: float) -> None:
        # A sender is remembered for longer than any batch that it resends could still be accepted.
        pending = await self.work(
            lambda storage: storage.begin_checkpoint(forget_before=at - 2 * self._settings.late_seconds)
        )
        await asyncio.to_thread(self.storage.write_checkpoint, pending)
        await self.work(lambda storage: storage.finish_checkpoint(pending, feed_bytes=self._settings.feed_bytes))

"""Async interface to the thread that writes the ledger, the collector's SQLite database (shell).

Batches that are submitted at the same time form a group, which shares one transaction and one fsync. Each stored batch
also becomes an entry of the *feed*, the ordered log that the alarm engine reads.
"""

import asyncio
import logging
import sqlite3
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, TypeVar, cast

from collector.ingest.batch import RejectedError
from collector.ingest.submission import CustomerSubmission, LedgerInput, Stored, Submission, WriteResult
from collector.ledger.file import LedgerError
from collector.ledger.ledger import Ledger
from collector.ledger.pacing import CommitPacer
from collector.ledger.write_thread import WriterStatus, WriteThread
from fivenines_core.wire.codec import Batch

logger = logging.getLogger("collector")

GROUP_MAX = 256
WAITING_MAX = 1024
WAITING_BYTES_MAX = 64 * 1024 * 1024

T = TypeVar("T")


class BusyError(Exception):
    """The queue of pending writes is full."""


class StorageUnavailableError(Exception):
    """The ledger could not be written (disk full, not writable, …); nothing of the group was stored."""


@dataclass(slots=True)
class _LedgerJob:
    """A submission to store, or a function (``work``) to run on the writer's thread."""

    future: asyncio.Future[Any]
    submission: LedgerInput | None = None
    work: Callable[[Ledger], Any] | None = None
    size: int = 0


@dataclass(slots=True)
class LedgerWriterStatus(WriterStatus):
    """The status of the ledger's writer; ``received_at`` is the time of the feed's newest entry."""

    received_at: float = 0.0
    on_stored: Callable[[Submission, float], None] = field(default=lambda _submission, _received_at: None)
    """Called on the loop for each submission that is durable for the first time, with the feed's newest time."""


class LedgerWriter:
    """Owner of the ledger's write side. Create it on the event loop; :meth:`close` waits for pending submissions."""

    def __init__(self, ledger: Ledger, *, clock: Callable[[], float] = time.time) -> None:
        self._ledger = ledger
        self._clock = clock
        self._waiting = 0
        self._waiting_bytes = 0
        self._broken = False
        self._pacer = CommitPacer()
        self.status = LedgerWriterStatus(newest=ledger.newest, received_at=ledger.received_at)
        self._thread = WriteThread[_LedgerJob](
            "ledger", self.status, self._run_jobs, group_max=GROUP_MAX, bytes_max=WAITING_BYTES_MAX
        )

    async def submit(self, submission: LedgerInput, *, size: int = 0) -> WriteResult:
        """Store a submission, durable on return; ``size`` is its bytes, which count towards the queue limit.

        Raises :class:`BusyError` or :class:`StorageUnavailableError`.
        """
        if self._waiting >= WAITING_MAX or self._waiting_bytes + size > WAITING_BYTES_MAX:
            raise BusyError
        job = _LedgerJob(self._thread.loop.create_future(), submission=submission, size=size)
        wait = self._pacer.wait_seconds(submission, self._thread.loop.time()) if isinstance(submission, Batch) else 0.0
        return cast("WriteResult", await self._put(job, wait))

    async def work(self, work: Callable[[Ledger], T]) -> T:
        """Run ``work`` between two groups, on the writer's thread; raises :class:`StorageUnavailableError`."""
        return cast("T", await self._put(_LedgerJob(self._thread.loop.create_future(), work=work)))

    async def retry_storage(self) -> None:
        """Test if the ledger is writable again and mark it healthy; raises :class:`StorageUnavailableError` if not."""
        await self.work(Ledger.check_writable)
        self._thread.record_health("")

    async def wait_for_entry(self, after: int) -> None:
        """Return as soon as the feed has an entry after the cursor ``after``."""
        await self._thread.wait_for_entry(after)

    async def close(self) -> None:
        """Finish the pending writes, then stop the thread."""
        await self._thread.close()

    async def _put(self, job: _LedgerJob, wait_seconds: float = 0.0) -> Any:
        self._waiting += 1
        self._waiting_bytes += job.size
        job.future.add_done_callback(lambda _: self._on_job_done(job))
        return await self._thread.put(job, wait_seconds)

    def _on_job_done(self, job: _LedgerJob) -> None:
        self._waiting -= 1
        self._waiting_bytes -= job.size

    # --- on the writer's thread -------------------------------------------------------------------------------------------

    def _run_jobs(self, jobs: list[_LedgerJob]) -> None:
        batches = [job for job in jobs if job.submission is not None]
        if batches:
            self._write(batches)
        for job in jobs:
            if job.work is not None:
                self._run_work(job, job.work)

    def _write(self, jobs: list[_LedgerJob]) -> None:
        """Write all jobs in one transaction.

        After a non-storage error retry each alone, so only the faulty one fails.
        """
        begin = time.perf_counter()
        try:
            self._recover_if_broken()
            results = self._ledger.apply([cast("LedgerInput", job.submission) for job in jobs], at=self._clock())
        except Exception as error:
            self._broken = True
            if _is_storage_error(error):
                self._report_storage_failure(jobs, error)
            elif len(jobs) == 1:
                logger.exception("a batch could not be written")
                self._report_results(jobs, [error])
            else:
                for job in jobs:
                    self._write([job])
        else:
            self._report_results(jobs, results, seconds=time.perf_counter() - begin)

    def _run_work(self, job: _LedgerJob, work: Callable[[Ledger], Any]) -> None:
        try:
            self._recover_if_broken()
            result = work(self._ledger)
        except Exception as error:  # noqa: BLE001 -- (passed on to the caller)
            self._broken = True
            if _is_storage_error(error):
                self._report_storage_failure([job], error)
            else:
                self._report_results([job], [error])
        else:
            self._report_results([job], [result])

    def _recover_if_broken(self) -> None:
        """Reopen the ledger after a failure, because its in-memory state may be ahead of the file."""
        if self._broken:
            self._ledger.recover()
            self._broken = False

    def _report_storage_failure(self, jobs: list[_LedgerJob], error: Exception) -> None:
        unavailable = StorageUnavailableError(str(error))
        self._thread.loop.call_soon_threadsafe(self._resolve, jobs, [unavailable] * len(jobs), None, str(error))

    def _report_results(self, jobs: list[_LedgerJob], results: list[Any], *, seconds: float | None = None) -> None:
        newest, received_at = self._ledger.newest, self._ledger.received_at  # read now: the thread moves on
        self._thread.loop.call_soon_threadsafe(self._resolve, jobs, results, seconds, "")
        self._thread.loop.call_soon_threadsafe(self._wake, newest, received_at)

    # --- on the loop ------------------------------------------------------------------------------------------------------

    def _resolve(self, jobs: list[_LedgerJob], results: list[Any], seconds: float | None, problem: str) -> None:
        if problem or not all(job.work for job in jobs):
            self._thread.record_health(
                problem
            )  # a successful maintenance job may have written nothing, so it does not prove that the disk works
        for job, result in zip(jobs, results, strict=True):
            if isinstance(result, Stored) and job.submission is not None:
                submission = job.submission.batch if isinstance(job.submission, CustomerSubmission) else job.submission
                self.status.on_stored(result.batch or submission, self._ledger.received_at)
        self._thread.resolve(jobs, results, lambda error: not isinstance(error, RejectedError))
        if seconds is not None:
            self.status.on_commit(seconds, len(jobs))

    def _wake(self, newest: int, received_at: float) -> None:
        self.status.received_at = received_at
        self._thread.wake(newest)


_PROGRAM_ERRORS = (sqlite3.IntegrityError, sqlite3.ProgrammingError, sqlite3.DataError, sqlite3.InterfaceError)


def _is_storage_error(error: Exception) -> bool:
    """Return whether the disk or the file caused the error, so that the same batch may succeed later."""
    return isinstance(error, (sqlite3.Error, LedgerError, OSError)) and not isinstance(error, _PROGRAM_ERRORS)

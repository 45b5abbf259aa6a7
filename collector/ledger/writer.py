"""Async interface to the thread that writes the ledger, the collector's SQLite database (shell).

Batches that are submitted at the same time form a group, which shares one transaction and one fsync. Each stored batch
also becomes an entry of the feed.

A job's way is ``_put`` on the event loop, ``_run_jobs`` and ``_report_results`` on the thread, and ``_resolve`` on the
loop again, which updates the status and wakes the caller.
"""

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, cast

from collector.ingest.batch import RejectedError
from collector.ingest.submission import ClientSubmission, LedgerInput, ScrapeSubmission, Stored, Submission, WriteResult
from collector.leads.unstored import UnstoredTallies
from collector.ledger.file import is_storage_error
from collector.ledger.ledger import Ledger
from collector.ledger.pacing import CommitPacer
from collector.ledger.write_thread import WriterStatus, WriteThread
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.internal_problems import InternalProblemKind

logger = logging.getLogger("collector")

GROUP_MAX = 256
WAITING_MAX = 1024
WAITING_BYTES_MAX = 64 * 1024 * 1024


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
    relaxed: bool = False


@dataclass(slots=True)
class LedgerWriterStatus(WriterStatus):
    """The status of the ledger's writer; ``received_at`` is the time of the feed's newest entry."""

    received_at: float = 0.0
    issued: int = 0
    """The highest cursor that a reader may have seen; above ``newest`` if entries were lost."""
    on_stored: list[Callable[[Submission, float], None]] = field(default_factory=list)
    """Called on the loop for each submission that is accepted for the first time, with the feed's newest time."""


class LedgerWriter:
    """Owner of the ledger's write side. Create it on the event loop; :meth:`close` waits for pending submissions."""

    def __init__(self, ledger: Ledger, *, clock: Callable[[], float] = time.time) -> None:
        self._ledger = ledger
        self._clock = clock
        self._waiting = 0
        self._waiting_bytes = 0
        self._reported_repair: object = None
        self.tallies = UnstoredTallies()
        self._pacer = CommitPacer()
        self.status = LedgerWriterStatus(newest=ledger.newest, received_at=ledger.received_at, issued=ledger.issued)
        self._record_health(self._read_problem())
        self._thread = WriteThread[_LedgerJob](
            "ledger", self.status, self._run_jobs, group_max=GROUP_MAX, bytes_max=WAITING_BYTES_MAX
        )

    @property
    def commits(self) -> int:
        """The number of transactions so far. While it stays the same, so does the file."""
        return self._ledger.commits

    async def submit(self, submission: LedgerInput, *, size: int = 0, relaxed: bool = False) -> WriteResult:
        """Store a submission; ``size`` is its bytes, which count towards the queue limit.

        It is durable on return, unless it is a scrape or ``relaxed`` (:meth:`Ledger.apply`).
        Raises :class:`BusyError` or :class:`StorageUnavailableError`.
        """
        if self._waiting >= WAITING_MAX or self._waiting_bytes + size > WAITING_BYTES_MAX:
            raise BusyError
        relaxed = relaxed or isinstance(submission, ScrapeSubmission)
        job = _LedgerJob(self._thread.loop.create_future(), submission=submission, size=size, relaxed=relaxed)
        # With many hosts, a batch without failures waits briefly for others to share its commit.
        wait = self._pacer.wait_seconds(submission, self._thread.loop.time()) if isinstance(submission, Batch) else 0.0
        return cast("WriteResult", await self._put(job, wait))

    async def work[T](self, work: Callable[[Ledger], T]) -> T:
        """Run ``work`` between two groups, on the writer's thread; raises :class:`StorageUnavailableError`."""
        return cast("T", await self._put(_LedgerJob(self._thread.loop.create_future(), work=work)))

    async def commit_pending(self) -> None:
        """Let queries see everything that was accepted, if the file can be written."""
        if self._ledger.feed_tail().rows and not self._ledger.problem:
            with contextlib.suppress(StorageUnavailableError):
                await self.work(Ledger.commit_pending)

    async def report_damage(self, damage: str) -> None:
        """Have the file repaired, because a reader has found it damaged."""
        await self.work(lambda ledger: ledger.record_damage(damage))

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
        # Relaxed submissions need not be on the disk when they are acknowledged, so they form a group of their own.
        for relaxed in (True, False):
            if batches := [job for job in jobs if job.submission is not None and job.relaxed is relaxed]:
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
            group = [cast("LedgerInput", job.submission) for job in jobs]
            results = self._ledger.apply(group, at=self._clock(), relaxed=jobs[0].relaxed)
        except Exception as error:
            if is_storage_error(error):
                self._report_results(jobs, [StorageUnavailableError(str(error))] * len(jobs))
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
            result = work(self._ledger)
        except Exception as error:  # noqa: BLE001 -- (passed on to the caller)
            result = error
            if is_storage_error(error):
                self._ledger.record_failure(error)
                result = StorageUnavailableError(str(error))
        self._report_results([job], [result])

    def _read_problem(self) -> str | None:
        """Return why the file is not written, or None during a rebuild, whose result is not known yet."""
        return None if self._ledger.is_damaged or self._ledger.is_paused else self._ledger.problem

    def _report_results(self, jobs: list[_LedgerJob], results: list[Any], *, seconds: float | None = None) -> None:
        ledger = self._ledger
        position = (ledger.newest, ledger.issued, ledger.received_at)  # read now: the thread moves on
        self._thread.loop.call_soon_threadsafe(self._resolve, jobs, results, seconds, self._read_problem(), position)

    # --- on the loop ------------------------------------------------------------------------------------------------------

    def _resolve(
        self,
        jobs: list[_LedgerJob],
        results: list[Any],
        seconds: float | None,
        problem: str | None,
        position: tuple[int, int, float],
    ) -> None:
        """Hand the results to their callers. The other arguments were read on the thread, right after the jobs.

        ``seconds`` is the duration of the write, or None unless a group was stored. ``position`` has the ledger's
        ``newest``, ``issued`` and ``received_at``.
        """
        self._record_health(problem)
        newest, self.status.issued, self.status.received_at = position
        self._thread.wake(newest)
        for job, result in zip(jobs, results, strict=True):
            if isinstance(result, Stored) and job.submission is not None:
                submission = job.submission.batch if isinstance(job.submission, ClientSubmission) else job.submission
                if isinstance(submission, ScrapeSubmission):
                    self.tallies.keep(result.cursor, submission.tallies, self.status.received_at)
                for listener in self.status.on_stored:
                    listener(result.batch or submission, self.status.received_at)
        self._thread.resolve(jobs, results, should_raise=lambda error: not isinstance(error, RejectedError))
        if seconds is not None:
            self.status.on_commit(seconds, len(jobs))

    def _record_health(self, problem: str | None) -> None:
        """Update the status and the internal problems. An empty ``problem`` clears the last one, and None leaves it."""
        self.status.problem = self._ledger.problem if problem is None else problem
        self.status.healthy = not self.status.problem
        if problem:
            INTERNAL_PROBLEMS.report(InternalProblemKind.CANNOT_STORE, "collector", f"{self._ledger.path}: {problem}")
        elif problem is not None:
            INTERNAL_PROBLEMS.clear(InternalProblemKind.CANNOT_STORE, "collector")
        if (repair := self._ledger.repair) is not None and repair is not self._reported_repair:
            self._reported_repair = repair
            INTERNAL_PROBLEMS.report(InternalProblemKind.DATA_DAMAGED, "collector", repair.describe())

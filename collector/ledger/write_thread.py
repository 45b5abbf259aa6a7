"""A writer thread with group commit: jobs that are waiting at the same time share one fsync (shell).

The owner does the actual writing and handles failures: :mod:`collector.ledger.writer` for batches,
:mod:`collector.dynamodb.bulk.writer` for counters. Each accepted write is also appended to a *feed*, a log with sequentially
numbered entries. This class wakes the readers that are waiting for the next number (*cursor*).
"""

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any, Protocol

from fivenines_core.io.tasks import Signal

logger = logging.getLogger("collector")


class WriteJob(Protocol):
    """A unit of work for the writer thread; ``future`` is resolved on the event loop."""

    future: asyncio.Future[Any]

    @property
    def size(self) -> int:
        """The job's size in bytes."""
        ...


@dataclass(slots=True)
class WriterStatus:
    """A writer's status and commit callback; ``healthy`` is False from a failed write until the next successful one."""

    healthy: bool = True
    problem: str = ""
    newest: int = 0
    """The feed's newest cursor."""
    on_commit: Callable[[float, int], None] = field(default=lambda _seconds, _jobs: None)
    """Called on the loop after each commit with its seconds and the number of its jobs."""


class WriteThread[J: WriteJob]:
    """A queue of jobs and the thread that writes them in groups. Create it on the event loop.

    ``write_group`` is called on the thread with each group, and reports the results back to the loop. ``name``
    identifies the writer in log messages: ``ledger`` or ``counters``.
    """

    def __init__(
        self,
        name: str,
        status: WriterStatus,
        write_group: Callable[[list[J]], None],
        *,
        group_max: int,
        bytes_max: int,
    ) -> None:
        self.loop = asyncio.get_running_loop()
        self._name = name
        self._status = status
        self._write_group = write_group
        self._group_max, self._bytes_max = group_max, bytes_max
        self._jobs: deque[J] = deque()
        self._writing: asyncio.Future[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._feed_grew = Signal()
        self._thread = ThreadPoolExecutor(1, thread_name_prefix=f"{name}-writer")

    async def put(self, job: J, wait_seconds: float = 0.0) -> Any:
        """Queue a job and return its result. An idle thread waits up to ``wait_seconds`` for further jobs."""
        self._jobs.append(job)
        if self._writing is None and not wait_seconds:
            self._start_next_group()
        elif self._writing is None and self._timer is None:
            self._timer = self.loop.call_later(wait_seconds, self._start_next_group)
        return await job.future

    async def wait_for_entry(self, after: int) -> None:
        """Return as soon as the feed has an entry after the cursor ``after``."""
        while self._status.newest <= after:
            await self._feed_grew.wait()

    async def close(self) -> None:
        """Finish the queued jobs, then stop the thread."""
        if self._timer is not None:
            self._start_next_group()
        while self._writing is not None:
            await asyncio.wait([self._writing])
        await asyncio.to_thread(self._thread.shutdown)

    def _start_next_group(self, _written: object = None) -> None:
        """Pass the thread all jobs that were queued while it was writing, up to the limits."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        group: list[J] = []
        size = 0
        while self._jobs and len(group) < self._group_max and size < self._bytes_max:
            group.append(self._jobs.popleft())
            size += group[-1].size
        self._writing = self.loop.run_in_executor(self._thread, self._write_group, group) if group else None
        if self._writing is not None:
            self._writing.add_done_callback(self._start_next_group)

    # --- reporting results --------------------------------------------------------------------------------------------

    def resolve(self, jobs: Sequence[J], results: Sequence[Any], should_raise: Callable[[Exception], bool]) -> None:
        """Resolve the futures that are still pending; an exception is raised if ``should_raise``, else returned."""
        for job, result in zip(jobs, results, strict=True):
            if job.future.done():
                continue
            if isinstance(result, Exception) and should_raise(result):
                job.future.set_exception(result)
            else:
                job.future.set_result(result)

    def record_health(self, problem: str) -> None:
        """Record the last write's ``problem`` (empty on success), and log each change of health once."""
        if problem and self._status.healthy:
            logger.error("%s is not writable, so requests get 503 until it is: %s", self._name, problem)
        if not problem and not self._status.healthy:
            logger.warning("%s writable again", self._name)
        self._status.healthy, self._status.problem = not problem, problem

    def wake(self, newest: int) -> None:
        """Record the feed's newest cursor and wake the readers that are waiting for new entries."""
        if newest > self._status.newest:
            self._status.newest = newest
            self._feed_grew.fire()

"""Let large batches take turns, so that canaries' backlogs delay neither fresh results nor each other unfairly (shell).

A canary that times out sends the same bytes again. Such a repeat keeps the original's place in the queue, and costs no
second decoding.
"""

import asyncio
import hashlib
from collections import deque
from collections.abc import Awaitable, Callable
from functools import partial

from collector.ingest.batch import Duplicate, RejectedError, RejectionReason
from collector.ingest.submission import Stored

CONCURRENT_MAX = 2
QUEUED_BYTES_MAX = 64 * 1024 * 1024
REMEMBERED_MAX = 1_000


class BacklogQueue:
    """Passes bodies to ``ingest`` in their order of arrival, a few at a time."""

    def __init__(self, ingest: Callable[[bytes, bool], Awaitable[Stored | Duplicate]]) -> None:
        self._ingest = ingest
        self._slots = asyncio.Semaphore(CONCURRENT_MAX)
        self._queued_bytes = 0
        self._tasks: dict[bytes, asyncio.Task[Stored | Duplicate]] = {}
        """The task of each queued body, by its digest. It outlives a request whose sender hangs up."""
        self._stored: deque[bytes] = deque(maxlen=REMEMBERED_MAX)

    async def ingest(self, body: bytes, relaxed: bool = False) -> Stored | Duplicate:
        """Store a batch when its turn comes; raises :class:`RejectedError`. ``relaxed`` is passed on."""
        digest = hashlib.sha256(body).digest() + bytes([relaxed])
        if digest in self._stored:
            return Duplicate()
        if digest in self._tasks:
            await asyncio.shield(self._tasks[digest])
            return Duplicate()
        if self._queued_bytes + len(body) > QUEUED_BYTES_MAX:
            raise RejectedError(RejectionReason.BUSY, "too many large batches are waiting: send it again")
        self._queued_bytes += len(body)
        task = self._tasks[digest] = asyncio.create_task(self._take_turn(body, relaxed))
        task.add_done_callback(partial(self._finish, digest, len(body)))
        return await asyncio.shield(task)

    def drop_all(self) -> None:
        """Cancel the queued batches, which their canaries will send again."""
        for task in self._tasks.values():
            task.cancel()

    async def _take_turn(self, body: bytes, relaxed: bool) -> Stored | Duplicate:
        async with self._slots:
            return await self._ingest(body, relaxed)

    def _finish(self, digest: bytes, size: int, task: asyncio.Task[Stored | Duplicate]) -> None:
        del self._tasks[digest]
        self._queued_bytes -= size
        if not task.cancelled() and task.exception() is None:
            self._stored.append(digest)

"""Have the batches of one pushed log counted in turn, and each of them once (shell).

A log with the setting ``past`` has a *cut*, the time at which counting its pushed lines began. Earlier lines are
counted from copies of its files.
"""

import asyncio
import hashlib
from collections import deque
from collections.abc import Mapping
from functools import partial
from math import floor
from typing import NamedTuple

from msgspec import msgpack

from collector.ingest.submission import Bookmark, ScrapeSubmission
from collector.logs.counting import Counted
from collector.logs.files import LogFileError
from collector.logs.live_lines import PushedLines
from collector.logs.log_past import LogPast
from collector.logs.past_files import wait_for_new_copies
from collector.logs.readings import STEP_SECONDS
from collector.logs.source import LogSource
from collector.logs.worker import Worker
from fivenines_core.wire.progress import ReadProgress
from fivenines_core.wire.series import ScrapeState

WAITING_BATCHES_MAX = 64
WAITING_BYTES_MAX = 32 * 1024 * 1024
KEYS_MAX = 10_000
_KEY = "key "
"""The latest batches have a bookmark each, whose name begins with this."""
DISTINCTIVE_LINES = 10
"""A batch without an ``Idempotency-Key`` is remembered if it has so many different lines.

Another may recur by chance, as when one client retries hundreds of times within a second.
"""


class TooManyBatchesError(Exception):
    """Batches arrive faster than they can be counted."""


class _Batch(NamedTuple):
    body: bytes
    key: str | None
    shipper: str
    result: asyncio.Future[Counted | LogFileError | None]


class _Keys:
    """The batches that have been counted, the oldest first, each with its number."""

    def __init__(self, owner: str, bookmarks: Mapping[str, bytes]) -> None:
        self._owner = owner
        numbered = ((msgpack.decode(body, type=int), name) for name, body in bookmarks.items() if name.startswith(_KEY))
        self._numbered = deque(sorted(numbered))

    def add(self, name: str) -> list[Bookmark]:
        """Return the bookmarks that remember a batch, and forget the oldest if there are too many."""
        last_number, _ = self._numbered[-1] if self._numbered else (0, "")
        self._numbered.append((last_number + 1, name))
        bookmarks = [Bookmark(self._owner, name, msgpack.encode(last_number + 1))]
        if len(self._numbered) > KEYS_MAX:
            _, oldest = self._numbered.popleft()
            bookmarks.append(Bookmark(self._owner, oldest, None))
        return bookmarks


class PushedLog:
    """A log whose lines shippers send."""

    def __init__(self, source: LogSource) -> None:
        self.source = source
        late_seconds = source.ledger.config.late_seconds
        self._past = LogPast(source)
        # Lines may be pushed to any collector, but only one may count the files.
        self._reads_past = bool(source.log.past_seconds) and source.ledger.config.should_scrape(source.log)
        # The lambda runs at each start of the worker, which so gets the cut that is stored by then.
        self._worker = Worker(
            lambda: partial(PushedLines, source.log, source.bookmarks, source.published, late_seconds, self._past.cut())
        )
        self._keys = _Keys(source.log.name, source.bookmarks)
        self._waiting: asyncio.Queue[_Batch] = asyncio.Queue(WAITING_BATCHES_MAX)
        self._waiting_bytes = 0

    def state(self) -> ScrapeState | None:
        """Return the log's state, with the progress of its past."""
        is_reading_past = self._reads_past and self._past.reading.is_unfinished
        progress = None
        # Lines may go to any collector, so only the alarm engine knows how far they have come.
        if self.source.ledger.config.should_scrape(self.source.log):
            owed = self._past.reading.owed_times if self._reads_past else ()
            progress = ReadProgress(source=self.source.log.counted_by, owed=owed)
        return self.source.state(self._past.notes(), is_reading_past=is_reading_past, progress=progress)

    async def push(self, body: bytes, key: str | None, shipper: str) -> Counted | None:
        """Return a batch's result once it is stored, or None if it was stored earlier.

        Raises :class:`TooManyBatchesError` or :class:`~collector.logs.files.LogFileError`, having stored nothing.
        """
        if self._waiting.full() or self._waiting_bytes + len(body) > WAITING_BYTES_MAX:
            raise TooManyBatchesError
        batch = _Batch(body, key, shipper, asyncio.get_running_loop().create_future())
        self._waiting.put_nowait(batch)
        self._waiting_bytes += len(body)
        result = await batch.result
        if isinstance(result, LogFileError):
            raise result
        return result

    async def run(self) -> None:
        """Count until cancelled."""
        if self.source.log.past_seconds and self._past.cut() is None:
            await self._store_cut()
        async with asyncio.TaskGroup() as group:
            group.create_task(self._count_batches())
            if self._reads_past:
                group.create_task(self._past.reading.run(partial(wait_for_new_copies, self.source.log.past_files)))

    async def _store_cut(self) -> None:
        # Most logs have whole seconds, and a request of this second may still be to come.
        now = floor(self.source.ledger.clock())
        has_counted = bool(self.source.bookmarks)
        reading = self._past.reading
        bookmark = await (reading.late_beginning(now) if has_counted else reading.beginning(now))
        await self.source.ledger.bookmarks.store(ScrapeSubmission(zone="", bookmarks=(bookmark,)))

    async def _count_batches(self) -> None:
        """Count each batch. In between, an empty one finds out whether the log has fallen silent."""
        try:
            await self._count(b"")
            while True:
                try:
                    async with asyncio.timeout(STEP_SECONDS):
                        batch = await self._waiting.get()
                except TimeoutError:
                    await self._count(b"")
                else:
                    await self._answer(batch)
        finally:
            await self._worker.close()

    async def _answer(self, batch: _Batch) -> None:
        self._waiting_bytes -= len(batch.body)
        if batch.result.cancelled():  # its shipper has given up, and will send it again
            return
        result = await self._count(batch.body, batch.key, batch.shipper)
        if not batch.result.cancelled():
            batch.result.set_result(result)

    async def _count(self, body: bytes, key: str | None = None, shipper: str = "") -> Counted | LogFileError | None:
        name = _name_of(body, key or shipper)
        if name in self.source.bookmarks:
            return None
        try:
            if routes := self._past.take_served_routes():
                await self._worker.call(PushedLines.learn_routes, routes)
            counted = await self._worker.call(PushedLines.count, body, self.source.ledger.clock(), shipper)
        except LogFileError as error:
            self.source.fail(error)
            return error
        is_distinctive = bool(key) or counted.lines - _repeated_lines(body) >= DISTINCTIVE_LINES
        await self.source.store(counted.with_bookmarks(self._keys.add(name) if is_distinctive else ()))
        return counted


def _repeated_lines(body: bytes) -> int:
    lines = body.splitlines()
    return len(lines) - len(set(lines))


def _name_of(body: bytes, key_or_shipper: str) -> str:
    """Return a batch's identity. It includes the lines, so that a key which never changes hides no outage."""
    digest = hashlib.sha256(ascii(key_or_shipper).encode())
    digest.update(body)
    return _KEY + digest.hexdigest()[:32]

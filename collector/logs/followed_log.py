"""Have the files of one log counted every few seconds, and their past once (shell)."""

import asyncio
from functools import partial

from msgspec import msgpack

from collector.ingest.submission import Bookmark, ScrapeSubmission
from collector.logs.counting import Counted
from collector.logs.files import LogFileError
from collector.logs.following import START, start_at_the_end
from collector.logs.live_lines import FileLines
from collector.logs.log_past import LogPast
from collector.logs.readings import STEP_SECONDS
from collector.logs.source import LogSource
from collector.logs.worker import Worker
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.progress import ReadProgress
from fivenines_core.wire.series import ScrapeState

_READ_UNTIL = "read until"
"""The name of the bookmark that says when the log was last read to its end."""


class FollowedLog:
    """A log that is read from files."""

    def __init__(self, source: LogSource) -> None:
        self.source = source
        log = source.log
        late_seconds = source.ledger.config.late_seconds
        self._worker = Worker(lambda: partial(FileLines, log, source.bookmarks, source.published, late_seconds))
        self._past = LogPast(source)
        body = source.bookmarks.get(_READ_UNTIL)
        self._read_until = msgpack.decode(body, type=float) if body else NEVER

    def state(self) -> ScrapeState | None:
        """Return the log's state, with the progress of its past."""
        reading = self._past.reading
        progress = ReadProgress(source=self.source.log.counted_by, until=self._read_until, owed=reading.owed_times)
        return self.source.state(self._past.notes(), is_reading_past=reading.is_unfinished, progress=progress)

    async def run(self) -> None:
        """Count until cancelled."""
        while not await self._try_to_start():
            await self._wait_for_next_step()
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(self._follow())
                group.create_task(self._past.reading.run())
        finally:
            await self._worker.close()

    async def _try_to_start(self) -> bool:
        source = self.source
        now = source.ledger.clock()
        try:
            bookmarks = await asyncio.to_thread(start_at_the_end, source.log, dict(source.bookmarks), now)
        except LogFileError as error:
            source.fail(error)
            return False
        if START not in source.bookmarks:
            bookmarks.append(await self._past.reading.beginning(now))
        if bookmarks:
            await source.ledger.bookmarks.store(ScrapeSubmission(zone="", bookmarks=tuple(bookmarks)))
        return True

    async def _follow(self) -> None:
        while True:
            try:
                await self._catch_up()
            except LogFileError as error:
                self.source.fail(error)
            await self._wait_for_next_step()

    async def _catch_up(self) -> None:
        has_more = True
        while has_more:
            if routes := self._past.take_served_routes():
                await self._worker.call(FileLines.learn_routes, routes)
            now = self.source.ledger.clock()
            counted = await self._worker.call(FileLines.count, now)
            await self._store(counted, now if _is_up_to_date(counted) else self._read_until)
            has_more = counted.has_more

    async def _store(self, counted: Counted, read_until: float) -> None:
        # The time is saved only with counts, so that an idle log causes no writes. A restart that loses counts, as on
        # a full disk, then also goes back to the time from which they have to be read again.
        if counted.submission.bookmarks:
            counted = counted.with_bookmarks([Bookmark(self.source.log.name, _READ_UNTIL, msgpack.encode(read_until))])
        await self.source.store(counted)
        self._read_until = read_until

    async def _wait_for_next_step(self) -> None:
        await asyncio.sleep(STEP_SECONDS - self.source.ledger.clock() % STEP_SECONDS)


def _is_up_to_date(counted: Counted) -> bool:
    """Return whether all files have been read to their end, and their lines understood."""
    is_readable = counted.problem is None or counted.problem.is_about_time
    return is_readable and not counted.has_more

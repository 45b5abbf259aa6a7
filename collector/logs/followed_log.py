"""Have the files of one log counted every few seconds, and their past once (shell)."""

import asyncio
from dataclasses import replace
from functools import partial

from collector.ingest.submission import ScrapeSubmission
from collector.logs.files import LogFileError
from collector.logs.following import START, positions_in, skipped_in, start_at_the_end
from collector.logs.live_lines import FileLines, read_until_in
from collector.logs.log_past import LogPast
from collector.logs.readings import STEP_SECONDS
from collector.logs.source import LogSource
from collector.logs.worker import Worker
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.progress import ReadProgress
from fivenines_core.wire.series import ScrapeState


class FollowedLog:
    """A log that is read from files."""

    def __init__(self, source: LogSource) -> None:
        self.source = source
        log = source.log
        late_seconds = source.ledger.config.late_seconds
        self._worker = Worker(lambda: partial(FileLines, log, source.bookmarks, source.published, late_seconds))
        self._past = LogPast(source)
        self._progress = ReadProgress(
            source=log.counted_by,
            since=NEVER if START in source.bookmarks else source.ledger.clock(),
            until=read_until_in(source.bookmarks),
            owed=skipped_in(positions_in(source.bookmarks)),
        )

    def state(self) -> ScrapeState | None:
        """Return the log's state, with the progress of its past."""
        reading = self._past.reading
        progress = replace(self._progress, owed=(*self._progress.owed, *reading.owed_times))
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
            counted = await self._worker.call(FileLines.count, self.source.ledger.clock())
            await self.source.store(counted)
            self._progress = replace(self._progress, until=counted.read_until, owed=counted.skipped)
            has_more = counted.has_more

    async def _wait_for_next_step(self) -> None:
        await asyncio.sleep(STEP_SECONDS - self.source.ledger.clock() % STEP_SECONDS)

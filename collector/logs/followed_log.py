"""Have the files of one log counted every few seconds, and their past once (shell)."""

import asyncio
import logging
from functools import partial

from collector.config import VerdictRule
from collector.ingest.submission import ScrapeSubmission
from collector.ledger.past_counts import PastCounts
from collector.logs.files import LogFileError
from collector.logs.following import START, start_at_the_end
from collector.logs.live_lines import FileLines
from collector.logs.past_lines import PastLines
from collector.logs.readings import STEP_SECONDS
from collector.logs.server_gaps import describe_gaps
from collector.logs.source import LogSource
from collector.logs.worker import Worker
from collector.past.reading import PastReading, PastSource, PastUnreadableError
from fivenines_core.wire.series import ScrapeState

logger = logging.getLogger("collector")


class FollowedLog:
    """A log that is read from files."""

    def __init__(self, source: LogSource) -> None:
        self.source = source
        log = source.log
        late_seconds = source.ledger.config.late_seconds
        self._worker = Worker(lambda: partial(FileLines, log, source.bookmarks, source.published, late_seconds))
        past_source = PastSource(log.name, log.service, log.counted_by, log.past_seconds)
        self._history = _LogHistory(source)
        self._past = PastReading(past_source, self._history, source.ledger)

    def state(self) -> ScrapeState | None:
        """Return the log's state, with the progress of its past."""
        notes = list(self._past.notes)
        if lines := self._history.unreadable_lines:
            notes.append(f"lines of the past that are unreadable, and may be failures: {lines:,}")
        notes += self._history.server_notes
        return self.source.state(notes, is_reading_past=self._past.is_unfinished)

    async def run(self) -> None:
        """Count until cancelled."""
        while not await self._try_to_start():
            await self._wait_for_next_step()
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(self._follow())
                group.create_task(self._past.run())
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
            bookmarks.append(await self._past.beginning(now))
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
            counted = await self._worker.call(FileLines.count, self.source.ledger.clock())
            await self.source.store(counted)
            has_more = counted.has_more

    async def _wait_for_next_step(self) -> None:
        await asyncio.sleep(STEP_SECONDS - self.source.ledger.clock() % STEP_SECONDS)


class _LogHistory:
    """The past of a log, which a second worker reads while the first one follows the present."""

    def __init__(self, source: LogSource) -> None:
        self.unreadable_lines = 0
        self.server_notes: list[str] = []
        self._name = source.log.name
        self._time_zone = source.ledger.config.verdicts.get(source.log.service, VerdictRule()).time_zone
        self._clock = source.ledger.clock
        kept_share = source.ledger.config.kept_share
        self._worker = Worker(lambda: partial(PastLines, source.log, source.bookmarks, source.published, kept_share))

    async def prepare(self, since: float) -> float:
        try:
            fraction = await self._worker.call(PastLines.read_some, since, self._clock())
            self.unreadable_lines = await self._worker.call(PastLines.unreadable_lines)
            if fraction == 1:
                await self._note_server_gaps(since)
        except LogFileError as error:
            raise PastUnreadableError(str(error)) from error
        return fraction

    async def _note_server_gaps(self, since: float) -> None:
        gaps = await self._worker.call(PastLines.server_gaps)
        for note in describe_gaps(gaps, (since, self._clock()), self._time_zone):
            if note not in self.server_notes:
                self.server_notes.append(note)
                logger.warning("%s: %s", self._name, note)

    async def read(self, since: float, until: float) -> PastCounts:
        return await self._worker.call(PastLines.counts, since, until)

    async def close(self) -> None:
        await self._worker.close()

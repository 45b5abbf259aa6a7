"""Store what a log's worker has counted, and report the log's state and internal problems (shell)."""

import asyncio
import logging
from collections.abc import Iterable

from collector.config.logs import LoggedRequests
from collector.ingest.good_errors import GoodErrors
from collector.ingest.named_parts import published_names
from collector.ingest.unreadable import UnreadableWriters
from collector.logs.condition import UNREADABLE_FILE, Problem
from collector.logs.counting import Counted
from collector.logs.files import LogFileError
from collector.past.reading import LedgerAccess
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import service_component
from fivenines_core.wire.progress import ReadProgress
from fivenines_core.wire.series import Instances, ScrapeState

logger = logging.getLogger("collector")

WARNINGS_MAX = 8
STUCK_SECONDS = 30.0
_STUCK = Problem("timeout", "reading the log takes too long; its disk hangs, or a pattern is slow")


class LogSource:
    """One log, whether its lines come from files or are pushed."""

    def __init__(self, log: LoggedRequests, ledger: LedgerAccess) -> None:
        self.log = log
        self.ledger = ledger
        self.bookmarks = ledger.bookmarks.of(log.name)
        self.published = published_names(ledger.config.published_parts, log.service)
        self._component = service_component(log.service, log.counted_by)
        self._loop = asyncio.get_running_loop()
        self._heard_at = self._loop.time()
        self._unreadable = UnreadableWriters(INTERNAL_PROBLEMS, are_pushed=not log.files)
        self._good_errors = GoodErrors({log.name: self._component}, INTERNAL_PROBLEMS)
        self._problem: Problem | None = None
        self._latest: Counted | None = None

    async def store(self, counted: Counted) -> None:
        """Store counts with their bookmarks, which say how far the log has been counted."""
        # Counts always come with a bookmark, so without one there is nothing to store.
        if counted.submission.bookmarks:
            await self.ledger.bookmarks.store(counted.submission)
        self._latest = counted
        self._heard_at = self._loop.time()
        self._note(counted.problem)
        if counted.statuses:
            errors = frozenset(status for status in counted.statuses.good if status.startswith("5"))
            self._good_errors.record(self.log.name, errors, self._heard_at)

    def fail(self, error: LogFileError) -> None:
        """Note that nothing could be counted."""
        self._heard_at = self._loop.time()
        self._note(Problem(UNREADABLE_FILE, str(error)))

    def check_progress(self) -> None:
        """Note if the worker has not answered for long."""
        if self._loop.time() - self._heard_at > STUCK_SECONDS:
            self._note(_STUCK)

    def _note(self, problem: Problem | None) -> None:
        """Log a new kind of error at once, but report an internal problem only once reading has failed for a while."""
        before = self._problem
        self._problem = problem
        if problem and (before is None or before.code != problem.code):
            logger.warning("%s: %s", self.log.name, problem.detail)
        self._unreadable.record(self._component, self.log.name, problem.detail if problem else "", self._loop.time())

    def state(
        self, notes: Iterable[str] = (), *, is_reading_past: bool = False, progress: ReadProgress | None = None
    ) -> ScrapeState | None:
        """Return the state to publish, with further ``notes``, or None before the first attempt to read."""
        if self._latest is None and self._problem is None:
            return None
        warnings = [self._problem.detail] if self._problem else []
        warnings += notes
        if self._latest:
            warnings += self._latest.warnings
        return ScrapeState(
            target=self.log.name,
            zone="",
            role="server" if self.log.counted_by == "servers" else "client",
            up=self._problem is None,
            at=self.ledger.clock(),
            detail=self._problem.code if self._problem else "",
            instances=Instances(unreadable=self._latest.lost_writers) if self._latest else None,
            may_lack_failures=self._problem is not None and self._problem.may_hide_failures,
            is_only_late=self._problem is not None and self._problem.is_about_time,
            left_writers=self._latest.left_writers if self._latest else (),
            statuses=self._latest.statuses if self._latest else None,
            warnings=tuple(dict.fromkeys(warnings))[:WARNINGS_MAX],
            is_log=True,
            is_reading_past=is_reading_past,
            progress=progress,
        )

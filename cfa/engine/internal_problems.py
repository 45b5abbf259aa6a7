"""Poll the internal problems of this process and of the collectors, and commit the incidents about them (shell).

This process posts its own problems on an :class:`InternalProblemBoard`, and each collector is asked for its problems
over the network.
"""

import asyncio
import contextlib
import time
from collections.abc import Callable, Sequence
from functools import partial

from cfa.delivery.committing.commit import Committer
from cfa.detectors.rules.internal_problems import current, evaluate
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedGap, FeedUnavailable
from fivenines_core.io.handover import carry_over
from fivenines_core.io.internal_problems import InternalProblemBoard
from fivenines_core.io.tasks import repeat_forever
from fivenines_core.wire.internal_problems import InternalProblem, InternalProblemKind

POLL_SECONDS = 3.0


class InternalProblemMonitor:
    """A background task that polls for problems. If a collector does not respond, its last report stays in force.

    Three functions say how urgent it is that a service's counters or logs cannot be read. ``unchecked_services``
    returns the services that only their traffic watches, and ``unwatched_services`` those of them whose traffic is no
    longer counted. ``idle_services`` returns the services that had no requests when they became unreadable.
    ``urls`` are those of the collectors.
    """

    def __init__(
        self,
        board: InternalProblemBoard,
        collectors: Sequence[CollectorClient],
        committer: Committer,
        clock: Callable[[], float] = time.time,
        *,
        urls: Sequence[str] = (),
        unwatched_services: Callable[[], Sequence[str]] = tuple,
        unchecked_services: Callable[[], Sequence[str]] = tuple,
        idle_services: Callable[[], Sequence[str]] = tuple,
    ) -> None:
        self._idle_services = idle_services
        self._unchecked_services = unchecked_services
        self._unwatched_services = unwatched_services
        self._board = board
        self._committer = committer
        self._clock = clock
        self._collectors = collectors
        self._remote: list[list[InternalProblem]] = [[] for _ in collectors]
        """The last reports of each collector."""
        self._started_at = clock()
        carry_over(self, "_remote", "_started_at", settings=urls)

    async def run(self) -> None:
        """Poll until cancelled."""
        await repeat_forever(self.poll, POLL_SECONDS)

    async def poll(self) -> None:
        """Fetch the reports, and commit the changes."""
        await asyncio.gather(*map(self._fetch, range(len(self._collectors))))
        reports = self._reports()
        now = self._clock()
        oldest_began_at = min((problem.since for problem in current(reports, now)), default=None)
        unwatched = self._unwatched_services()
        # The committer calls ``events_for`` with the stored incidents, and commits the events that it returns.
        events_for = partial(
            evaluate,
            reports,
            now=now,
            watched_since=self._started_at,
            unwatched=unwatched,
            unchecked=self._unchecked_services(),
            idle=self._idle_services(),
        )
        # It passes the open incidents, and those closed after ``since``. Without the closed ones, an incident that an
        # operator has resolved by hand would open again while its problem lasts.
        await self._committer.decide(events_for, since=oldest_began_at)

    async def _fetch(self, index: int) -> None:
        with contextlib.suppress(FeedUnavailable, FeedGap):
            self._remote[index] = await self._collectors[index].problems()

    def _reports(self) -> list[InternalProblem]:
        """Return one report for each kind and component."""
        reports = list(self._board.reports())
        for remote in self._remote:
            reports += remote
        merged: dict[tuple[InternalProblemKind, str], InternalProblem] = {}
        for report in sorted(reports, key=_precedence):
            merged[report.kind, report.component] = report  # a later report replaces an earlier one
        return list(merged.values())


def _precedence(report: InternalProblem) -> tuple[bool, bool, float]:
    """Return the sort key for reports about the same kind of problem and component. The last in order is kept.

    A problem lasts while any collector has it, so a report that it lasts beats one that it is over. The exception is a
    report that ``may_have_moved``, which loses to any other: it is about a pushed log, whose shipper may have turned
    to another collector. Among equals, the newest report wins.
    """
    return not report.may_have_moved, not report.is_over, report.since

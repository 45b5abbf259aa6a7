"""Poll the troubles of this process and of the collectors, and commit the incidents about them (shell)."""

import asyncio
import contextlib
import time
from collections.abc import Callable, Sequence
from functools import partial

from cfa.delivery.commit import Committer
from cfa.detectors.rules.troubles import current, evaluate
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedGap, FeedUnavailable
from fivenines_core.io.troubles import TroubleBoard
from fivenines_core.wire.troubles import Trouble, TroubleKind

POLL_SECONDS = 3.0


class TroubleMonitor:
    """A background task. A collector that does not respond keeps the troubles that it reported last."""

    def __init__(
        self,
        board: TroubleBoard,
        collectors: Sequence[CollectorClient],
        committer: Committer,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._board, self._committer, self._clock = board, committer, clock
        self._remote: dict[CollectorClient, list[Trouble]] = {collector: [] for collector in collectors}
        self._started_at = clock()

    async def run(self) -> None:
        """Poll until cancelled."""
        while True:
            await self.poll()
            await asyncio.sleep(POLL_SECONDS)

    async def poll(self) -> None:
        """Fetch the reports, and commit the changes."""
        await asyncio.gather(*map(self._fetch, self._remote))
        reports, now = self._reports(), self._clock()
        since = min((trouble.since for trouble in current(reports, now)), default=None)
        await self._committer.decide(partial(evaluate, reports, now=now, watched_since=self._started_at), since=since)

    async def _fetch(self, collector: CollectorClient) -> None:
        with contextlib.suppress(FeedUnavailable, FeedGap):
            self._remote[collector] = await collector.troubles()

    def _reports(self) -> list[Trouble]:
        """Return one report for each kind and component."""
        reports = [*self._board.reports(), *(report for remote in self._remote.values() for report in remote)]
        merged: dict[tuple[TroubleKind, str], Trouble] = {}
        for report in sorted(reports, key=_precedence):
            merged[report.kind, report.component] = report
        return list(merged.values())


def _precedence(report: Trouble) -> tuple[bool, float]:
    """Rank the reports of several collectors. One in trouble counts, but one that can read a service is enough."""
    prevails = report.is_over if report.kind is TroubleKind.COUNTERS_UNREADABLE else not report.is_over
    return prevails, report.since

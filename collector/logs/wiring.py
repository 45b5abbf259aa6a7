"""Run all access logs of a collector (shell)."""

import asyncio
from collections.abc import Callable
from functools import partial

from aiohttp import web

from collector.api.http import answer_expect
from collector.ingest.submission import ScrapeSubmission
from collector.logs.followed_log import FollowedLog
from collector.logs.push_route import BODY_BYTES_MAX, PATH, PushRoute
from collector.logs.pushed_log import PushedLog
from collector.logs.source import LogSource
from collector.past.reading import LedgerAccess
from fivenines_core.wire.series import ScrapeState

REPORT_SECONDS = 5.0


class AccessLogs:
    """The logs, each with a worker of its own, so that one service's flood delays no other's page."""

    def __init__(self, ledger: LedgerAccess, may_write: Callable[[web.Request], bool]) -> None:
        self._ledger = ledger
        self._may_write = may_write
        sources = [LogSource(log, ledger) for log in ledger.config.own_logs]
        followed = [FollowedLog(source) for source in sources if source.log.files]
        pushed = [PushedLog(source) for source in sources if not source.log.files]
        self._logs: list[FollowedLog | PushedLog] = [*followed, *pushed]
        self._route = PushRoute(pushed, ledger.config)

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the route for pushed lines."""
        router.add_post(PATH, self._route.post, expect_handler=partial(answer_expect, BODY_BYTES_MAX, self._may_write))

    def states(self) -> list[ScrapeState]:
        """Return the state of each log that has been tried."""
        return [state for log in self._logs if (state := log.state())]

    async def run(self) -> None:
        """Count the logs and publish their states, until cancelled."""
        async with asyncio.TaskGroup() as group:
            for log in self._logs:
                group.create_task(log.run())
            while True:
                await asyncio.sleep(REPORT_SECONDS)
                for log in self._logs:
                    log.source.check_progress()
                await self._ledger.bookmarks.store(ScrapeSubmission(zone="", targets=tuple(self.states())))

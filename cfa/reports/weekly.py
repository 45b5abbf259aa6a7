"""Generate each weekly report when it is due, and deliver it once to each receiver (shell).

The alarm engine's state database records the last week that each receiver got. That record survives a restart, and a
failover to the standby engine. The report's files are not in the database, so an engine that lacks them generates them
again.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable

from cfa.config import CfaConfig
from cfa.config.report import Receiver, Schedule
from cfa.engine.state.database import StateStore
from cfa.reports.compute import incidents_needed_from
from cfa.reports.edition import Edition, delete_old_editions, read_edition
from cfa.reports.job_process import ReportFailed, run_in_child
from cfa.reports.period import Period
from cfa.reports.receivers import deliver, list_receivers
from cfa.reports.schedule import due_weeks, next_due_at, week_number
from cfa.reports.stored_incidents import load_incidents

logger = logging.getLogger("cfa.weekly")

BEFORE_FIRST = "before_first"
"""The name of a dummy receiver that marks where reporting starts.

Its entry is the last week that was already due when the schedule was configured. Only later weeks are sent.
"""
START_DELAY_SECONDS = 10.0
"""The delay before the first report, because the collector may be starting at the same time."""
RECHECK_SECONDS = 60.0
"""The longest single sleep, because a sleep does not notice a suspended machine or a changed clock."""
FINISH_SECONDS = 2.0


class WeeklyReports:
    """The background task that sends weekly reports. If it raises, the alarm engine opens a ticket and restarts it."""

    def __init__(
        self, config: CfaConfig, store: StateStore, clock: Callable[[], float], permit: Callable[[], float]
    ) -> None:
        """Create the task. ``permit`` returns the number of seconds for which this engine remains the active one."""
        self._config, self._store, self._clock, self._permit = config, store, clock, permit

    async def run(self, sleep: Callable[[float], Awaitable[None]] = asyncio.sleep) -> None:
        """Send reports until cancelled. Return at once if no schedule is configured."""
        schedule, store = self._config.report, self._store
        if schedule is None:
            await store.run(store.set_report_receivers, [], 0)
            return
        names = [BEFORE_FIRST, *(name for _, receiver_names in list_receivers(self._config) for name in receiver_names)]
        await store.run(store.set_report_receivers, names, week_number(due_weeks(schedule, self._clock())[-1]))
        await sleep(START_DELAY_SECONDS)
        while True:
            due = next_due_at(schedule, self._clock())
            await self._catch_up(schedule)
            while (remaining := due - self._clock()) > 0:
                await sleep(min(RECHECK_SECONDS, remaining))

    async def _catch_up(self, schedule: Schedule) -> None:
        """Send every report that is due. If a receiver fails, its later weeks are held back; the others continue."""
        store, problems = self._store, dict[str, str]()
        before_first = (await store.run(store.reports_sent))[BEFORE_FIRST]
        for week in due_weeks(schedule, self._clock()):
            if week_number(week) <= before_first:
                continue
            edition = await self._load_or_publish(week)
            for receiver, names in list_receivers(self._config):
                sent = await store.run(store.reports_sent)
                if waiting := [name for name in names if sent[name] < week_number(week) and name not in problems]:
                    problems |= await _finish_before_cancel(self._send(week, edition, receiver, waiting))
        if problems:
            raise ReportFailed("; ".join(problems.values()))

    async def _load_or_publish(self, week: Period) -> Edition:
        """Return the week's finished report from disk, generating it first if it is missing."""
        folder = self._config.reports_dir / week.name
        if (edition := await asyncio.to_thread(read_edition, folder)) is None:
            since = incidents_needed_from(week, self._clock())
            incidents = await load_incidents(
                self._store, self._config.inventory, since, week.end, titled_from=week.start
            )
            await run_in_child("publish", self._config, week, incidents, self._clock(), folder)
            if (edition := await asyncio.to_thread(read_edition, folder)) is None:
                raise ReportFailed(f"the report in {folder} cannot be read")
            await asyncio.to_thread(delete_old_editions, self._config.reports_dir)
        return edition

    async def _send(self, week: Period, edition: Edition, to: Receiver, names: list[str]) -> dict[str, str]:
        """Deliver a report, record who needs no retry, and return an error message for each name not reached."""
        if self._permit() <= 0:
            raise ReportFailed("this alarm engine is not the active one")
        failed = await deliver(edition, self._config.reports_dir / week.name, to, names, self._clock())
        done = [name for name in names if name not in failed or failed[name].permanent]
        await self._store.run(self._store.mark_reported, done, week_number(week))
        if reached := [name for name in names if name not in failed]:
            logger.info("sent the report of %s to %s", week.name, ", ".join(reached))
        return {name: f"{name} did not get the report of {week.name}: {error}" for name, error in failed.items()}


async def _finish_before_cancel(sending: Awaitable[dict[str, str]]) -> dict[str, str]:
    """Await a delivery, giving it a moment to finish if cancelled.

    Otherwise a reload between the mail server's response and our record of it would send the mail twice.
    """
    task = asyncio.ensure_future(sending)
    try:
        return await asyncio.shield(task)
    except asyncio.CancelledError:
        await asyncio.gather(asyncio.wait_for(task, FINISH_SECONDS), return_exceptions=True)
        raise

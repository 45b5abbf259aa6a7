"""Generate each scheduled report when it is due, and deliver it once to each receiver (shell).

The alarm engine's state database records the last period that each receiver got. That survives a restart, and a
failover to the standby engine. The report's files are not in the database, so an engine that lacks them generates them
again.

A report waits for counts that are unread or unstored, as after a stop. If they take too long, it goes as provisional.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path

from cfa.config import CfaConfig
from cfa.config.report import Receiver, ReportConfig
from cfa.delivery.customer_mail.finishing import finish_before_cancel
from cfa.delivery.customer_mail.pace import Pace
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.reports.generating.customers import ReadRecord
from cfa.reports.generating.job_process import ReportFailed, run_in_child
from cfa.reports.generating.order import Order, with_engine_state
from cfa.reports.model.period import Period
from cfa.reports.publishing.edition import Edition, delete_old_editions, edition_name, read_edition
from cfa.reports.publishing.mark_keys import mark_key, mark_owner
from cfa.reports.publishing.marks import ReportIdentity, ReportReceiver, updated_marks
from cfa.reports.publishing.receivers import QuotaReached, deliver, list_receivers
from cfa.reports.publishing.schedule import due_at, due_periods, next_due_at, period_number
from cfa.reports.publishing.waiting import lacks_counts
from cfa.state.database import EngineDatabase
from fivenines_core.io.handover import carry_over, outlive_reloads, rest_of

logger = logging.getLogger("cfa.weekly")

START_DELAY_SECONDS = 10.0
"""The delay before the first report, because the collector may be starting at the same time."""
RECHECK_SECONDS = 60.0
"""The longest single sleep, because a sleep does not notice a suspended machine or a changed clock."""
REPORTS_AT_ONCE = 4
"""Several reports are sent at once, so that one receiver that hangs does not hold up the rest."""
COUNTS_WAIT_SECONDS = 3_600.0
"""A report waits for its counts for this long after it was due, or after a start that came later."""


class ScheduledReports:
    """The background task that sends the reports. If it raises, the alarm engine opens a ticket and restarts it."""

    def __init__(
        self,
        config: CfaConfig,
        database: EngineDatabase,
        read_record: ReadRecord,
        clock: Callable[[], float],
        permit: Callable[[], float],
    ) -> None:
        """Create the task. ``permit`` returns the number of seconds for which this engine remains the active one."""
        self._config = config
        self._database = database
        self._clock = clock
        self._permit = permit
        self._read_record = read_record
        self._started_at = clock()
        self._paces: dict[tuple[str, int | None, str | None], Pace] = {}
        """When each mail account may send again after reaching a quota, by its host, port and user."""
        carry_over(self, "_started_at", "_paces")
        self._working = asyncio.Semaphore(REPORTS_AT_ONCE)
        self._computing = asyncio.Lock()

    async def run(self, sleep: Callable[[float], Awaitable[None]] = asyncio.sleep) -> None:
        """Send reports until cancelled. Return at once if none is configured."""
        reports, database = self._config.all_reports, self._database
        receivers = [
            (report, [name for _, names in list_receivers(self._config, report) for name in names])
            for report in reports
        ]
        # A receiver's mark is the number of the last period that it got. A new receiver starts with the next period.
        stored = await database.run(database.reports_sent)
        marks = updated_marks({mark_owner(key): mark for key, mark in stored.items()}, receivers, self._clock())
        await database.run(database.set_report_marks, {mark_key(owner): mark for owner, mark in marks.items()})
        if not reports:
            return
        await sleep(rest_of(START_DELAY_SECONDS, since=self._started_at, now=self._clock()))
        while True:
            due = min(next_due_at(report, self._clock()) for report in reports)
            results = await asyncio.gather(*map(self._catch_up, reports), return_exceptions=True)
            # Each result says whether that report waits for counts, or is the exception with which it failed.
            by_report = zip(reports, results, strict=True)
            if failed := [(report, error) for report, error in by_report if isinstance(error, BaseException)]:
                has_several = len(reports) > 1
                problems = (
                    f"{report.heading or report.id}: {error}" if has_several else str(error) for report, error in failed
                )
                _, first_error = failed[0]
                raise ReportFailed("; ".join(problems)) from first_error
            if any(results):
                due = min(due, self._clock() + RECHECK_SECONDS)
            while (remaining := due - self._clock()) > 0:
                await sleep(min(RECHECK_SECONDS, remaining))

    async def _catch_up(self, report: ReportConfig) -> bool:
        """Send every edition (the report of one period) that is due. Return True if one still waits for its counts.

        If a receiver fails, its later editions are held back. The other receivers still get theirs.
        """
        database = self._database
        problems: dict[str, str] = {}  # the error message for each address, bucket or folder that was not reached
        is_waiting = False
        async with self._working:
            # This mark says where the report's schedule starts. Only later periods are generated.
            before_first = (await database.run(database.reports_sent))[mark_key(ReportIdentity.of(report))]
            for period in due_periods(report, self._clock()):
                if period_number(period) <= before_first:
                    continue
                edition = await self._load_or_publish(report, period)
                if edition is None:
                    is_waiting = True
                    break  # a receiver's mark allows no later edition to go first
                for receiver, names in list_receivers(self._config, report):
                    marks = await database.run(database.reports_sent)
                    keys = {name: mark_key(ReportReceiver(ReportIdentity.of(report), name)) for name in names}
                    owed = (name for name in names if marks[keys[name]] < period_number(period))
                    if waiting := [name for name in owed if name not in problems]:
                        problems |= await finish_before_cancel(self._send(report, period, edition, receiver, waiting))
        if problems:
            raise ReportFailed("; ".join(problems.values()))
        return is_waiting

    async def _load_or_publish(self, report: ReportConfig, period: Period) -> Edition | None:
        """Return the period's edition from disk, generating it first if it is missing. Return None while it must wait."""
        folder = self._config.reports_dir / edition_name(period.name, report.key)
        if (edition := await asyncio.to_thread(read_edition, folder)) is None:
            is_incomplete = await lacks_counts(self._config, report, period, self._read_record)
            if is_incomplete and self._clock() < max(due_at(report, period), self._started_at) + COUNTS_WAIT_SECONDS:
                return None
            async with self._computing:
                order = Order(self._config, report, period, self._clock(), lacks_counts=is_incomplete)
                order = await with_engine_state(order, self._database, self._read_record)
                publish = partial(run_in_child, "publish", order, folder)
                # Services may come and go meanwhile. Other readers would get another folder.
                settings = report.model_dump(exclude={"services", "only"})
                await outlive_reloads(f"report {folder.name}", publish, settings=settings)
            if (edition := await asyncio.to_thread(read_edition, folder)) is None:
                raise ReportFailed(f"the report in {folder} cannot be read")
            await asyncio.to_thread(delete_old_editions, self._config.reports_dir)
        return edition

    async def _send(
        self, report: ReportConfig, period: Period, edition: Edition, to: Receiver, names: list[str]
    ) -> dict[str, str]:
        """Deliver an edition, record who needs no retry, and return an error message for each name not reached."""
        if self._permit() <= 0:
            raise ReportFailed("this alarm engine is not the active one")
        folder = self._config.reports_dir / edition_name(period.name, report.key)
        failed = await self._deliver(edition, folder, to, names)
        done = [
            ReportReceiver(ReportIdentity.of(report), name)
            for name in names
            if name not in failed or failed[name].permanent
        ]
        await self._database.run(self._database.mark_reported, list(map(mark_key, done)), period_number(period))
        if reached := [name for name in names if name not in failed]:
            logger.info("sent the report of %s to %s", folder.name, ", ".join(reached))
        return {name: f"{name} did not get the report of {period.name}: {error}" for name, error in failed.items()}

    async def _deliver(
        self, edition: Edition, folder: Path, to: Receiver, names: list[str]
    ) -> dict[str, DeliveryFailed]:
        """Deliver, unless the mail account is paused. The pause after a quota saves a futile login for each reader."""
        if to.smtp is None:
            return await deliver(edition, folder, to, names, self._clock())
        pace = self._paces.setdefault((to.smtp.host, to.smtp.port, to.smtp.username), Pace())
        if not pace.allows(self._clock()):
            return dict.fromkeys(names, QuotaReached("the mail account has reached a quota or rate limit"))
        failed = await deliver(edition, folder, to, names, self._clock())
        if any(isinstance(error, QuotaReached) for error in failed.values()):
            pace.record_quota(self._clock())
        elif not failed:
            pace.record_success(self._clock())
        return failed

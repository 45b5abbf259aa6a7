"""Mail the released reports, one mail for each address (shell).

Each result is stored before the next mail leaves, so a crash repeats at most one mail. For the same reason, no
mail leaves while the database is only in memory.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Callable
from email.message import EmailMessage
from itertools import takewhile
from pathlib import Path
from typing import NamedTuple

from cfa.config import CfaConfig
from cfa.customers.files import ReportFiles
from cfa.customers.sent import ReportKey, SentReport, SentReports
from cfa.customers.set_aside import SetAside
from cfa.delivery.customer_mail.account import MailAccount
from cfa.delivery.customer_mail.connection import MailFailure
from cfa.delivery.customer_mail.finishing import finish_before_cancel
from cfa.delivery.customer_mail.pace import FIRST_RETRY_SECONDS, GIVE_UP_SECONDS, MAX_RETRY_SECONDS
from cfa.delivery.destinations.mail import message_id
from cfa.reports.publishing.edition import Edition
from cfa.reports.publishing.receivers import build_mail
from fivenines_core.io.handover import carry_over
from fivenines_core.model.retrying import backoff_seconds

logger = logging.getLogger("cfa.customers")

REPORTS_PER_BATCH = 20
"""The files of so many reports are written before their mails leave. A pause for each would end the mail session."""
POLL_SECONDS = 0.5
REMOVED = "the address was removed from the customer"


class _Deferral(NamedTuple):
    """An address that the mail server has refused for now: since when, how often, and the next attempt."""

    since: float
    failures: int
    retry_at: float


class ReportSender:
    """The background task. All mails for a deferred address wait, so that a correction never overtakes its report."""

    def __init__(
        self, config: CfaConfig, sent: SentReports, files: ReportFiles, account: MailAccount, clock: Callable[[], float]
    ) -> None:
        self._addresses = {customer.name: customer.to for customer in config.customers}
        self._sent = sent
        self._files = files
        self._account = account
        self._clock = clock
        self._deferrals: dict[str, _Deferral] = {}
        self._set_aside = SetAside()
        carry_over(self, "_deferrals", "_set_aside", settings=(account.server, config.supplier))
        self._batch: set[ReportKey] = set()
        self.results = Counter(sent=0, deferred=0, refused=0)

    async def run(self) -> None:
        """Send until cancelled."""
        while True:
            self._sent.has_work.clear()
            await self.send_due()
            if self._account.may_send() and not self._sent.waiting():
                await self._sent.has_work.wait()
            else:
                await asyncio.sleep(POLL_SECONDS)

    async def send_due(self) -> None:
        """Send all that can be sent now."""
        self._forget_finished()
        while self._may_send():
            # One time for the whole batch, or an address's wait could end between a report and its correction.
            now = self._clock()
            reports = self._next_batch(now)
            if not reports:
                return
            await self._send_batch(reports, now)
            self._forget_finished()

    def _may_send(self) -> bool:
        return self._account.may_send() and not self._sent.storage_problem

    def _forget_finished(self) -> None:
        """Drop the waits of what was sent or cancelled, so that a later report starts afresh."""
        waiting = self._sent.waiting()
        addresses = {address for report in waiting for address in report.sent.waiting}
        self._deferrals = {address: each for address, each in self._deferrals.items() if address in addresses}
        self._set_aside.keep_only({report.key for report in waiting})

    def _next_batch(self, now: float) -> list[SentReport]:
        """Return the rest of the current batch, or else the next batch of due reports.

        A batch's files are written by a child process, which ends when it is idle. If the batch were topped up after each
        mail, a low rate limit would start a process for every mail.
        """
        due = [report for report in self._sent.waiting() if self._due_addresses(report, now)]
        if rest := list(takewhile(lambda report: report.key in self._batch, due)):
            return rest
        reports = due[:REPORTS_PER_BATCH]
        self._batch = {report.key for report in reports}
        return reports

    def _due_addresses(self, report: SentReport, now: float) -> list[str]:
        if self._set_aside.holds(report.key, now):
            return []
        return [address for address in report.sent.waiting if not self._is_deferred(address, now)]

    def _is_deferred(self, address: str, now: float) -> bool:
        return address in self._deferrals and now < self._deferrals[address].retry_at

    async def _send_batch(self, reports: list[SentReport], now: float) -> None:
        editions = await self._editions([report.key for report in reports])
        for report in reports:
            if report.key in editions:
                may_go_on = await self._send_report(report, *editions[report.key], now)
                if not may_go_on:
                    return

    async def _editions(self, keys: list[ReportKey]) -> dict[ReportKey, tuple[Edition, Path]]:
        """Return the editions that can be written."""
        editions = {}
        for key in keys:
            try:
                editions[key] = await self._files.edition(key)
            except OSError as error:
                self._fail(key, error)
        return editions

    async def _send_report(self, report: SentReport, edition: Edition, folder: Path, now: float) -> bool:
        """Mail a report to its due addresses. Return False if sending has to pause."""
        for address in self._due_addresses(report, now):
            if self._is_removed(report.customer, address):
                await self._finish(report.key, address, REMOVED)
                continue
            try:
                mail = await asyncio.to_thread(self._mail, report, edition, folder, address)
            except Exception as error:  # noqa: BLE001 -- the mail library raises many kinds for text that it cannot parse
                self._fail(report.key, error)
                continue
            was_tried = await finish_before_cancel(self._send(report.key, mail, address))
            if not was_tried:
                return False
        return True

    def _fail(self, key: ReportKey, error: Exception) -> None:
        logger.error("the report of %s for %s cannot be made: %r", key.customer, key.period, error)
        self._set_aside.add(key, error, self._clock())

    def _is_removed(self, customer: str, address: str) -> bool:
        """Return whether an address has left a customer. A customer who has left is still owed the last report."""
        return customer in self._addresses and address not in self._addresses[customer]

    def _mail(self, report: SentReport, edition: Edition, folder: Path, address: str) -> EmailMessage:
        server = self._account.server.model_copy(update={"recipients": (address,)})
        mail = build_mail(edition, folder, server, self._clock())
        # The id must not depend on the text, which another engine may have written afresh.
        identity = f"{report.key.id} {report.sent.released_at} {address}"
        mail.replace_header("Message-ID", message_id(server.sender, identity))
        return mail

    async def _send(self, key: ReportKey, mail: EmailMessage, address: str) -> bool:
        """Send one mail and store the result. Return False if no mail may leave now."""
        async with self._account.connection() as connection:
            if not self._may_send():
                return False
            if not self._sent.is_waiting(key, address):  # it was cancelled while the mail was composed
                return True
            with self._sent.under_way(key, address):
                failure = await self._account.send(connection, mail, address)
        if failure is None:
            self.results["sent"] += 1
            await self._finish(key, address, None)
        elif failure.is_permanent or self._is_given_up(address, failure):
            self.results["refused"] += 1
            await self._finish(key, address, failure.problem)
        else:
            self.results["deferred"] += 1
            self._defer(address, failure)
        return True

    async def _finish(self, key: ReportKey, address: str, refusal: str | None) -> None:
        self._deferrals.pop(address, None)
        await self._sent.finish(key, address, refusal, self._clock())

    def _is_given_up(self, address: str, failure: MailFailure) -> bool:
        """Return whether an address has been deferred for too long. A failure of the whole account gives up on none."""
        if failure.stops_all or address not in self._deferrals:
            return False
        return self._clock() - self._deferrals[address].since >= GIVE_UP_SECONDS

    def _defer(self, address: str, failure: MailFailure) -> None:
        now = self._clock()
        since = now
        failures = 1
        if earlier := self._deferrals.get(address):
            failures += earlier.failures
            if not failure.stops_all:  # the time for which the whole account fails does not count against an address
                since = earlier.since
        retry_at = now + backoff_seconds(failures, FIRST_RETRY_SECONDS, MAX_RETRY_SECONDS)
        self._deferrals[address] = _Deferral(since, failures, retry_at)

"""Share the connections, the pace and the ticket of the account that mails customers (shell)."""

import asyncio
import contextlib
import logging
from collections.abc import AsyncIterator, Callable
from email.message import EmailMessage

from cfa.config import CfaConfig
from cfa.delivery.customer_mail.connection import MailConnection, MailFailure
from cfa.delivery.customer_mail.pace import Pace
from cfa.delivery.customer_mail.rate_file import RateFile
from fivenines_core.io.handover import carry_over
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind

logger = logging.getLogger("cfa.mail")

CONNECTIONS = 2
"""Some providers allow an account only three, and one must stay free for the team's pages."""
IDLE_SESSION_SECONDS = 2.0
PROBLEM_AFTER_SECONDS = 300.0
COMPONENT = "mail server"


class MailAccount:
    """To send a mail, borrow a ``connection``, ask ``may_send``, and ``send`` without awaiting anything in between.

    ``permit`` returns the seconds for which this engine stays the active one.
    """

    def __init__(self, config: CfaConfig, clock: Callable[[], float], permit: Callable[[], float]) -> None:
        assert config.customer_mail_server is not None
        self.server = config.customer_mail_server
        self._clock = clock
        self._permit = permit
        self._pace = Pace(config.customer_mail_rate)
        self._rate_file = RateFile(config.data_dir)
        self._pace.attempt_times.extend(self._rate_file.read(clock()))
        self._free = [MailConnection(self.server) for _ in range(CONNECTIONS)]
        self._turns = asyncio.Semaphore(CONNECTIONS)
        self._was_used = False
        self._failing_since: float | None = None
        self._problem = ""
        carry_over(self, "_pace", "_failing_since", "_problem", settings=(self.server, config.customer_mail_rate))

    def may_send(self) -> bool:
        """Return whether a mail may leave now."""
        return self._permit() > 0 and self._pace.allows(self._clock())

    def is_at_limit(self) -> bool:
        """Return whether the server's quota or the configured rate holds mail back."""
        return self._pace.is_at_limit(self._clock())

    @contextlib.asynccontextmanager
    async def connection(self) -> AsyncIterator[MailConnection]:
        """Lend a connection. Callers take turns, so a long mailing does not hold up the reports."""
        async with self._turns:
            connection = self._free.pop(0)
            try:
                yield connection
            except BaseException:
                connection.close()  # it may be in the middle of a mail
                raise
            finally:
                self._free.append(connection)

    async def send(self, connection: MailConnection, mail: EmailMessage, address: str) -> MailFailure | None:
        """Send one mail, and return None if the server has accepted it."""
        self._was_used = True
        self._pace.record_attempt(self._clock())
        failure = await connection.send(mail, address)
        if failure is None:
            self._pace.record_success(self._clock())
            self._failing_since = None
            INTERNAL_PROBLEMS.clear(InternalProblemKind.SUBSCRIBER_MAIL_FAILED, COMPONENT)
        elif not failure.is_about_mailbox:
            self._record_failure(failure)
        return failure

    def _record_failure(self, failure: MailFailure) -> None:
        self._problem = failure.problem
        if self._failing_since is None:
            self._failing_since = self._clock()
            logger.warning("a mail to a customer failed: %s", failure.problem)
        if failure.is_about_quota:
            self._pace.record_quota(self._clock())
        elif failure.stops_all:
            self._pace.record_server_failure(self._clock())

    def report_internal_problem(self) -> None:
        """Open a ticket if the server has failed a while ago, and has accepted no mail since."""
        if self._failing_since is not None and self._clock() - self._failing_since >= PROBLEM_AFTER_SECONDS:
            INTERNAL_PROBLEMS.report(InternalProblemKind.SUBSCRIBER_MAIL_FAILED, COMPONENT, self._problem)

    async def run(self) -> None:
        """Report internal problems, store the count of mails and end idle sessions, until cancelled."""
        while True:
            await asyncio.sleep(IDLE_SESSION_SECONDS)
            self.report_internal_problem()
            if self._was_used:
                self._was_used = False
                await self._rate_file.write(self._pace.attempt_times)
            elif len(self._free) == CONNECTIONS:
                await self._end_sessions()

    async def _end_sessions(self) -> None:
        for _ in range(CONNECTIONS):
            async with self.connection() as connection:
                await connection.quit()

    async def close(self) -> None:
        """Drop the connections, once the senders have stopped."""
        for connection in self._free:
            connection.close()
        await self._rate_file.write(self._pace.attempt_times)

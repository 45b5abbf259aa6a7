"""Wire the parts that serve customers together (shell)."""

from collections.abc import Callable, Iterator
from functools import partial

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from cfa.customers.closing import Closing
from cfa.customers.desk import Desk
from cfa.customers.drafts import Drafts
from cfa.customers.export_routes import export_customers
from cfa.customers.files import ReportFiles
from cfa.customers.refusals import RefusalTicket
from cfa.customers.report_routes import ReportRoutes
from cfa.customers.routes import CustomersApi
from cfa.customers.sender import ReportSender
from cfa.customers.sent import SentReports
from cfa.customers.ticket import DraftTickets
from cfa.delivery.customer_mail.account import MailAccount
from cfa.engine.background import Work
from cfa.engine.engine import Engine
from cfa.services.live import LiveUptime
from cfa.state.database import EngineDatabase
from cfa.statistics.metric_families import counter, gauge
from cfa.uptime.terms import TermsHistory


class Customers(Collector):
    """The customers of one engine. Load ``sent`` before anything else is used."""

    def __init__(
        self,
        engine: Engine,
        database: EngineDatabase,
        uptime: LiveUptime,
        history: TermsHistory,
        *,
        account: MailAccount | None,
        clock: Callable[[], float],
    ) -> None:
        self.sent = SentReports(database)
        self.drafts = Drafts(engine, database, uptime, history, clock)
        desk = Desk(engine.config, self.drafts, self.sent, clock)
        self.closing = Closing(engine.config, history, desk, self.sent, clock, has_news=self.drafts.has_news)
        self.api = CustomersApi(engine.config, history, desk, self.closing, clock)
        self.export = partial(export_customers, self.api)
        self._files = ReportFiles(engine.config, self.sent)
        self.reports = ReportRoutes(self.api, self.sent, self._files)
        self._tickets = DraftTickets(database, engine.committer, clock)
        self._refusals = RefusalTicket(engine.config, self.sent, clock)
        self._sender = ReportSender(engine.config, self.sent, self._files, account, clock) if account else None

    def tasks(self) -> dict[str, Work]:
        """Return the background tasks by name."""
        tasks: dict[str, Work] = {"customer-drafts": partial(self.closing.run, self._tickets.announce)}
        tasks["customer-refusals"] = self._refusals.run
        if self._sender is not None:
            tasks["customer-reports"] = self._sender.run
        return tasks

    async def close(self) -> None:
        """End the child processes."""
        await self.drafts.close()
        await self._files.close()

    def collect(self) -> Iterator[Metric]:
        """Yield the totals. They name no customer."""
        pending = len(self.sent.waiting())
        yield gauge("cfa_customer_reports_pending", "Customers' reports that wait for the mail server", pending)
        if self._sender is not None:
            yield counter("cfa_customer_mails", "Attempts to mail a customer's report", self._sender.results, "result")

"""The desk and the closing of periods with a real database, given figures, and a clock that the test sets."""

import contextlib

from cfa.customers.closing import Closing
from cfa.customers.desk import Desk
from cfa.customers.documents import Draft, pack
from cfa.customers.drafts import Computed
from cfa.customers.pages import with_customer_pages
from cfa.customers.sent import SentReports
from cfa.reports.contracts.periods import periods_for
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.model.period import SEALED_SECONDS, Period
from cfa.state.database import EngineDatabase
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import RecordedOutage, WatchedTime
from cfa.uptime.terms import TermsHistory
from fivenines.config import parse
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.progress import Unstored
from tests.cfa.sample_company import Ledger

DECEMBER = Period.parse("2026-12")
CLOSED_AT = DECEMBER.end + SEALED_SECONDS
SETTINGS = """
services:
  shop: {url: "https://shop.example/", objective: 99.99}
notify: {mail: {to: ops@example.org, server: "mail.example:25"}}
slas:
  standard: {target: 99.9 %, credits: {99.9 %: 10 %}, send: manually}
customers:
  acme: {sla: standard, services: [shop], to: it@acme.example}
  dune: {sla: standard, services: [shop]}
"""


class Office:
    """It was set up in the middle of December, and ``shop`` has been watched since ``watched_from``."""

    def __init__(self, database: EngineDatabase) -> None:
        self.database = database
        self.now = DECEMBER.start + 15 * 86_400
        self.watched_from = 0
        self.outages = []
        self.readings = []
        self.progress = {}
        self.lost = {}
        self.late_counts_at = 0
        self.unstored = Unstored()

    async def start(self, settings: str = SETTINGS) -> None:
        """Start as the engine does, with nothing but the database."""
        database = self.database
        self.config = with_customer_pages(parse(settings, "fivenines.yaml").cfa, database.page_key())
        renames = self.config.inventory.renames
        database.add_terms(list(TermsHistory(database.terms(), renames).changes(self.config, self.now)))
        self.history = TermsHistory(database.terms(), renames)
        self.sent = SentReports(database)
        await self.sent.load()
        self.desk = Desk(self.config, self, self.sent, lambda: self.now)
        self.closing = Closing(
            self.config, self.history, self.desk, self.sent, lambda: self.now, has_news=self.has_news
        )

    def has_news(self, computed: Computed, _contract) -> bool:
        """Return whether reading has gone on, or late counts have come, since some drafts were computed."""
        return computed.progress != self.progress or computed.at <= self.late_counts_at

    def set_downtime(self, seconds: float) -> None:
        """Replace December's outage."""
        self.outages = [self.outage(DECEMBER.end - seconds, DECEMBER.end)]

    def outage(self, start: float, end: float) -> RecordedOutage:
        """Return an outage of ``shop``."""
        return RecordedOutage(id="1", service="shop", started_at=start, stretches=(Stretch(start, end),))

    async def get(self, period: Period) -> Computed:
        """Return the drafts, as the child process computes them."""
        watched = [(self.watched_from, self.now)]
        counted = {"shop": watched} if self.readings else {}
        record = UptimeRecord(
            watched=WatchedTime(
                watched,
                dict.fromkeys([*self.config.inventory.services, *(each.service for each in self.outages)], watched),
                counted,
                progress=self.progress,
                lost=self.lost,
            ),
            terms=self.database.terms(),
        )
        figures = CustomerFigures(self.config, record.with_outages(self.outages), self.now)
        contracts = periods_for(self.config.customers, self.history, period, self.now)
        drafts = [
            Draft(row, pack(report)) async for row, report in figures.reports(Ledger([], self.readings), contracts)
        ]
        return Computed(self.now, drafts, self.now, progress=self.progress, unstored=self.unstored)

    async def acme(self, period: Period = DECEMBER):
        """Return acme's row."""
        return (await self.desk.drafts(period)).drafts[0].row

    async def send(self):
        """Release December's reports."""
        return await self.desk.release(await self.desk.drafts(DECEMBER), lambda _: True, "ada")

    async def deliver(self, refusal: str | None = None) -> None:
        """Let the mail server take, or refuse, all that waits."""
        for report in self.sent.waiting():
            for address in report.sent.waiting:
                await self.sent.finish(report.key, address, refusal)


@contextlib.asynccontextmanager
async def office_in(folder, settings: str = SETTINGS):
    """Start an office, and go on to the moment at which December is final."""
    with EngineDatabase(folder / "cfa.sqlite") as database:
        office = Office(database)
        await office.start(settings)
        office.now = CLOSED_AT
        yield office

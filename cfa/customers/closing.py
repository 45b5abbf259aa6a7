"""At the end of a period, release the reports that go automatically, and count the drafts that wait (shell)."""

import asyncio
import contextlib
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Mapping
from functools import partial

from cfa.config import CfaConfig
from cfa.customers.desk import Desk
from cfa.customers.releasing import needs_review
from cfa.customers.sent import SentReports
from cfa.feeds.port import FeedUnavailable
from cfa.reports.contracts.periods import ContractPeriod, period_at
from cfa.reports.model.period import SEALED_SECONDS, Period
from cfa.uptime.terms import TermsHistory
from fivenines_core.model.contracts import Customer
from fivenines_core.wire.api_customers import CustomerRow

CATCH_UP_PERIODS = 3
"""How many of a customer's finished periods are searched for reports that have not been sent."""
POLL_SECONDS = 10.0
START_DELAY_SECONDS = 60.0
"""After a stop, the collector must first have read the missed time from logs or Prometheus."""


def finished_periods(customer: Customer, history: TermsHistory, today: Period) -> Iterator[ContractPeriod]:
    """Yield a customer's latest periods. Those from before it was configured are sent only on request."""
    contract = period_at(customer, history, today.start, today.zone)
    for _ in range(CATCH_UP_PERIODS):
        contract = period_at(customer, history, contract.previous_end - 1, today.zone)
        if not contract.has_begun or contract.period.end <= history.configured_at(customer.name):
            return
        yield contract


class Closing:
    """The background task. It compares what is owed with what was sent, so a stop over the month's end loses nothing."""

    def __init__(
        self, config: CfaConfig, history: TermsHistory, desk: Desk, sent: SentReports, clock: Callable[[], float]
    ) -> None:
        self._config = config
        self._history = history
        self._desk = desk
        self._sent = sent
        self._clock = clock
        self._today: Period | None = None
        self._finished: list[ContractPeriod] = []
        self._tried: set[Period] = set()
        """The periods whose automatic reports have been released. Those that are left need a review."""

    async def run(
        self,
        announce: Callable[[Mapping[str, int]], Awaitable[None]],
        sleep: Callable[[float], Awaitable[None]] = asyncio.sleep,
    ) -> None:
        """Run until cancelled. ``announce`` is told the number of waiting drafts by period, again and again."""
        with contextlib.suppress(FeedUnavailable):  # the collector may still be starting
            await self.set_baselines()
        await sleep(START_DELAY_SECONDS)
        await self.set_baselines()
        while True:
            await self.release_automatic()
            # Until the automatic reports have been released, they would be counted as waiting drafts.
            if not self._automatic():
                await announce(self.waiting_drafts())
            await sleep(POLL_SECONDS)

    async def set_baselines(self) -> None:
        """Compute the periods whose reports 0.4.0 sent, before an exclusion or a late count can pass for the upgrade."""
        customers = {customer.name for customer in self._config.customers}
        periods = {report.period for report in self._sent.without_baseline() if report.customer in customers}
        for name in sorted(periods, reverse=True):
            await self._desk.drafts(Period.parse(name, self._config.report_zone))

    def waiting_drafts(self) -> dict[str, int]:
        """Return the number of reports that have not been released, by the name of their period."""
        return dict(Counter(contract.period.name for contract in self._unsent()))

    async def release_automatic(self) -> None:
        """Release the reports under ``send: automatically`` that need no review."""
        for period, names in self._automatic().items():
            computed = await self._desk.drafts(period)
            # The desk may return drafts that it computed for the console before the period's counts were final.
            is_final = computed.at >= period.end + SEALED_SECONDS
            if is_final:
                await self._desk.release(computed, partial(_goes_automatically, names), by=None)
                self._tried.add(period)

    def _automatic(self) -> dict[Period, set[str]]:
        """Return the customers whose reports have yet to be released automatically, by period."""
        names: dict[Period, set[str]] = {}
        if self._config.customer_mail_server is None:
            return names
        # ``send: automatically`` must be set both now and in the period's contract. So turning it off holds back a
        # finished period's reports too, and turning it on sends no old drafts.
        still_automatic = {customer.name for customer in self._config.customers if customer.sla.send == "automatically"}
        for contract in self._unsent():
            is_automatic = contract.customer.sla.send == "automatically" and contract.customer.name in still_automatic
            if is_automatic and contract.period not in self._tried:
                names.setdefault(contract.period, set()).add(contract.customer.name)
        return names

    def _unsent(self) -> list[ContractPeriod]:
        # A period counts as finished only ``SEALED_SECONDS`` after its end, when its last counts are final.
        today = Period.containing(self._clock() - SEALED_SECONDS, "day", self._config.report_zone)
        if today != self._today:
            self._today = today
            with_address = [customer for customer in self._config.customers if customer.to]
            self._finished = [each for one in with_address for each in finished_periods(one, self._history, today)]
        return [each for each in self._finished if not self._sent.released(each.customer.name, each.period.name)]


def _goes_automatically(names: set[str], row: CustomerRow) -> bool:
    return row.name in names and row.state == "draft" and not needs_review(row)

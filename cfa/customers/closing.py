"""At the end of a period, release the reports that go automatically, and count the drafts that wait (shell)."""

import asyncio
import contextlib
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Mapping
from functools import partial
from math import inf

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


def finished_periods(customer: Customer, history: TermsHistory, now: float, zone: str) -> Iterator[ContractPeriod]:
    """Yield a customer's latest periods. Those from before it was configured are sent only on request."""
    contract = period_at(customer, history, now, zone)
    for _ in range(CATCH_UP_PERIODS):
        contract = period_at(customer, history, contract.previous_end - 1, zone)
        if contract.has_begun and history.configured_at(customer.name) < contract.period.end:
            yield contract


def final_at(contract: ContractPeriod) -> float:
    """Return when a period's figures are final. An outage at its end counts only if it goes on for ``min_outage``."""
    return contract.period.end + contract.customer.sla.counting.min_outage_seconds + SEALED_SECONDS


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
        self._finished: dict[tuple[str, str], ContractPeriod] = {}
        """The latest finished periods, by the names of the customer and the period."""
        self._found_at = -inf
        self._next_end = -inf
        """``_finished`` is valid from ``_found_at`` until this time, at which the next period of any customer ends."""
        self._tried: set[ContractPeriod] = set()
        """The automatic reports that have had their turn. Those that were not released need a review."""

    async def run(
        self,
        announce: Callable[[Mapping[str, int], Mapping[str, float]], Awaitable[None]],
        sleep: Callable[[float], Awaitable[None]] = asyncio.sleep,
    ) -> None:
        """Run until cancelled. ``announce`` is told ``waiting_drafts`` and ``ready_at``, again and again."""
        with contextlib.suppress(FeedUnavailable):  # the collector may still be starting
            await self.set_baselines()
        await sleep(START_DELAY_SECONDS)
        await self.set_baselines()
        while True:
            await self.release_automatic()
            # Until the automatic reports have been released, they would be counted as waiting drafts.
            if not self._automatic():
                await announce(self.waiting_drafts(), self.ready_at())
            await sleep(POLL_SECONDS)

    async def set_baselines(self) -> None:
        """Give a baseline to each report that an older version of fivenines sent (see :mod:`cfa.customers.sent`).

        The desk stores it when it computes the period's drafts. That must happen soon after an upgrade, or an exclusion
        or a late count would become part of the baseline, and the report would not be marked as changed.
        """
        customers = {customer.name for customer in self._config.customers}
        periods = {report.period for report in self._sent.without_baseline() if report.customer in customers}
        for name in sorted(periods, reverse=True):
            await self._desk.drafts(Period.parse(name, self._config.report_zone))

    def waiting_drafts(self) -> dict[str, int]:
        """Return the number of reports that have not been released, by the name of their period."""
        return dict(Counter(contract.period.name for contract in self._unsent()))

    def ready_at(self) -> dict[str, float]:
        """Return when the newest waiting draft became final, by period. Contracts may end it in different time zones."""
        oldest_first = sorted(self._unsent(), key=final_at)  # so the newest of each period overwrites the others
        return {contract.period.name: final_at(contract) for contract in oldest_first}

    async def release_automatic(self) -> None:
        """Release the reports under ``send: automatically`` that need no review."""
        for period, contracts in self._automatic().items():
            computed = await self._desk.drafts(Period.parse(period, self._config.report_zone))
            # The desk may return drafts that it computed for the console before the period's counts were final.
            if final := [contract for contract in contracts if final_at(contract) <= computed.at]:
                names = {contract.customer.name for contract in final}
                await self._desk.release(computed, partial(_goes_automatically, names), by=None)
                self._tried.update(final)

    def _automatic(self) -> dict[str, list[ContractPeriod]]:
        """Return the reports that have yet to be released automatically, by the name of their period."""
        contracts: dict[str, list[ContractPeriod]] = {}
        if self._config.customer_mail_server is None:
            return contracts
        # ``send: automatically`` must be set both now and in the period's contract. So turning it off holds back a
        # finished period's reports too, and turning it on sends no old drafts.
        still_automatic = {customer.name for customer in self._config.customers if customer.sla.send == "automatically"}
        for contract in self._unsent():
            is_automatic = contract.customer.sla.send == "automatically" and contract.customer.name in still_automatic
            if is_automatic and contract not in self._tried:
                contracts.setdefault(contract.period.name, []).append(contract)
        return contracts

    def _unsent(self) -> list[ContractPeriod]:
        now = self._clock()
        if not self._found_at <= now < self._next_end:
            self._find_finished(now)
        return [each for key, each in self._finished.items() if final_at(each) <= now and not self._sent.released(*key)]

    def _find_finished(self, now: float) -> None:
        zone = self._config.report_zone
        customers = [customer for customer in self._config.customers if customer.to]
        self._finished = {
            (customer.name, contract.period.name): contract
            for customer in customers
            for contract in finished_periods(customer, self._history, now, zone)
        }
        self._found_at = now
        self._next_end = min((period_at(each, self._history, now, zone).period.end for each in customers), default=inf)


def _goes_automatically(names: set[str], row: CustomerRow) -> bool:
    return row.name in names and row.state == "draft" and not needs_review(row)

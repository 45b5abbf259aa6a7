"""At the end of a period, release the reports that go automatically, and count the drafts that wait (shell).

A report goes by itself only once its counts are in. What has been read must have been stored, and what is unknown must
be unable to change the result. A report that stayed a draft is judged anew whenever further counts have arrived,
or an operator has acted, for example by settling the time that it waited for.
"""

import asyncio
import contextlib
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Mapping
from functools import cache, partial
from math import inf
from typing import NamedTuple

from cfa.config import CfaConfig
from cfa.customers.desk import Desk
from cfa.customers.drafts import Computed, sources_of
from cfa.customers.releasing import needs_review
from cfa.customers.sent import SentReports
from cfa.feeds.port import FeedUnavailable
from cfa.reports.contracts.periods import ContractPeriod, period_at
from cfa.reports.model.period import SEALED_SECONDS, Period
from cfa.state.file import NotStoredError
from cfa.uptime.terms import TermsHistory
from fivenines_core.io.handover import carry_over, rest_of
from fivenines_core.model.contracts import Customer
from fivenines_core.model.grouping import group_by
from fivenines_core.wire.api_customers import CustomerRow

CATCH_UP_PERIODS = 3
"""How many of a customer's finished periods are searched for reports that have not been sent."""
POLL_SECONDS = 10.0
START_DELAY_SECONDS = 60.0
"""After a stop, the results that canaries and shippers have kept must arrive first."""
PATIENCE_SECONDS = 3_600.0
"""While an automatic report waits for its counts, the ticket about drafts is put off for this long after it was due."""
START_PATIENCE_SECONDS = 600.0
"""After a stop, the report may long have been due. The collector then gets this long to read the missed time."""


class _Turn(NamedTuple):
    """The computation that last judged an automatic report. ``computed`` is without its drafts, which would take much memory."""

    computed: Computed
    awaits_counts: bool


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
        self,
        config: CfaConfig,
        history: TermsHistory,
        desk: Desk,
        sent: SentReports,
        clock: Callable[[], float],
        *,
        has_news: Callable[[Computed, ContractPeriod], bool],
    ) -> None:
        self._config = config
        self._history = history
        self._customers = history.with_removed(config.customers)
        self._inventory_during = cache(partial(history.inventory_during, config.inventory))
        self._desk = desk
        self._sent = sent
        self._clock = clock
        self._has_news = has_news
        self._started_at = clock()
        carry_over(self, "_started_at")
        self._finished: dict[tuple[str, str], ContractPeriod] = {}
        """The latest finished periods, by the names of the customer and the period."""
        self._found_at = -inf
        self._next_end = -inf
        """``_finished`` is valid from ``_found_at`` until this time, at which the next period of any customer ends."""
        self._turns: dict[ContractPeriod, _Turn] = {}
        """The automatic reports that have had their turn. Those that were not released need a review, or more counts."""

    async def run(
        self,
        announce: Callable[[Mapping[str, int], Mapping[str, float]], Awaitable[None]],
        sleep: Callable[[float], Awaitable[None]] = asyncio.sleep,
    ) -> None:
        """Run until cancelled. ``announce`` is told ``waiting_drafts`` and ``ready_at``, again and again."""
        with contextlib.suppress(FeedUnavailable):  # the collector may still be starting
            await self.set_baselines()
        await sleep(rest_of(START_DELAY_SECONDS, since=self._started_at, now=self._clock()))
        await self.set_baselines()
        while True:
            with contextlib.suppress(FeedUnavailable):  # that has its own alert, and the reports keep their turn
                await self.release_automatic()
            if not self._may_soon_release():
                await announce(self.waiting_drafts(), self.ready_at())
            await sleep(POLL_SECONDS)

    async def set_baselines(self) -> None:
        """Give a baseline to each sent report that has none by the present rules (see :mod:`cfa.customers.sent`).

        The desk stores it when it computes the period's drafts. That must happen soon after an upgrade, or an exclusion
        or a late count would become part of the baseline, and the report would not be marked as changed.
        """
        customers = {customer.name for customer in self._customers}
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
        """Release the reports under ``send: automatically`` that have their counts, and need no review."""
        by_period = group_by(filter(self._has_turn, self._automatic()), lambda contract: contract.period.name)
        for period, contracts in by_period.items():
            computed = await self._desk.drafts(Period.parse(period, self._config.report_zone))
            with contextlib.suppress(NotStoredError):  # the reports keep their turn until the disk has room
                await self._release(
                    computed, [contract for contract in contracts if self._is_final(computed, contract)]
                )

    def _has_turn(self, contract: ContractPeriod) -> bool:
        """Return whether a report has yet to be judged, or to be judged anew."""
        if contract not in self._turns:
            return True
        computed = self._turns[contract].computed
        # Waiting for the drafts to expire keeps a long backlog from causing one computation after another.
        return self._clock() >= computed.expires_at and self._has_news(computed, contract)

    def _is_final(self, computed: Computed, contract: ContractPeriod) -> bool:
        """Return whether a draft has all counts that had been read. The desk may have kept it from an earlier time."""
        inventory = self._inventory_during(contract.period.start, contract.end)
        lacks_counts = computed.unstored.concerns(sources_of(contract, inventory))
        return final_at(contract) <= computed.at and not lacks_counts

    async def _release(self, computed: Computed, contracts: list[ContractPeriod]) -> None:
        if not contracts:
            return
        unread = {draft.row.name for draft in computed.drafts if _is_owed_counts(draft.row)}
        # Even if unread requests can no longer change a credit, no report should go while they are coming in.
        with_unread = [contract for contract in contracts if contract.customer.name in unread]
        catching_up = {contract.customer.name for contract in with_unread if self._has_news(computed, contract)}
        names = {contract.customer.name for contract in contracts} - catching_up
        await self._desk.release(computed, partial(_goes_automatically, names), by=None)
        basis = computed._replace(drafts=[])
        self._turns |= {
            contract: _Turn(basis, awaits_counts=contract.customer.name in unread) for contract in contracts
        }

    def _may_soon_release(self) -> bool:
        """Return whether the ticket about drafts should wait, because it would count a report that is about to go."""
        for contract in self._automatic():
            is_waiting = self._has_turn(contract) or self._turns[contract].awaits_counts
            patient_until = max(final_at(contract) + PATIENCE_SECONDS, self._started_at + START_PATIENCE_SECONDS)
            if is_waiting and self._clock() < patient_until:
                return True
        return False

    def _automatic(self) -> list[ContractPeriod]:
        """Return the unsent reports that are meant to go by themselves."""
        if self._config.customer_mail_server is None:
            return []
        never_sent = [contract for contract in self._unsent() if contract.period.end > self._sent.unknown_until]
        # ``send: automatically`` must be set both now and in the period's contract. So turning it off holds back a
        # finished period's reports too, and turning it on sends no old drafts.
        still_automatic = {customer.name for customer in self._config.customers if customer.sla.send == "automatically"}
        were_automatic = [contract for contract in never_sent if contract.customer.sla.send == "automatically"]
        return [each for each in were_automatic if each.customer.name in still_automatic and not self._has_left(each)]

    def _has_left(self, contract: ContractPeriod) -> bool:
        """Return whether a report is of a contract that a removal has ended. An operator decides whether it goes."""
        return self._history.has_left_since(contract.customer.name, contract.period.start)

    def _unsent(self) -> list[ContractPeriod]:
        now = self._clock()
        if not self._found_at <= now < self._next_end:
            self._find_finished(now)
        return [each for key, each in self._finished.items() if final_at(each) <= now and not self._sent.released(*key)]

    def _find_finished(self, now: float) -> None:
        zone = self._config.report_zone
        customers = [customer for customer in self._customers if customer.to]
        self._finished = {
            (customer.name, contract.period.name): contract
            for customer in customers
            for contract in finished_periods(customer, self._history, now, zone)
        }
        self._found_at = now
        self._next_end = min((period_at(each, self._history, now, zone).period.end for each in customers), default=inf)


def _is_owed_counts(row: CustomerRow) -> bool:
    """Return whether a source owes a report more time than its allowed downtime, or any that could change its result."""
    for line in row.lines:
        owed_seconds = sum(each.seconds for each in line.unknown if each.reason == "owed")
        if owed_seconds and (line.is_unknown_decisive or owed_seconds > line.downtime_allowed_seconds):
            return True
    return False


def _goes_automatically(names: set[str], row: CustomerRow) -> bool:
    return row.name in names and row.state == "draft" and not needs_review(row)

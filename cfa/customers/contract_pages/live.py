"""Keep the contracts' figures for status pages up to date (shell).

A period that has been over for a day is computed once a day, and again if an operator corrects it or old counts arrive.
"""

import asyncio
import logging
import time
from collections.abc import Callable, Iterator, Sequence
from math import ceil
from typing import NamedTuple

import msgspec
from msgspec import structs

from cfa.api.public.days import DAYS
from cfa.customers.contract_pages.figures import PeriodFigures
from cfa.customers.contract_pages.last_period import as_drafted, as_sent
from cfa.customers.contract_pages.summary import after_the_end, has_contract_figures, with_figures, without_own_figures
from cfa.engine.engine import Engine
from cfa.reports.contracts.periods import ContractPeriod, last_finished, period_at
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.generating.job_process import ReportFailed, run_in_child
from cfa.services.live import LOOK_BACK_SECONDS, Corrections, LiveUptime
from cfa.services.published_parts import IDLE_REFRESH_SECONDS, KEPT_SECONDS
from cfa.uptime.requests.runs import SURROUNDING_SECONDS
from cfa.uptime.terms import TermsHistory
from fivenines_core.io.background_refresh import BackgroundRefresh
from fivenines_core.model.contracts import Customer
from fivenines_core.model.status_page import StatusPage
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.api_customers import CustomerRow, SentVersion
from fivenines_core.wire.public_status import LastPeriod, Summary

logger = logging.getLogger("cfa.api")

MIN_REST_SECONDS = 30.0
POLL_SECONDS = 2.0
REST_FACTOR = 10
"""The pause after a computation is this many times as long as it took, so that visitors cannot keep a core busy."""
EncodedPeriods = dict[str, dict[int, bytes]]
"""``PeriodFigures`` by customer and start. Decoding those of a thousand customers at once would hold up the engine."""
DraftRows = dict[tuple[str, str], CustomerRow]
"""The last finished periods whose reports have not been sent, by the names of the customer and the period."""


class _Computed(NamedTuple):
    at: float
    corrections: Corrections
    periods: EncodedPeriods
    drafts: DraftRows


class ContractPages:
    """The pages of all customers. ``sent_versions`` takes the names of a customer and a period."""

    def __init__(
        self,
        engine: Engine,
        uptime: LiveUptime,
        history: TermsHistory,
        *,
        sent_versions: Callable[[str, str], Sequence[SentVersion]],
        needs_review: Callable[[CustomerRow], bool],
    ) -> None:
        self._engine = engine
        self._uptime = uptime
        self._history = history
        self._sent_versions = sent_versions
        self._needs_review = needs_review
        self._customers = {customer.name: customer for customer in engine.config.customers}
        self._pages = {page.customer: page for page in engine.config.status_pages}
        self._computed: _Computed | None = None
        self._tried_with: Corrections = ()
        """The operators' corrections when the latest computation began. Any other ones call for a new one at once."""
        self._refresh = BackgroundRefresh()

    def by_contract(self, page: StatusPage, summary: Summary) -> Summary:
        """Return a customer's page as their contract has it. Other pages are returned as they are."""
        if page.customer not in self._customers:
            return summary
        self._start_if_due()
        customer = self._customers[page.customer]
        if has_contract_figures(customer):
            summary = self._with_contract_figures(summary, customer)
        if page.has_ended_by(self._engine.now()):
            summary = after_the_end(summary, customer, self._engine.config.report_zone)
        return structs.replace(summary, last_period=self._last_period(customer) or msgspec.UNSET)

    def _with_contract_figures(self, summary: Summary, customer: Customer) -> Summary:
        """Return a page with its contract's latest figures, or with none."""
        summary = without_own_figures(summary, customer.sla.time_zone or self._engine.config.report_zone)
        if self._computed is None:
            return summary
        encoded = self._computed.periods.get(customer.name, {})
        periods = [msgspec.msgpack.decode(encoded[start], type=PeriodFigures) for start in sorted(encoded)]
        return with_figures(summary, periods, self._computed.at)

    def _last_period(self, customer: Customer) -> LastPeriod | None:
        config = self._engine.config
        contract = last_finished(customer, self._history, self._engine.now(), config.report_zone)
        if contract is None:
            return None
        if versions := self._sent_versions(customer.name, contract.period.name):
            return as_sent(contract, versions[-1], config.inventory)
        row = self._computed.drafts.get((customer.name, contract.period.name)) if self._computed else None
        return as_drafted(contract, row, config.inventory, is_in_doubt=self._needs_review(row)) if row else None

    async def keep_current(self) -> None:
        """Compute now and then until cancelled, so that a page's first visitor gets figures too."""
        # Pages under fivenines' own figure lack only a draft meanwhile, which is no reason to slow the engine's start.
        if not any(map(has_contract_figures, self._customers.values())):
            await asyncio.sleep(MIN_REST_SECONDS)
        while True:
            await self._uptime.refresh()
            if self._computed:
                # End the pause after the last computation, which is only meant to limit those that visitors start. On a
                # busy machine it outlasts this loop's sleep, and the loop would skip a turn.
                self._refresh.rest(0.0)
            self._start_if_due()
            await self._refresh.wait()
            await self._sleep_unless_corrected(MIN_REST_SECONDS if self._computed is None else IDLE_REFRESH_SECONDS)

    async def _sleep_unless_corrected(self, seconds: float) -> None:
        """Wake early for a correction, because a customer who is mailed about it may open the page at once."""
        steps = ceil(seconds / POLL_SECONDS)
        for _ in range(steps):
            await asyncio.sleep(seconds / steps)
            if self._uptime.known_corrections != self._tried_with:
                return

    async def close(self) -> None:
        """Cancel a computation that is in progress."""
        await self._refresh.close()

    def _start_if_due(self) -> None:
        corrections = self._uptime.known_corrections
        if corrections != self._tried_with:
            self._refresh.rest(0.0)
        if self._refresh.is_due and not self._engine.is_replaying:
            self._tried_with = corrections
            self._refresh.start(self._update(corrections))

    async def _update(self, corrections: Corrections) -> None:
        started_at = time.monotonic()
        now = self._engine.now()
        try:
            self._computed = await self._compute(now, corrections)
        except ReportFailed as error:
            logger.warning("cannot compute the contracts' figures for status pages: %s", error)
        except Exception:
            logger.exception("cannot compute the contracts' figures for status pages")
        if self._computed and now - self._computed.at > KEPT_SECONDS:
            self._computed = None
        self._refresh.rest(max(MIN_REST_SECONDS, REST_FACTOR * (time.monotonic() - started_at)))

    async def _compute(self, now: float, corrections: Corrections) -> _Computed:
        """Compute the periods that the pages show. Those that cannot have changed are kept from the last computation.

        Nothing is kept if that computation was on another day, or had other corrections.
        """
        since = now - (DAYS + 1) * DAY_SECONDS
        kept = _Computed(now, corrections, periods={}, drafts={})
        last = self._computed
        if last and last.corrections == corrections and last.at // DAY_SECONDS == now // DAY_SECONDS:
            settled_until = min(last.at - LOOK_BACK_SECONDS, self._uptime.counts_valid_until(last.at))
            since = max(since, settled_until)
            kept = last
        periods = await self._compute_periods(kept.periods, since, now)
        return _Computed(now, corrections, periods, await self._compute_drafts(kept.drafts, since, now))

    async def _compute_periods(self, kept: EncodedPeriods, since: float, now: float) -> EncodedPeriods:
        """Return the periods of the contracts that have figures of their own. Those before ``since`` are ``kept``."""
        contracts: list[ContractPeriod] = []
        for customer in self._customers.values():
            if has_contract_figures(customer) and not self._pages[customer.name].has_ended_by(now):
                contracts += self._periods(customer, since, now)
                await asyncio.sleep(0)  # the alarm engine shares this event loop
        if not contracts:
            return {}
        new = msgspec.msgpack.decode(await self._run_job("encoded_figures", contracts, now), type=EncodedPeriods)
        return {name: kept.get(name, {}) | new.get(name, {}) for name in self._customers}

    async def _compute_drafts(self, kept: DraftRows, since: float, now: float) -> DraftRows:
        """Return the drafts of the last finished periods. Those that ended before ``since`` are ``kept``."""
        due = []
        for customer in self._customers.values():
            if contract := last_finished(customer, self._history, now, self._engine.config.report_zone):
                key = (customer.name, contract.period.name)
                is_settled = key in kept and contract.end <= since
                if not is_settled and not self._sent_versions(*key):
                    due.append(contract)
            await asyncio.sleep(0)
        if not due:
            return kept
        rows = msgspec.msgpack.decode(await self._run_job("encoded_rows", due, now), type=list[CustomerRow])
        return kept | {(row.name, row.period): row for row in rows}

    async def _run_job(self, job: str, contracts: Sequence[ContractPeriod], now: float) -> bytes:
        record = await self._uptime.record(min(each.period.start for each in contracts) - SURROUNDING_SECONDS)
        figures = CustomerFigures(self._engine.config, record, now)
        encoded: bytes = await run_in_child(job, figures, contracts, program="cfa.customers.contract_pages.job")
        return encoded

    def _periods(self, customer: Customer, since: float, now: float) -> Iterator[ContractPeriod]:
        """Yield the periods that touch this time, each with its own terms."""
        at = since
        while at <= now:
            contract = period_at(customer, self._history, at, self._engine.config.report_zone)
            yield contract
            at = contract.period.end

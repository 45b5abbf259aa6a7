"""Keep the contracts' figures for status pages up to date (shell).

A period that has been over for a day is computed once a day, and again if an operator corrects it or old counts arrive.
"""

import asyncio
import logging
import time
from collections.abc import Iterable, Iterator
from dataclasses import replace
from math import ceil
from typing import NamedTuple

import msgspec

from cfa.api.public.days import DAYS
from cfa.customers.contract_pages.figures import PeriodFigures
from cfa.customers.contract_pages.summary import with_figures, without_own_figures
from cfa.engine.engine import Engine
from cfa.reports.contracts.periods import ContractPeriod, period_at
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.generating.job_process import ReportFailed, run_in_child
from cfa.services.live import LOOK_BACK_SECONDS, Corrections, LiveUptime
from cfa.services.published_parts import DAY_SECONDS, IDLE_REFRESH_SECONDS, KEPT_SECONDS
from cfa.uptime.requests.runs import SURROUNDING_SECONDS
from cfa.uptime.terms import TermsHistory
from fivenines_core.io.background_refresh import BackgroundRefresh
from fivenines_core.model.contracts import Customer
from fivenines_core.model.status_page import StatusPage
from fivenines_core.wire.public_status import Summary

logger = logging.getLogger("cfa.api")

MIN_REST_SECONDS = 30.0
POLL_SECONDS = 2.0
REST_FACTOR = 10
"""The pause after a computation is this many times as long as it took, so that visitors cannot keep a core busy."""
EncodedPeriods = dict[str, dict[int, bytes]]
"""``PeriodFigures`` by customer and start. Decoding those of a thousand customers at once would hold up the engine."""


class _Computed(NamedTuple):
    at: float
    corrections: Corrections
    periods: EncodedPeriods


class ContractPages:
    """The pages of those ``customers`` whose contracts have figures of their own."""

    def __init__(
        self, engine: Engine, uptime: LiveUptime, history: TermsHistory, customers: Iterable[Customer]
    ) -> None:
        self._engine = engine
        self._uptime = uptime
        self._history = history
        self._customers = {customer.name: customer for customer in customers}
        self._pages = {page.customer: page for page in engine.config.status_pages}
        self._computed: _Computed | None = None
        self._tried_with: Corrections = ()
        """The operators' corrections when the latest computation began. Any other ones call for a new one at once."""
        self._refresh = BackgroundRefresh()

    def by_contract(self, page: StatusPage, summary: Summary) -> Summary:
        """Return a page with its contract's latest figures, or with none. Other pages are returned as they are."""
        if page.customer not in self._customers:
            return summary
        self._start_if_due()
        customer = self._customers[page.customer]
        summary = without_own_figures(summary, customer.sla.time_zone or self._engine.config.report_zone)
        if self._computed is None:
            return summary
        encoded = self._computed.periods[customer.name]
        periods = [msgspec.msgpack.decode(encoded[start], type=PeriodFigures) for start in sorted(encoded)]
        return with_figures(summary, periods, self._computed.at)

    async def keep_current(self) -> None:
        """Compute now and then until cancelled, so that a page's first visitor gets figures too."""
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
        kept: EncodedPeriods = {}
        last = self._computed
        if last and last.corrections == corrections and last.at // DAY_SECONDS == now // DAY_SECONDS:
            settled_until = min(last.at - LOOK_BACK_SECONDS, self._uptime.counts_valid_until(last.at))
            since = max(since, settled_until)
            kept = last.periods

        contracts: list[ContractPeriod] = []
        for customer in self._customers.values():
            contracts += self._periods(customer, since, now)
            await asyncio.sleep(0)  # the alarm engine shares this event loop
        record = await self._uptime.record(min(each.period.start for each in contracts) - SURROUNDING_SECONDS)
        figures = CustomerFigures(self._engine.config, record, now)
        output = await run_in_child("figures", figures, contracts, program="cfa.customers.contract_pages.job")
        new = msgspec.msgpack.decode(output, type=EncodedPeriods)
        return _Computed(now, corrections, {name: kept.get(name, {}) | new.get(name, {}) for name in self._customers})

    def _periods(self, customer: Customer, since: float, now: float) -> Iterator[ContractPeriod]:
        """Yield the periods that touch this time, each with its own terms, for whatever the customer's page shows."""
        shown = self._pages[customer.name].services
        at = since
        while at <= now:
            contract = period_at(customer, self._history, at, self._engine.config.report_zone)
            yield replace(contract, customer=replace(contract.customer, services=shown))
            at = contract.period.end

"""Have the drafts of all customers computed in a child process, and keep them for a while (shell)."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, partial
from math import inf
from typing import NamedTuple

import msgspec

from cfa.customers.documents import Draft
from cfa.engine.engine import Engine
from cfa.reports.contracts.periods import ContractPeriod, periods_for
from cfa.reports.contracts.rows import worst_first
from cfa.reports.generating.collectors import fetch_unstored
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.generating.job_process import run_in_child
from cfa.reports.generating.stored_incidents import load_incidents
from cfa.reports.model.period import Period
from cfa.services.live import LiveUptime
from cfa.state.database import EngineDatabase
from cfa.uptime.owed import ProgressByService, counted_sources, sources_that_owe
from cfa.uptime.requests.runs import SURROUNDING_SECONDS
from cfa.uptime.terms import TermsHistory
from cfa.uptime.unknown import LAG_SECONDS
from fivenines_core.io.handover import outlive_reloads
from fivenines_core.io.tasks import cancel_and_wait
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.progress import ServiceSource, Unstored

FIRST_REPORT_SECONDS = 20.0
"""How long after a start the drafts wait for each source's first report. Until then, it owes all the time of the stop."""
MIN_KEPT_SECONDS = 30.0
KEPT_FACTOR = 10
"""Drafts are used for this many times as long as they took, so that an open console cannot keep a core busy."""
MAX_PERIODS = 4


class Computed(NamedTuple):
    """The drafts of one period as of ``at``, the worst first."""

    at: float
    drafts: list[Draft]
    expires_at: float
    reading_past: frozenset[str] = frozenset()
    """The services whose past was still being read when the computation began."""
    progress: ProgressByService = frozendict()
    """How far the requests had been read by then."""
    unstored: Unstored = Unstored()
    """The counts that had been read by then, but may be missing from the figures."""
    last_action: int = 0
    """The number of the latest action of an operator that the figures include."""


class _DraftBasis(NamedTuple):
    """Drafts are out of date as soon as an operator has excluded or recorded downtime, or has changed a public update."""

    last_action: int
    ledger_exclusions: list[LedgerExclusion]


@dataclass(frozen=True, slots=True)
class _Computation:
    basis: _DraftBasis
    task: asyncio.Task[Computed]


class Drafts:
    """The drafts of the periods that were last asked for. One computation runs at a time, and its callers share it."""

    def __init__(
        self,
        engine: Engine,
        database: EngineDatabase,
        uptime: LiveUptime,
        history: TermsHistory,
        clock: Callable[[], float],
    ) -> None:
        self._engine = engine
        self._database = database
        self._uptime = uptime
        self._history = history
        self._inventory_during = cache(partial(history.inventory_during, engine.config.inventory))
        self._clock = clock
        self._computations: dict[Period, _Computation] = {}
        self._computing = asyncio.Lock()
        self._first_reports_due = asyncio.get_running_loop().time() + FIRST_REPORT_SECONDS

    async def get(self, period: Period) -> Computed:
        """Return current drafts. The work goes on if the caller gives up. Raises ``ReportFailed`` or ``FeedUnavailable``."""
        ledger_exclusions = await self._uptime.ledger_exclusions()
        basis = _DraftBasis(self._engine.evaluator.triage.applied, ledger_exclusions)
        known = self._computations.get(period)
        if known and not known.task.done():
            computed = await asyncio.shield(known.task)
            return computed if known.basis == basis else await self.get(period)
        if known and known.task.exception():
            # A caller that polls has given up before the failure. It learns of it now, and its next call tries again.
            del self._computations[period]
            return known.task.result()  # this raises the task's exception
        if known and known.basis == basis and self._is_current(known.task.result(), period):
            return known.task.result()

        self._forget_oldest()
        task = asyncio.create_task(self._compute(period, basis))
        self._computations[period] = _Computation(basis, task)
        try:
            return await asyncio.shield(task)
        except OSError:  # such as ``ReportFailed``. This caller learns of it, so the next call can try again at once.
            self._computations.pop(period, None)
            raise

    def _is_current(self, computed: Computed, period: Period) -> bool:
        end = max((draft.row.end for draft in computed.drafts), default=period.end)
        has_late_counts = self._uptime.counts_valid_until(computed.at) < min(end, computed.at)
        is_fresh = computed.at <= self._clock() < computed.expires_at
        return is_fresh and not has_late_counts and computed.reading_past == self._uptime.reading_past()

    def has_news(self, computed: Computed, contract: ContractPeriod) -> bool:
        """Return whether an operator has acted since a draft, a source has caught up, or late counts have come."""
        if computed.last_action != self._engine.evaluator.triage.applied:
            return True
        inventory = self._inventory_during(contract.period.start, contract.end)
        sources = sources_of(contract, inventory)
        period = (contract.period.start, contract.period.end)
        owed_then = sources_that_owe(computed.progress, inventory, sources, period)
        owed_now = sources_that_owe(self._engine.evaluator.recorder.watched.progress, inventory, sources, period)
        return owed_now != owed_then or self._uptime.counts_valid_until(computed.at) < contract.period.end

    def _forget_oldest(self) -> None:
        finished = [period for period, computation in self._computations.items() if computation.task.done()]
        if len(finished) >= MAX_PERIODS:
            del self._computations[finished[0]]

    async def _wait_for_first_reports(self, period: Period) -> None:
        loop = asyncio.get_running_loop()
        while loop.time() < self._first_reports_due and self._lacks_a_first_report(period):
            await asyncio.sleep(0.2)

    def _lacks_a_first_report(self, period: Period) -> bool:
        """Return whether a source that the collector reads has owed some of a period since before the start."""
        evaluator = self._engine.evaluator
        inventory = self._engine.config.inventory
        polled = ((name, source) for name, service in inventory.services.items() for source in service.polled_sources)
        silent = (each for each in polled if evaluator.recorder.reported_at.get(each, -inf) < evaluator.started_at)
        past = (period.start, min(period.end, self._clock() - LAG_SECONDS))
        return bool(sources_that_owe(evaluator.recorder.watched.progress, inventory, silent, past))

    async def _compute(self, period: Period, basis: _DraftBasis) -> Computed:
        async with self._computing:
            await self._wait_for_first_reports(period)
            config = self._engine.config
            now = self._clock()
            contracts = periods_for(config.customers, self._history, period, now)
            if not contracts:
                return Computed(now, [], now, last_action=basis.last_action)
            reading_past = self._uptime.reading_past()
            since = min(contract.period.start for contract in contracts) - SURROUNDING_SECONDS
            incidents = await load_incidents(self._database, config.inventory, since, now, titled_from=inf)
            # The order matters. What the record says has been read is then either in the figures, or ``unstored``.
            record = await self._uptime.record(since)
            unstored = await fetch_unstored(config, since, max(contract.period.end for contract in contracts))
            figures = CustomerFigures(config, record, now, incidents)
            empty = Computed(now, [], now, reading_past, record.watched.progress, unstored, basis.last_action)
            # Other services may come and go meanwhile, but a change to any of these makes the drafts wrong.
            services = [
                config.inventory.services.get(name.service) for each in contracts for name in each.customer.covered
            ]
            settings = (basis, contracts, services, config.supplier)
            work = partial(_add_drafts, empty, figures, contracts, self._clock)
            return await outlive_reloads(f"drafts {period.name} {period.zone}", work, settings=settings)

    async def close(self) -> None:
        """Cancel the computations that are in progress."""
        tasks = [computation.task for computation in self._computations.values()]
        await cancel_and_wait(*tasks)


def sources_of(contract: ContractPeriod, inventory: Inventory) -> set[ServiceSource]:
    """Return the sources of requests that count for any of a contract's lines."""
    services = {name.service for name in contract.customer.covered}
    return counted_sources(inventory, services, contract.customer.sla.counting.uptime_from)


async def _add_drafts(
    empty: Computed, figures: CustomerFigures, contracts: list[ContractPeriod], clock: Callable[[], float]
) -> Computed:
    output = await run_in_child("drafts", figures, contracts, program="cfa.customers.jobs")
    drafts = sorted(msgspec.msgpack.decode(output, type=list[Draft]), key=lambda draft: worst_first(draft.row))
    kept_seconds = max(MIN_KEPT_SECONDS, KEPT_FACTOR * (clock() - empty.at))
    return empty._replace(drafts=drafts, expires_at=empty.at + kept_seconds)

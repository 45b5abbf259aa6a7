"""Work out whose figures an exclusion or recorded downtime would change (shell).

Each period that the correction touches is computed twice, as it is and as it would be, and the two are compared. This
blocks the event loop, so it needs its own process.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import ceil, inf

from msgspec import structs

from cfa.config import CfaConfig
from cfa.excluding.changes import changes_of_customer, changes_of_services, weightiest_first
from cfa.reports.contracts.lines import Lines
from cfa.reports.contracts.periods import ContractPeriod, period_at
from cfa.reports.generating.customers import read_volumes
from cfa.reports.generating.selection import SelectedLedger
from cfa.reports.model.period import Period
from cfa.services.ledgers import LedgerSource
from cfa.services.part_reading import read_part_counts
from cfa.services.reading import read_shares
from cfa.services.request_reading import add_excused_places
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.part_calculator import divided_services
from cfa.uptime.requests.runs import REACH_SECONDS
from cfa.uptime.terms import TermsHistory
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.api_exclusions import Change
from fivenines_core.wire.exclusion import IncidentExclusion, LedgerExclusion
from fivenines_core.wire.part import ServiceOrPart, WholeService, parts_among
from fivenines_core.wire.recorded_times import RecordedTime


@dataclass(frozen=True, slots=True, kw_only=True)
class Proposal:
    """All exclusions and recorded times, as they would be after an operator's action.

    They differ from today's only for ``services``, between ``start`` and ``end``.
    """

    services: frozenset[str]
    start: float
    end: float
    of_incidents: Sequence[IncidentExclusion]
    of_ledger: Sequence[LedgerExclusion]
    recorded_times: Sequence[RecordedTime]


async def changes_by(
    proposal: Proposal, config: CfaConfig, record: UptimeRecord, ledger: LedgerSource, now: float
) -> list[Change]:
    """Return the changes of customers in their contracts' periods, and of everybody else in calendar months."""
    comparison = _Comparison(proposal, config, record, ledger, now)
    await comparison.add_periods(proposal.start, proposal.end)
    # An exclusion ends a run of failures, and what it leaves of the run in another period may be too short to count.
    # So the periods into which those runs reach are compared too.
    for start, end in union(comparison.runs):
        await comparison.add_periods(start, end)
    return sorted(set(comparison.changes), key=weightiest_first)  # several combined contracts may have the same part


class _Comparison:
    """The comparison of the figures with and without a proposal, to which periods are added step by step.

    It collects the ``changes`` in those periods, and the lasting ``runs`` of failures that overlap the proposal's time.
    A run is *lasting* once it has enough failures (:mod:`cfa.uptime.requests.runs`).
    """

    def __init__(
        self, proposal: Proposal, config: CfaConfig, record: UptimeRecord, ledger: LedgerSource, now: float
    ) -> None:
        self._proposal = proposal
        self._config = config
        self._record = record
        self._now = now
        self._history = TermsHistory(record.terms, config.inventory.renames)
        then = self._history.inventory_during(config.inventory, -inf, proposal.end)  # with removed services
        self._services = proposal.services.intersection(then.services)
        self._ledger = ledger
        self._compared: set[Period | ContractPeriod] = set()
        self.changes: list[Change] = []
        self.runs: list[Span] = []

    async def add_periods(self, start: float, end: float) -> None:
        """Compare the months and the contracts' periods that a time touches, unless that has been done."""
        until = min(end, self._now)
        months = [each for each in _months(start, until, self._config.report_zone) if each not in self._compared]
        all_contracts = list(_contracts(self._config, self._history, self._services, start, until))
        parts_of_customers = {part for contract in all_contracts for part in parts_among(contract.customer.covered)}
        contracts = [each for each in all_contracts if each not in self._compared]
        self._compared.update(months, contracts)

        # A contract's period may be one of the months, and is then read only once.
        for period in dict.fromkeys([*months, *(contract.period for contract in contracts)]):
            contracts_of_period = [contract for contract in contracts if contract.period == period]
            before, after = await self._read(period, contracts_of_period)
            for contract in contracts_of_period:
                names = [name for name in contract.customer.covered if name.service in self._services]
                self.changes += changes_of_customer(contract, names, before, after)
            if period in months:
                other_parts = {*before.parts(), *after.parts()} - parts_of_customers
                services = self._services.intersection(before.calculator.inventory.services)
                others: list[ServiceOrPart] = list(map(WholeService, services))
                others += [part for part in other_parts if part.service in self._services]
                self.changes += changes_of_services(period, others, before, after)
            self.runs += [run for run in self._runs_in(before) if clip([run], self._proposal.start, self._proposal.end)]

    async def _read(self, period: Period, contracts: Sequence[ContractPeriod]) -> tuple[Lines, Lines]:
        """Return a period's lines as they are, and as they would be."""
        proposal = self._proposal
        # A combined contract also needs those of its services that the proposal leaves as they are.
        combined = [each.customer for each in contracts if each.customer.is_combined]
        services = self._services.union(name.service for customer in combined for name in customer.covered)
        inventory = self._history.inventory_during(self._config.inventory, period.start, period.end)
        ledger = SelectedLedger(self._ledger, inventory, services)
        calculator = UptimeCalculator(inventory, self._record, self._now, await ledger.excluded_times())
        counted_until = min(period.end, ceil(self._now))
        await read_shares(calculator, ledger, period.start, counted_until)
        divided = services.intersection(divided_services(inventory))
        counts = await read_part_counts(ledger, calculator, divided, period.start, counted_until)
        volumes = await read_volumes(calculator, ledger, period, contracts)

        record = structs.replace(self._record, excluded=proposal.of_incidents, recorded_times=proposal.recorded_times)
        proposed = UptimeCalculator(inventory, record, self._now, proposal.of_ledger, calculator.shares)
        # The counts are shared with ``calculator``. A new excuse for only some parts also needs each part's failures.
        await add_excused_places(proposed, ledger, period.start - REACH_SECONDS, counted_until + REACH_SECONDS)
        return Lines(calculator, counts, volumes, period), Lines(proposed, counts, volumes, period)

    def _runs_in(self, lines: Lines) -> Iterator[Span]:
        """Yield the lasting runs of the services and of parts, as they would be without any excuse."""
        for service in self._services:
            for source in lines.calculator.traffic(service).sources.values():
                yield from source.lasting_runs(masks=[])
        for line in lines.counts.lines_with_many_failures():
            yield from lines.counts.lasting_runs(line)


def _months(start: float, end: float, zone: str) -> Iterator[Period]:
    at = start
    while at < end:
        month = Period.containing(at, "month", zone)
        yield month
        at = month.end


def _contracts(
    config: CfaConfig, history: TermsHistory, services: frozenset[str], start: float, end: float
) -> Iterator[ContractPeriod]:
    """Yield the periods that this time touches, for each customer of the services."""
    for customer in history.with_removed(config.customers):
        at = start
        while at < end:
            contract = period_at(customer, history, at, config.report_zone)
            if contract.has_begun and any(name.service in services for name in contract.customer.covered):
                yield contract
            at = contract.period.end

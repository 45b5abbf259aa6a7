"""Compute the reports of many customers, reading each period's counts only once (shell)."""

from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from math import ceil, inf

from cfa.config import CfaConfig
from cfa.contracts.volumes import Volumes
from cfa.reports.contracts.judging import empty_report, judged_by_contract
from cfa.reports.contracts.lines import Lines
from cfa.reports.contracts.periods import ContractPeriod, customers_in, period_at, periods_for
from cfa.reports.contracts.rows import customer_row, is_at_risk, worst_first
from cfa.reports.figures.retention import without_expired
from cfa.reports.generating.public import public_report
from cfa.reports.generating.selection import SelectedLedger
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import EXAMPLES, Period
from cfa.reports.model.report import Report
from cfa.services.ledgers import LedgerSource
from cfa.services.part_reading import add_part_counts, add_volumes
from cfa.services.reading import read_shares
from cfa.services.refusal_reading import read_tenant_gaps
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.earlier_record import record_until
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.requests.runs import SURROUNDING_SECONDS
from cfa.uptime.terms import TermsHistory
from fivenines_core.model.contracts import Sla
from fivenines_core.model.grouping import group_by
from fivenines_core.wire.api_customers import CustomerRow
from fivenines_core.wire.part import ServiceOrPart, parts_among

type ReadRecord = Callable[[float], Awaitable[UptimeRecord]]


async def record_for_contracts(
    config: CfaConfig, period: Period, read_record: ReadRecord, since: float = inf
) -> UptimeRecord:
    """Read the record that the customers' figures for a period need, and at least that from ``since`` on."""
    since = min(since, _record_needed_from([customer.sla for customer in config.customers], period))
    record = await read_record(since)
    # Only the record knows the contracts of that time. One that has changed or ended since may reach further back.
    history = TermsHistory(record.terms, config.inventory.renames)
    customers = customers_in(config.customers, history, period)
    needed_from = _record_needed_from([history.sla_at(each, period.end) for each in customers], period)
    return await read_record(needed_from) if needed_from < since else record


def _record_needed_from(slas: Sequence[Sla], period: Period) -> int:
    """Return the time from which the figures of these contracts for a period need the record. One may be yearly."""
    # This is the start of the earliest week, month, quarter or year of any contract that contains the period's start.
    # The keys of ``EXAMPLES`` are all units that a period can have.
    units = {"month", *(sla.every for sla in slas)}
    zones = {period.zone, *(sla.time_zone or period.zone for sla in slas)}
    start = min(
        Period.containing(period.start, unit, zone).start for unit in EXAMPLES if unit in units for zone in zones
    )
    # An outage that began before the period may be long enough to count.
    return start - ceil(max((sla.counting.min_outage_seconds for sla in slas), default=0))


async def read_lines(
    calculator: UptimeCalculator,
    ledger: LedgerSource,
    period: Period,
    names: Collection[ServiceOrPart],
    contracts: Collection[ContractPeriod] = (),
) -> Lines:
    """Read a period's counts of these services and parts. ``calculator`` must hold no counts yet.

    Some ``contracts`` need further counts, which :func:`read_volumes` reads. Only under a contract does a part have
    gaps of its own.
    """
    inventory = calculator.inventory
    selected = SelectedLedger(ledger, inventory, {name.service for name in names})
    until = min(period.end, ceil(calculator.at))
    await read_shares(calculator, selected, period.start, until)
    parts = set(parts_among(names))
    divided = {part.service for part in parts}.intersection(inventory.services)
    counts = PartCounts(divided, inventory.renames, only=parts)
    if divided:
        await add_part_counts(counts, selected, calculator, period.start, until)
    volumes = await read_volumes(calculator, selected, period, contracts)
    tenant_gaps = await read_tenant_gaps(
        counts, selected, calculator, parts if contracts else (), (period.start, period.end)
    )
    return Lines(calculator, counts, volumes, period, tenant_gaps)


async def read_volumes(
    calculator: UptimeCalculator, ledger: LedgerSource, period: Period, contracts: Iterable[ContractPeriod]
) -> Volumes:
    """Read all requests of the lines whose contracts count by the hour or by the period."""
    customers = [each.customer for each in contracts if each.customer.sla.counting.needs_healthy_counts]
    volumes = Volumes({name for customer in customers for name in customer.covered}, calculator.inventory.renames)
    until = min(period.end + SURROUNDING_SECONDS, calculator.at)
    await add_volumes(volumes, ledger, calculator, period.start - SURROUNDING_SECONDS, until)
    return volumes


@dataclass(frozen=True, slots=True)
class CustomerFigures:
    """Everything that customers' reports are computed from, except for the counts. It is pickled for a child process."""

    config: CfaConfig
    record: UptimeRecord
    now: float
    incidents: Sequence[ReportedIncident] = ()

    @property
    def history(self) -> TermsHistory:
        """The objectives and contracts, past and present."""
        return TermsHistory(self.record.terms, self.config.inventory.renames)

    async def reports(
        self, ledger: LedgerSource, contracts: Iterable[ContractPeriod]
    ) -> AsyncIterator[tuple[CustomerRow, Report]]:
        """Yield each customer's row and public report. This blocks the event loop. Raises ``FeedUnavailable``."""
        incidents = {incident.id: incident for incident in self.incidents}
        async for contract, lines in self.with_lines(ledger, contracts):
            empty = empty_report(contract, self.now)
            judged = judged_by_contract(empty, empty.covered, contract, lines, incidents)
            report = public_report(judged, self.config.supplier)
            yield customer_row(contract, report, lines), report

    async def with_lines(
        self, ledger: LedgerSource, contracts: Iterable[ContractPeriod]
    ) -> AsyncIterator[tuple[ContractPeriod, Lines]]:
        """Yield each contract with the services and parts of its period."""
        by_period = group_by(contracts, lambda contract: contract.period_to_read)
        exclusions = await ledger.excluded_times()
        record = without_expired(self.record, self.now)
        history = self.history
        for period, of_period in by_period.items():
            inventory = history.inventory_during(self.config.inventory, period.start, period.end)
            calculator = UptimeCalculator(inventory, record, self.now, exclusions)
            names = {name for contract in of_period for name in contract.customer.covered}
            lines = await read_lines(calculator, ledger, period, names, of_period)
            for contract in of_period:
                yield contract, lines

    async def rows(self, ledger: LedgerSource, asked: Period) -> list[CustomerRow]:
        """Return the list of all customers, the worst first."""
        contracts = periods_for(self.config.customers, self.history, asked, self.now)
        return sorted([row async for row, _ in self.reports(ledger, contracts)], key=worst_first)

    async def at_risk(self, ledger: LedgerSource, period: Period) -> list[CustomerRow]:
        """Return those who have missed or nearly missed their target. A week may end one month and begin the next.

        A month that goes on after the period is judged as it stood then, so that later days do not change the report.
        """
        at_the_end = replace(self, record=record_until(self.record, period.end), now=min(self.now, period.end))
        history = at_the_end.history
        customers = customers_in(self.config.customers, self.history, period)
        contracts = {
            period_at(customer, history, at, self.config.report_zone)
            for customer in customers
            for at in (period.start, min(period.end - 1, self.now))
        }
        begun = [contract for contract in contracts if contract.has_begun]
        ended = [contract for contract in begun if contract.period.end <= period.end]
        going_on = [contract for contract in begun if contract.period.end > period.end]
        rows = [row async for row, _ in self.reports(ledger, ended)]
        rows += [row async for row, _ in at_the_end.reports(ledger, going_on)]
        return sorted(filter(is_at_risk, rows), key=lambda row: (worst_first(row), row.end))

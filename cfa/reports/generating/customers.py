"""Compute the reports of many customers, reading each period's counts only once (shell)."""

from collections.abc import AsyncIterator, Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from math import ceil

from cfa.config import CfaConfig
from cfa.contracts.volumes import Volumes
from cfa.reports.contracts.judging import empty_report, judged_by_contract
from cfa.reports.contracts.lines import Lines
from cfa.reports.contracts.periods import ContractPeriod, is_customer_in, period_at, periods_for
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
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.earlier_record import record_until
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.requests.runs import SURROUNDING_SECONDS
from cfa.uptime.terms import TermsHistory
from fivenines_core.model.grouping import group_by
from fivenines_core.wire.api_customers import CustomerRow
from fivenines_core.wire.part import ServiceOrPart, parts_among


def record_needed_from(config: CfaConfig, period: Period) -> int:
    """Return the time from which the customers' figures for a period need the record. A contract may be yearly."""
    # This is the start of the earliest week, month, quarter or year of any contract that contains the period's start.
    # The keys of ``EXAMPLES`` are all units that a period can have.
    units = {"month", *(customer.sla.every for customer in config.customers)}
    zones = {period.zone, *(customer.sla.time_zone or period.zone for customer in config.customers)}
    start = min(
        Period.containing(period.start, unit, zone).start for unit in EXAMPLES if unit in units for zone in zones
    )
    # An outage that began before the period may be long enough to count.
    return start - ceil(max((each.sla.counting.min_outage_seconds for each in config.customers), default=0))


async def read_lines(
    calculator: UptimeCalculator,
    ledger: LedgerSource,
    period: Period,
    names: Collection[ServiceOrPart],
    contracts: Iterable[ContractPeriod] = (),
) -> Lines:
    """Read a period's counts of these services and parts. ``calculator`` must hold no counts yet.

    Some ``contracts`` need further counts, which :func:`read_volumes` reads.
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
    return Lines(calculator, counts, await read_volumes(calculator, selected, period, contracts), period)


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
        for period, of_period in by_period.items():
            inventory = self.history.config_at(self.config, period.end).inventory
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
        customers = [customer for customer in self.config.customers if is_customer_in(customer, period)]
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

"""Gather what the alarm engine contributes to one report, and compute the report from that and a ledger (shell)."""

from dataclasses import dataclass, field, replace

from msgspec import structs

from cfa.config import CfaConfig
from cfa.config.report import ReportConfig
from cfa.reports.generating.compute import compute_report, incidents_needed_from
from cfa.reports.generating.customers import ReadRecord, record_for_contracts
from cfa.reports.generating.readers import audience_of
from cfa.reports.generating.stored_incidents import load_incidents
from cfa.reports.model.audience import Audience
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from cfa.services.ledgers import LedgerSource
from cfa.state.database import EngineDatabase
from cfa.uptime.calculator import UptimeRecord
from fivenines_core.wire.deployment import RECENT_SECONDS
from fivenines_core.wire.totals import Totals


@dataclass(frozen=True, slots=True)
class Order:
    """Everything that one edition is computed from, except for the counts. It is pickled for the child process."""

    config: CfaConfig
    report: ReportConfig
    period: Period
    now: float
    incidents: list[ReportedIncident] | None = None
    record: UptimeRecord = field(default_factory=UptimeRecord)
    lacks_counts: bool = False
    """True if some of the period's counts are known to be unread or unstored. The report is then provisional."""

    def audience(self) -> Audience:
        """Return the report's readers, with what they may see. Raise ``ValueError`` for an unknown group."""
        return audience_of(self.report, self.period, self.config, self.record)

    async def compute(self, ledger: LedgerSource, counters: Totals | None = None) -> Report:
        """Compute the report, with only what its readers may see."""
        config = self.config.model_copy(update={"report": self.report, "reports": ()})
        report = await compute_report(
            config,
            self.period,
            ledger,
            self.incidents,
            self.now,
            counters=counters,
            record=self.record,
            audience=self.audience(),
        )
        return replace(report, provisional=True) if self.lacks_counts else report


async def with_engine_state(order: Order, database: EngineDatabase, read_record: ReadRecord) -> Order:
    """Add the running engine's incidents, its record of outages and the period's deployments."""
    period, since = order.period, incidents_needed_from(order.period, order.now)
    record = await record_for_contracts(order.config, period, read_record, since)
    incidents = await load_incidents(database, order.config.inventory, since, period.end, titled_from=period.start)
    services = order.config.inventory.services
    deployments = await database.run(database.deployments, services, period.start - RECENT_SECONDS, period.end)
    return replace(order, incidents=incidents, record=structs.replace(record, deployments=deployments))

"""List the parts that a report names, such as ``api/acme``, like services of their own (pure).

All tenants share their service's incidents. So a part's figures and times come from its own timeline, and an incident
adds only the updates that were addressed to the part.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, replace

from cfa.reports.figures.accounting import UPTIME_NOTES
from cfa.reports.figures.downtime import least_budget_first
from cfa.reports.figures.named_gaps import with_own_gaps
from cfa.reports.figures.retention import late_parts, missing_records
from cfa.reports.figures.unknown_notes import vouched_notes
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import SEALED_SECONDS
from cfa.reports.model.report import Report, ReportedDowntime, ServiceUptime
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.part_calculator import PartCalculator
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.service_gaps import unexplained_gaps
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import clip
from fivenines_core.wire.part import ServiceOrPart, WholeService


def add_named_parts(
    report: Report, calculator: UptimeCalculator, counts: PartCounts, incidents: Sequence[ReportedIncident]
) -> Report:
    """Return the report with the uptime and the downtime of each part that it names."""
    span = (report.start, report.end)
    calculators = {service: PartCalculator(calculator, counts, service, span) for service in counts.services}
    by_id = {incident.id: incident for incident in incidents}
    lines = list(report.uptime)
    titles = {str(part): line_title(part, report, calculator.inventory) for part in report.named_parts}
    # Any rows that the report already has for the named parts are replaced by those from the parts' timelines.
    rows = [row for row in report.downtime if row.service not in titles]
    exclusions = [row for row in report.exclusions if row.service not in titles]
    for part in report.named_parts:
        parts = calculators[part.service]
        timeline = parts.timeline(part.name)
        objective = calculator.inventory.services[part.service].objective
        figures = timeline.uptime(*span, objective)
        line = ServiceUptime(
            **asdict(figures),
            service=str(part),
            objective=objective,
            planned=tuple(clip(timeline.planned, *span)),
            has_requests=parts.has_requests(part.name),
        )
        lines.append(
            with_own_gaps(line, unexplained_gaps(calculator, timeline, span, report.time_zone), timeline.watched)
        )
        rows += own_rows(part, timeline.rows(*span), by_id)
        exclusions += [replace(row, service=str(part)) for row in timeline.exclusions(*span)]
    missing = (
        *report.missing,
        *missing_records(calculator, counts.services, report.span),
        *vouched_notes(counts.services, calculator, report.span),
        *late_parts(counts, report.named_parts, report.span),
    )
    notes = UPTIME_NOTES if report.has_only_parts else (*UPTIME_NOTES, *report.accounting)
    return replace(
        report,
        uptime=tuple(sorted(lines, key=least_budget_first)),
        downtime=tuple(rows),
        exclusions=tuple(exclusions),
        titles=report.titles | titles,
        accounting=tuple(dict.fromkeys(notes)),
        missing=tuple(dict.fromkeys(missing)),
        provisional=report.provisional or calculator.at < report.end + SEALED_SECONDS,
    )


def own_rows(
    name: ServiceOrPart, rows: Sequence[DowntimeRow], incidents: Mapping[str, ReportedIncident]
) -> Iterator[ReportedDowntime]:
    """Yield the rows of a service or part, with nothing of their incidents but the updates that were addressed to it."""
    for row in rows:
        yield own_row(name, row, [row.incident] if row.incident else [], incidents)


def own_row(
    name: ServiceOrPart, row: DowntimeRow, incident_ids: Sequence[str], incidents: Mapping[str, ReportedIncident]
) -> ReportedDowntime:
    """Return one such row, with the updates of all the incidents that it belongs to."""
    # An incident that was folded gives way to the broader one. If several were folded into that, it is taken once.
    by_id: dict[str, ReportedIncident] = {}
    for incident_id in incident_ids:
        if incident_id in incidents:
            incident = incidents[incident_id]
            incident = incidents.get(incident.folded_into or "", incident)
            by_id[incident.id] = incident
    updates = tuple(update for incident in by_id.values() for update in incident.updates_for(name))
    return replace(ReportedDowntime(**asdict(row)), service=str(name), incident=None, parts=(), updates=updates)


def line_title(line: ServiceOrPart, report: Report, inventory: Inventory) -> str:
    """Return the service's title. A part's name is added where a reader could take it for another line."""
    title = inventory.title_of(line.service)
    if isinstance(line, WholeService):
        return title
    of_same_service = [other for other in report.covered if other.service == line.service]
    if report.public and len(of_same_service) == 1:
        return title
    return f"{title} ({line.name})"

"""Make the report for customers. A field is private unless :mod:`cfa.reports.model.public_fields` names it (pure)."""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any

from cfa.config.supplier import Supplier
from cfa.reports.generating.public_rule import brief_rule, exact_rule
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.public_fields import DOWNTIME_FIELDS, EXCLUSION_FIELDS, PLACEHOLDERS, REPORT_FIELDS
from cfa.reports.model.report import Report, ReportedDowntime, ServiceUptime
from cfa.uptime.timeline import ExclusionRow
from fivenines_core.wire.part import Part


def public_report(report: Report, supplier: Supplier) -> Report:
    """Return the services' figures, the times of their outages, and the updates that were addressed to them."""
    uptime = tuple(_public_line(line) for line in report.uptime if not line.removed)
    names = {each.service for line in uptime for each in (line, *line.members)}
    parts = {each.service for line in uptime for each in line.single_lines if isinstance(each.about, Part)}
    # Totals of requests are shown only for the real services that have no uptime.
    skipped = {*(line.service for line in report.single_lines), *report.names_from_data}
    totals = tuple(line for line in report.totals if line.scope_kind == "service" and line.scope not in skipped)
    listed = {*names, *report.jobs, *(line.scope for line in totals)}
    incidents = {incident.id: incident for incident in report.incidents}
    shown = replace(
        report,
        public=True,
        titles={name: title for name, title in report.titles.items() if name in listed},
        uptime=uptime,
        downtime=tuple(_public_row(row, incidents, parts) for row in report.downtime if row.service in names),
        exclusions=tuple(
            ExclusionRow(**_values(row, EXCLUSION_FIELDS)) for row in report.exclusions if row.service in names
        ),
        totals=totals,
        jobs=dict.fromkeys(report.jobs),  # their names, without their schedules
        supplier=supplier.name,
        supplier_contact=supplier.contact,
        supplier_note=supplier.note,
        accounting=tuple(exact_rule(report)),
        rule=" ".join(brief_rule(report)) if report.contract else "",
    )
    return Report(**_values(shown, REPORT_FIELDS), **PLACEHOLDERS)


def _public_line(line: ServiceUptime) -> ServiceUptime:
    """Keep only a part's failed requests. Those of a whole service would tell a customer how busy the others are."""
    if line.members:
        return replace(line, members=tuple(map(_public_line, line.members)))
    return line if isinstance(line.about, Part) else replace(line, failed_requests=None)


def _public_row(
    row: ReportedDowntime, incidents: Mapping[str, ReportedIncident], parts: Collection[str]
) -> ReportedDowntime:
    # A whole service's row has all updates of its incident. A part's row has no incident, and only its own updates.
    if incident := incidents.get(row.incident or ""):
        row = replace(row, updates=incident.updates_for(row.about))
    if row.service not in parts:
        row = replace(row, failed_requests=None)
    return ReportedDowntime(**_values(row, DOWNTIME_FIELDS))


def _values(source: object, names: Iterable[str]) -> dict[str, Any]:
    return {name: getattr(source, name) for name in names}

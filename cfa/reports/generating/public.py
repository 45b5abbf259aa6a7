"""Make the report for customers. A field is private unless :mod:`cfa.reports.model.public_fields` names it (pure)."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from cfa.contracts import method
from cfa.reports.figures.accounting import DOWNTIME_NOTES, ONLY_FAILURES_NOTE
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.public_fields import DOWNTIME_FIELDS, EXCLUSION_FIELDS, PLACEHOLDERS, REPORT_FIELDS
from cfa.reports.model.report import Downtime, Report, ServiceUptime
from cfa.uptime.timeline import ExclusionRow
from fivenines_core.model.contracts import Counting
from fivenines_core.model.formatting import join_names
from fivenines_core.model.status_page import is_part


def public_report(report: Report) -> Report:
    """Return the services' figures, the times of their outages, and the updates that were addressed to them."""
    uptime = tuple(replace(line, failed_requests=_own_failures(line)) for line in report.uptime if not line.removed)
    names = {line.service for line in uptime}
    skipped = {*(line.service for line in report.uptime), *report.names_from_data}
    totals = tuple(line for line in report.totals if line.scope_kind == "service" and line.scope not in skipped)
    listed = {*names, *report.jobs, *(line.scope for line in totals)}
    incidents = {incident.id: incident for incident in report.incidents}
    shown = replace(
        report,
        public=True,
        titles={name: title for name, title in report.titles.items() if name in listed},
        uptime=uptime,
        downtime=tuple(_public_row(row, incidents) for row in report.downtime if row.service in names),
        exclusions=tuple(
            ExclusionRow(**_values(row, EXCLUSION_FIELDS)) for row in report.exclusions if row.service in names
        ),
        totals=totals,
        jobs=dict.fromkeys(report.jobs),
        accounting=tuple(_method(report)),
    )
    return Report(**_values(shown, REPORT_FIELDS), **PLACEHOLDERS)


def _method(report: Report) -> Iterator[str]:
    """Yield the sentences that say how the figures were counted."""
    counting = report.contract.counting if report.contract else Counting()
    if report.contract:
        yield from report.contract.failure_rules
    has_recorded = _has_recorded_downtime(report)
    if has_recorded:
        yield method.RECORDED
    if counting.interval:
        sources = {source for line in report.uptime for source in line.uptime_from}
        yield from method.interval_rule(counting, sources, has_recorded=has_recorded)
    else:
        yield from _own_rule(counting)
    first_day = report.span.local(report.start).date()
    last_day = report.span.local(report.end - 1).date()
    holidays = [day for day in counting.holidays if first_day <= day <= last_day]
    yield from method.limits(counting, report.counted_seconds, holidays, report.time_zone)
    goal = "target" if report.contract else "objective"
    yield (
        f"The {goal} is missed if the downtime exceeds the time that it allows in the whole period, and is "
        "otherwise met, provided that at least 90 % of the period was watched."
    )
    if not counting.interval and counting.uptime_from != ("checks",):
        yield ONLY_FAILURES_NOTE


def _has_recorded_downtime(report: Report) -> bool:
    # Under a contract by intervals, a record may be part of an incident's row. Then only the proof names it.
    return any(row.kind == "recorded" for row in report.downtime) or any(proof.recorded for proof in report.proof)


def _own_rule(counting: Counting) -> Iterator[str]:
    if counting.uptime_from == ("checks",):
        yield f"{method.BY_CHECKS} Planned work and exclusions do not count."
    else:
        yield from DOWNTIME_NOTES
        if counting.uptime_from:
            yield f"Of these sources, this contract counts {join_names(counting.uptime_from)}."
    yield "Uptime is the share of the watched time without downtime; time that was not watched is neither up nor down."


def _public_row(row: Downtime, incidents: Mapping[str, ReportedIncident]) -> Downtime:
    # A whole service's row has all updates of its incident. A part's row has no incident, and only its own updates.
    if incident := incidents.get(row.incident or ""):
        row = replace(row, updates=incident.updates_for(row.service))
    row = replace(row, failed_requests=_own_failures(row))
    return Downtime(**_values(row, DOWNTIME_FIELDS))


def _own_failures(figures: ServiceUptime | Downtime) -> int | None:
    """Return a part's failed requests. Those of a whole service would tell a customer how busy the others are."""
    return figures.failed_requests if is_part(figures.service) else None


def _values(source: object, names: Iterable[str]) -> dict[str, Any]:
    return {name: getattr(source, name) for name in names}

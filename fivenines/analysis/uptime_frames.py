"""Turn the services' timelines into data frames (pure).

Each table of columns maps a column's name to its type. The name is also that of the attribute that holds its value.
"""

from collections.abc import Mapping
from itertools import pairwise

import pandas as pd

from cfa.reports.figures.summary import ObjectiveOf
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.part_calculator import PartUptime
from cfa.uptime.past_timelines import timeline_by_end
from cfa.uptime.terms import TermsHistory
from fivenines.analysis.frames import PERIOD_FORMATS, typed_frame
from fivenines_core.model.spans import Span, length
from fivenines_core.wire.api_customers import CustomerRow

UPTIME_COLUMNS = {
    "uptime": "float64",
    "uptime_verdict": "string",
    "downtime_seconds": "float64",
    "downtime_allowed_seconds": "float64",
    "downtime_budget_remaining": "float64",
    "watched_seconds": "float64",
    "planned_seconds": "float64",
    "planned_downtime_seconds": "float64",
    "uptime_estimated": "bool",
    "excluded_downtime_seconds": "float64",
    "estimated_downtime_seconds": "float64",
    "failed_requests": "int64",
    "has_only_failures": "bool",
    "most_downtime_seconds": "float64",
}
PART_COLUMNS = {
    "service": "string",
    "label": "string",
    "part": "string",
    "objective": "float64",
    "requests": "int64",
    "failed_requests": "int64",
    **UPTIME_COLUMNS,
}
DOWNTIME_COLUMNS = {
    "service": "string",
    "kind": "string",
    "began_at": "time",
    "ended_at": "time",
    "downtime_seconds": "float64",
    "planned_downtime_seconds": "float64",
    "incident": "string",
    "summary": "string",
    "is_ongoing": "bool",
    "seen_by": "object",
    "excluded_downtime_seconds": "float64",
    "estimated_downtime_seconds": "float64",
    "failed_requests": "int64",
    "public_reason": "string",
}
CONTRACT_COLUMNS = {
    "title": "string",
    "sla": "string",
    "target": "float64",
    "period": "string",
    "start": "time",
    "end": "time",
}
LINE_COLUMNS = {
    "service": "string",
    "uptime": "float64",
    "uptime_verdict": "string",
    "uptime_estimated": "bool",
    "downtime_seconds": "float64",
    "downtime_allowed_seconds": "float64",
    "time_left_seconds": "float64",
    "watched_seconds": "float64",
    "planned_downtime_seconds": "float64",
    "excluded_downtime_seconds": "float64",
    "credit_percent": "float64",
    "credit_is_minimum": "bool",
    "credit_rests_on_estimate": "bool",
    "lacks_requests": "bool",
    "estimated_downtime_seconds": "float64",
    "failed_requests": "Int64",
    "has_only_failures": "bool",
    "credit_days": "float64",
    "requests": "Int64",
    "most_downtime_seconds": "float64",
}
PROOF_COLUMNS = {
    "service": "string",
    "start": "time",
    "seconds": "int64",
    "requests": "float64",
    "failed_requests": "float64",
    "excused_requests": "float64",
    "checks_seconds": "float64",
    "servers_seconds": "float64",
    "clients_seconds": "float64",
    "excuse": "string",
    "is_counted": "bool",
    "downtime_seconds": "float64",
    "recorded": "string",
}


def steps_of(start: float, end: float, every: str | None, zone: str) -> list[Span]:
    """Split a time at the local days, weeks or months."""
    if every is None:
        return [(start, end)]
    if every not in PERIOD_FORMATS:
        raise ValueError(f"every cannot be {every!r}: choose from {', '.join(PERIOD_FORMATS)}")
    # The week itself is not used, only its method that converts a time to the zone.
    to_local = Period.week_of(start, zone).local
    edges = [start]
    while edges[-1] < end:
        period_name = to_local(edges[-1]).strftime(PERIOD_FORMATS[every])  # such as "2026-W47"
        edges.append(min(end, Period.parse(period_name, zone).end))
    return list(pairwise(edges))


def uptime_frame(
    calculator: UptimeCalculator, objectives_by_step: Mapping[Span, ObjectiveOf], zone: str
) -> pd.DataFrame:
    """Return a row for each service and step. A service that is not configured has rows only where it was watched."""
    rows = []
    history = TermsHistory(calculator.record.terms, calculator.inventory.renames)
    for service in calculator.services():
        timeline_at = timeline_by_end(calculator, history, service)
        for (start, end), objective_of in objectives_by_step.items():
            objective = objective_of("service", service)
            figures = timeline_at(end).uptime(start, end, objective)
            if figures.watched_seconds or calculator.inventory.is_configured(service):
                rows.append([start, service, objective, *(getattr(figures, name) for name in UPTIME_COLUMNS)])
    columns = {"start": "time", "service": "string", "objective": "float64"} | UPTIME_COLUMNS
    return typed_frame(rows, columns, zone).sort_values(["start", "service"], ignore_index=True)


def part_frame(by_start: dict[float, list[PartUptime]], zone: str) -> pd.DataFrame:
    """Return a row for each part and step."""
    rows = [
        [start, *(getattr(line, name) for name in PART_COLUMNS)] for start, lines in by_start.items() for line in lines
    ]
    return typed_frame(rows, {"start": "time"} | PART_COLUMNS, zone)


def customer_frame(customers: list[CustomerRow], zone: str) -> pd.DataFrame:
    """Return a row for each service or part of each customer, or one for all under a combined contract."""
    rows = []
    for customer in customers:
        contract = [getattr(customer, name) for name in CONTRACT_COLUMNS]
        silence = customer.longest_silence
        silent_seconds = silence.end - silence.start if silence else None
        for line in customer.lines:
            figures = [getattr(line, name) for name in LINE_COLUMNS]
            runs = [run.end - run.start for each in line.single_lines if (run := each.uncounted_run)]
            doubts = [length(line.gaps), max(runs, default=None), any(each.has_open_run for each in line.single_lines)]
            rows.append([customer.name, *contract, *figures, customer.time_zone, silent_seconds, *doubts])
    columns = {"customer": "string"} | CONTRACT_COLUMNS | LINE_COLUMNS
    columns |= {"time_zone": "string", "longest_silence_seconds": "float64"}
    columns |= {"gap_seconds": "float64", "uncounted_run_seconds": "float64", "has_open_run": "bool"}
    return typed_frame(rows, columns, zone)


def proof_frame(report: Report) -> pd.DataFrame:
    """Return the rows that add up to the downtime of each line of a customer's report."""
    rows = [[getattr(row, name) for name in PROOF_COLUMNS] for row in report.proof_rows]
    return typed_frame(rows, PROOF_COLUMNS, report.time_zone)


def downtime_frame(calculator: UptimeCalculator, start: float, end: float, zone: str) -> pd.DataFrame:
    """Return the rows that add up to each service's downtime, oldest first."""
    rows = [
        [getattr(row, name) for name in DOWNTIME_COLUMNS]
        for service in calculator.services()
        for row in calculator.timeline(service).rows(start, end)
    ]
    return typed_frame(rows, DOWNTIME_COLUMNS, zone).sort_values(["began_at", "service"], ignore_index=True)

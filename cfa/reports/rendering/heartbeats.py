"""Summarise the jobs that report by heartbeat. They have incidents, but no probes to count (pure)."""

from typing import NamedTuple

from cfa.reports.model.incidents import Outage, ReportedIncident
from cfa.reports.model.report import Report
from fivenines_core.model.formatting import plural


class JobLine(NamedTuple):
    """One job in the report. ``outcome`` counts its runs, or its ``outages`` if the runs are not known."""

    title: str
    schedule: str
    outcome: str
    outages: list[tuple[ReportedIncident, Outage]]
    has_failed: bool


def job_lines(report: Report) -> list[JobLine]:
    """Return a line for each job, those with the most incidents first."""
    lines = []
    runs = {line.service: line for line in report.runs if line.runs}
    for name, schedule in report.jobs.items():
        outages = [
            (incident, outage)
            for incident in report.incidents
            if incident.is_job
            for outage in incident.outages_of(name)
        ]
        outcome = plural(len(outages), "incident") if outages else "no recorded incident"
        has_failed = bool(outages)
        if name in runs:
            has_failed |= runs[name].runs_on_time < runs[name].runs
            outcome = f"{runs[name].runs_on_time:,} of {plural(runs[name].runs, 'run')} on time"
        elif not report.incidents_known:
            outcome = "not known"
        lines.append(JobLine(report.title_of(name), schedule or "", outcome, outages, has_failed))
    return sorted(lines, key=lambda line: (-len(line.outages), line.title))


def jobs_outcome(report: Report) -> str:
    """Summarise all jobs in a few words; "" if there are none, or their incidents are not known."""
    if report.public and (runs := sum(line.runs for line in report.runs)):
        return f"{sum(line.runs_on_time for line in report.runs):,} of {plural(runs, 'job run')} on time"
    lines = job_lines(report) if report.incidents_known else []
    if len(lines) <= 1:
        return f"the job {lines[0].title} had {lines[0].outcome}" if lines else ""
    failed = sum(bool(line.outages) for line in lines)
    return f"{failed or 'none'} of {len(lines):,} jobs had a recorded incident"

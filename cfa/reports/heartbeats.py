"""Summarise the jobs that report by heartbeat. They have incidents, but no probes to count (pure)."""

from typing import NamedTuple

from cfa.reports import wording
from cfa.reports.incidents import Outage, ReportedIncident
from cfa.reports.model import Report


class JobLine(NamedTuple):
    """One job in the report. ``outcome`` counts its ``outages``."""

    title: str
    schedule: str
    outcome: str
    outages: list[tuple[ReportedIncident, Outage]]


def job_lines(report: Report) -> list[JobLine]:
    """Return a line for each job, those with the most incidents first."""
    lines = []
    for name, schedule in report.jobs.items():
        outages = [
            (incident, outage)
            for incident in report.incidents
            if incident.is_job
            for outage in incident.outages_of(name)
        ]
        outcome = wording.counted(len(outages), "incident") if outages else "no recorded incident"
        lines.append(
            JobLine(report.title_of(name), schedule, outcome if report.incidents_known else "not known", outages)
        )
    return sorted(lines, key=lambda line: (-len(line.outages), line.title))


def jobs_outcome(report: Report) -> str:
    """Summarise all jobs in a few words; "" if there are none, or their incidents are not known."""
    lines = job_lines(report) if report.incidents_known else []
    if len(lines) <= 1:
        return f"the job {lines[0].title} had {lines[0].outcome}" if lines else ""
    failed = sum(bool(line.outages) for line in lines)
    return f"{failed or 'none'} of {len(lines):,} jobs had a recorded incident"

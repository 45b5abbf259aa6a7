"""Word the internal report's lists: the outlook, exclusions, incidents without downtime and other notes (pure)."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from cfa.reports.model.report import Report
from cfa.reports.rendering import trend_wording, wording
from cfa.reports.rendering.accounts import Account
from cfa.reports.rendering.heartbeats import job_lines
from cfa.reports.rendering.part_lines import named_parts_lines
from cfa.uptime.timeline import ExclusionRow
from fivenines_core.wire.title import without_name


class Listing(NamedTuple):
    """Labelled lines under a heading."""

    heading: str
    lines: Sequence[tuple[str, str]]


def build_listings(report: Report, accounts: Sequence[Account], most: int) -> list[Listing]:
    """Return the lists that have any lines. One that is cut ends with where to find the rest."""
    hit_hardest = [(account.title, account.hit_hardest) for account in accounts if account.hit_hardest]
    exclusions = [_exclusion(row, report) for row in report.exclusions]
    listings = (
        Listing("Hit harder than average", _cut(hit_hardest, most, "parts")),
        Listing("Incidents without downtime", _cut(list(_without_downtime(accounts, report)), most, "outages")),
        Listing("Excluded, and not counted", _cut(exclusions, most, "exclusions")),
        Listing("Also of note", [(label, text) for label, text in _notes(report) if text]),
        Listing("Outlook", list(_outlook(report))[:most]),
    )
    return [listing for listing in listings if listing.lines]


def _cut(lines: list[tuple[str, str]], most: int, table: str) -> list[tuple[str, str]]:
    if rest := lines[most:]:
        return [*lines[:most], (f"{len(rest):,} more", f"see the table “{table}”.")]
    return lines


def _without_downtime(accounts: Sequence[Account], report: Report) -> Iterator[tuple[str, str]]:
    for account in accounts:
        for incident, outage in account.others:
            when = f"{report.span.format_time(outage.began_at)}, {wording.duration(outage.duration_seconds)}"
            what = without_name(account.title, incident.title_during(outage))
            kind = "alert" if incident.severity == "page" else "warning"
            yield f"{account.title}, {kind}", f"{what} ({when})" + "".join(f" “{note}”" for note in incident.notes)


def _notes(report: Report) -> Iterator[tuple[str, str]]:
    yield from named_parts_lines(report)
    yield "Planned work", wording.some(_planned(report))
    excused = (line for line in report.uptime if line.planned_downtime_seconds)
    phrases = (f"{report.title_of(line.service)} {wording.exact(line.planned_downtime_seconds)}" for line in excused)
    yield "Down during planned work, and not counted", wording.some(phrases)
    jobs = (f"{job.title} ({job.outcome})" for job in job_lines(report) if not job.has_failed)
    yield "Scheduled jobs", wording.some(jobs)


def _planned(report: Report) -> Iterator[str]:
    services = defaultdict(list)
    for line in report.uptime:
        if spans := line.planned:
            when = f"in {len(spans):,} windows" if len(spans) > 1 else f"from {report.span.format_time(spans[0][0])}"
            services[f"{wording.exact(line.planned_seconds)} {when}"].append(report.title_of(line.service))
    return (f"{work} ({wording.some(titles)})" for work, titles in services.items())


def _outlook(report: Report) -> Iterator[tuple[str, str]]:
    """Yield the services whose allowed downtime of 30 days is running out, or that fail at the same hour every week."""
    if (trends := report.trends) is None:
        return
    titles = defaultdict(list)  # services that have had the same outage have the same outlook, and share a line
    for trend in trends.services:
        if trend.removed:
            continue
        if trend.shown_budget.state in ("runs_out", "spent"):
            allowance = "downtime" if trend.has_uptime else "failures"
            titles[f"{allowance} still allowed", trend_wording.forecast(trend, trends)].append(trend.title)
        if hours := trend_wording.recurring_hours(trend):
            titles["when it fails", hours].append(trend.title)
    for (topic, text), of_services in titles.items():
        yield f"{wording.some(of_services)}, {topic}", text


def _exclusion(row: ExclusionRow, report: Report) -> tuple[str, str]:
    text = wording.exact(row.downtime_seconds)
    if row.incident:
        text += f" of incident {row.incident}"
    if row.by:
        text += f", excluded by {row.by}"
    if row.reason:
        text += f": “{row.reason}”"
    if row.public_reason:
        text += f" (customers read “{row.public_reason}”)"
    return f"{report.title_of(row.service)}, {report.span.format_time(row.began_at)}", text

"""Word the internal report's lists: the outlook, exclusions, parts' recorded downtime and other notes (pure)."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from cfa.reports.model.report import Report, ReportedDowntime
from cfa.reports.rendering import trend_wording, wording
from cfa.reports.rendering.heartbeats import job_lines
from cfa.reports.rendering.part_lines import named_parts_lines, some_parts
from cfa.uptime.timeline import ExclusionRow
from fivenines_core.model.part_wording import common_label, plural_label


class Listing(NamedTuple):
    """Labelled lines under a heading."""

    heading: str
    lines: Sequence[tuple[str, str]]


def build_listings(report: Report, most: int) -> list[Listing]:
    """Return the lists that have any lines. One that is cut ends with where to find the rest."""
    exclusions = [_exclusion(row, report) for row in report.exclusions[:most]]
    if more := len(report.exclusions) - len(exclusions):
        exclusions.append((f"{more:,} more", "see the table “exclusions”."))
    recorded = list(_recorded_for_parts(report))
    if more := len(recorded[most:]):
        recorded[most:] = [(f"{more:,} more", "see the table “outages”.")]
    parts = plural_label(wording.part_noun(common_label(line.label for line in report.parts)))
    listings = (
        Listing(f"Downtime recorded for single {parts}", recorded),
        Listing("Excluded, and not counted", exclusions),
        Listing("Also of note", [(label, text) for label, text in _notes(report) if text]),
        Listing("Outlook", list(_outlook(report))[:most]),
    )
    return [listing for listing in listings if listing.lines]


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
    for trend in trends.services:
        if trend.removed:
            continue
        if trend.shown_budget.state in ("runs_out", "spent"):
            allowance = "downtime" if trend.has_uptime else "failures"
            yield f"{trend.title}, {allowance} still allowed", trend_wording.forecast(trend, trends)
        if hours := trend_wording.recurring_hours(trend):
            yield f"{trend.title}, when it fails", hours


def _recorded_for_parts(report: Report) -> Iterator[tuple[str, str]]:
    """Yield lines on the downtime that operators have recorded for single parts, which is in no service's figures.

    If one record cost several parts the same downtime, they share a line.
    """
    with_own_rows = {line.service for line in report.uptime}
    parts: dict[ReportedDowntime, list[str]] = defaultdict(list)
    for row in report.downtime:
        if row.service not in with_own_rows and row.downtime_seconds:
            # Without the part's name and its own failures, the rows of such parts are equal, and so are one key.
            of_service = replace(row, service=row.about.service, failed_requests=None)
            parts[of_service].append(row.about.name)
    for row in sorted(parts, key=lambda row: row.began_at):
        text = f"{wording.exact(row.downtime_seconds)} for {some_parts(row.service, parts[row], report)}, {row.summary}"
        yield _labelled(row, text, report)


def _exclusion(row: ExclusionRow, report: Report) -> tuple[str, str]:
    text = wording.exact(row.downtime_seconds)
    if row.incident:
        text += f" of incident {row.incident}"
    if row.by:
        text += f", excluded by {row.by}"
    if row.reason:
        text += f": “{row.reason}”"
    return _labelled(row, text, report)


def _labelled(row: ReportedDowntime | ExclusionRow, text: str, report: Report) -> tuple[str, str]:
    if row.public_reason:
        text += f" (customers read “{row.public_reason}”)"
    return f"{report.title_of(row.service)}, {report.span.format_time(row.began_at)}", text

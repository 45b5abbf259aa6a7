"""Word the summary with which the mail, the page and the PDF begin: the cost, what was missed, and what is unknown (pure).

The templates put the largest events (:mod:`cfa.reports.rendering.events`) between its headline and these answers.
"""

from collections.abc import Iterator, Sequence
from math import floor
from typing import NamedTuple

from cfa.reports.model.report import Report, ServiceUptime
from cfa.reports.rendering import layout, wording
from cfa.reports.rendering.customer_tables import (
    credit_lines,
    customer_doubt_lines,
    missed_customer_lines,
)
from cfa.reports.rendering.gaps import gap_lines
from cfa.reports.rendering.heartbeats import job_lines
from cfa.reports.rendering.kind_wording import rests_on
from cfa.reports.rendering.part_lines import basis_of_part, missed_parts_lines
from cfa.reports.rendering.tables import Tone
from cfa.reports.rendering.wording import MAX_PHRASES, some
from fivenines_core.model import unknown_wording, uptime_wording
from fivenines_core.model.formatting import join_names, list_first, objective_percent, plural
from fivenines_core.model.spans import length

MAX_MISSED = 5
NOTABLE_UNKNOWN_SECONDS = 60
"""Less unknown time is named only if it leaves a verdict open."""


class Answer(NamedTuple):
    """One of the summary's three parts. Each line has a label, which may be empty, and a text."""

    heading: str
    lines: Sequence[tuple[str, str]]
    tone: Tone


class Overview(NamedTuple):
    """The summary of a report. Its lists are cut, so that it fits a phone's screen."""

    headline: str
    answers: Sequence[Answer]


def build_overview(report: Report) -> Overview:
    """Return the summary of a report."""
    services = [line for line in report.uptime if not line.removed]
    missed = list(_missed(services, report))
    costs = list(_costs(report))
    unknown = list(_unknown(services, report))
    nothing_missed = "Nothing, as far as is known." if unknown else "Nothing."
    answers = (
        Answer("What it cost", costs, "unobserved"),
        Answer("What was missed", missed or [("", nothing_missed)], _tone_of_misses(missed, unknown)),
        Answer(
            "What is unknown",
            unknown or [("", "Nothing that could change a service's result.")],
            "not_enough_evidence" if unknown else "unobserved",
        ),
    )
    return Overview(_headline(services, report), [answer for answer in answers if answer.lines])


def _tone_of_misses(missed: Sequence[object], unknown: Sequence[object]) -> Tone:
    if missed:
        return "breach"
    return "unobserved" if unknown else "ok"


def _headline(services: Sequence[ServiceUptime], report: Report) -> str:
    """Lead with the services that missed. Without any, the verdicts come with all that casts doubt on them."""
    lines = [line for line in services if line.uptime_verdict == "missed"]
    missed = [report.title_of(line.service) for line in lines]
    if not missed or layout.counts_requests(report):
        return f"{layout.verdicts(report)}."
    who = join_names(missed) if len(missed) <= MAX_PHRASES else f"{len(missed):,} of {len(services):,} services"
    if len(missed) > 1:
        return f"{who} missed their objective."
    if basis := rests_on(lines[0], report):
        return f"{who} missed its objective. The service's result rests on {basis}."
    return f"{who} missed its objective."


def _missed(services: Sequence[ServiceUptime], report: Report) -> Iterator[tuple[str, str]]:
    missed = [line for line in services if line.uptime_verdict == "missed"]
    if len(missed) > MAX_PHRASES:
        yield (
            "Our own uptime objectives",
            f"{list_first([report.title_of(line.service) for line in missed], MAX_MISSED)}.",
        )
    else:
        for line in missed:
            figure = wording.uptime(line, line.objective)
            if not line.has_only_failures:
                figure += " uptime"
            yield report.title_of(line.service), f"{figure}; its objective is {objective_percent(line.objective)}."

    if breached := [line for line in layout.judged_by_requests(report) if line.verdict == "breach"]:
        yield "Too many failed requests", f"{some(report.title_of(line.scope) for line in breached)}."
    yield from missed_parts_lines(report, explained=[line.service for line in missed])
    yield from missed_customer_lines(report)

    # Keep one line for each scope. Reversing makes its first line the one that stays in the dictionary.
    slow = {line.scope: line for line in reversed(report.latency) if line.verdict == "breach"}
    if shares := [f"{report.title_of(scope)} ({wording.share_in_time(line)})" for scope, line in slow.items()]:
        yield "Too slow", f"{some(shares)}."
    if jobs := [f"{job.title} ({job.outcome})" for job in job_lines(report) if job.has_failed]:
        yield "Scheduled jobs", f"{some(jobs)}."


def _costs(report: Report) -> Iterator[tuple[str, str]]:
    down = [line for line in report.uptime if line.downtime_seconds]
    if len(down) > MAX_PHRASES:
        yield "Downtime", _downtime_of_many(down, report)
    elif down:
        yield "Downtime", f"{some(_downtime(line, report) for line in down)}."
    elif any(line.downtime_seconds for line in report.parts):
        yield "Downtime", "none for a service as a whole."
    elif any(line.watched_seconds for line in report.uptime):
        yield "Downtime", "none was seen."
    if excluded := [line for line in report.uptime if line.excluded_downtime_seconds]:
        phrases = (
            f"{wording.exact(line.excluded_downtime_seconds)} ({report.title_of(line.service)})" for line in excluded
        )
        yield "Excluded", f"{some(phrases)}, which is not counted."

    totals = layout.judged_by_requests(report)
    if failed := [f"{report.title_of(line.scope)} {line.bad:,} of {line.n:,}" for line in totals if line.bad]:
        yield "Failed requests", f"{some(failed)}."
    yield from credit_lines(report)


def _downtime(line: ServiceUptime, report: Report) -> str:
    remark = "since removed" if line.removed else f"{wording.allowed(line)} allowed"
    return f"{report.title_of(line.service)} {wording.downtime_in_brief(line)} ({remark})"


def _downtime_of_many(down: Sequence[ServiceUptime], report: Report) -> str:
    """Sum up the services that missed, which may all have had the same outage, and count the others."""
    missed = [line for line in down if line.uptime_verdict == "missed" and not line.removed]
    if len(missed) > MAX_PHRASES:
        seconds = wording.seconds_between(round(line.downtime_seconds or 0) for line in missed)
        allowed = wording.seconds_between(floor(line.downtime_allowed_seconds or 0) for line in missed)
        text = f"{seconds} for each of {len(missed):,} services ({allowed} allowed)."
        others = [line for line in down if line.uptime_verdict != "missed" or line.removed]
    else:
        text = f"{some(_downtime(line, report) for line in down[:MAX_PHRASES])}."
        others = list(down[MAX_PHRASES:])
    if not others:
        return text
    longest = wording.downtime_in_brief(max(others, key=lambda line: line.downtime_seconds or 0))
    return f"{text} {plural(len(others), 'other service')} had up to {longest}."


def _unknown(services: Sequence[ServiceUptime], report: Report) -> Iterator[tuple[str, str]]:
    if not (services or report.totals or report.jobs):
        yield "Not watched", "there is no data on any service."
    yield from gap_lines(report)
    yield from _unknown_times(services, report)
    if estimated := [_estimate(line, report) for line in services if line.uptime_estimated]:
        yield "Downtime that is not exact", f"{some(estimated)}."
    yield from customer_doubt_lines(report)
    yield from _unknown_by_requests(report)

    for line in services:
        if line.has_requests is False:
            yield report.title_of(line.service), basis_of_part(line, report)
    if report.jobs and not report.incidents_known:
        yield "Scheduled jobs", "their incidents are not known."
    for note in report.missing:
        yield "Note" if report.from_logs else "Incomplete", note
    if report.provisional:
        yield "Provisional", "the figures may still change."


def _unknown_times(services: Sequence[ServiceUptime], report: Report) -> Iterator[tuple[str, str]]:
    """Yield the notable times without measurements, beginning with the service that has most."""
    notable = [line for line in services if line.unknown and _is_notable(line)]
    notable.sort(key=lambda line: -length(unknown_wording.spans_of(line.unknown)))
    for line in notable[:MAX_PHRASES]:
        yield "", " ".join(unknown_wording.sentences(report.title_of(line.service), line.unknown, report.time_zone))
    if others := [report.title_of(line.service) for line in notable[MAX_PHRASES:]]:
        yield "Other services with unknown time", f"{some(others)}."


def _is_notable(line: ServiceUptime) -> bool:
    is_long = length(unknown_wording.spans_of(line.unknown)) >= NOTABLE_UNKNOWN_SECONDS
    return is_long or line.uptime_verdict == "not_enough_watched"


def _estimate(line: ServiceUptime, report: Report) -> str:
    mark = uptime_wording.estimated(line.estimated_downtime_seconds, line.downtime_seconds)
    return f"{report.title_of(line.service)} ({mark})"


def _unknown_by_requests(report: Report) -> Iterator[tuple[str, str]]:
    totals = layout.judged_by_requests(report)
    if unjudged := [report.title_of(line.scope) for line in totals if line.verdict not in ("ok", "breach")]:
        yield "Too few requests for a verdict", f"{some(unjudged)}."
    pages = [page for page in layout.build_headlines(report) if page.figure.coverage < 1]
    if coverages := [f"{page.title} was {wording.coverage(page.figure.coverage)}" for page in pages]:
        yield "Data is missing", f"{some(coverages)}."

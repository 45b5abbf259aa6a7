"""Word the verdict and the figures of each service in a public report (pure)."""

from collections.abc import Iterator, Sequence
from typing import Literal, NamedTuple

from cfa.reports.model.report import Report, ServiceUptime, TotalLine
from cfa.reports.rendering import wording
from cfa.reports.rendering.gaps import gap_note
from cfa.reports.rendering.part_lines import basis_of_part
from cfa.reports.rendering.public_durations import Durations
from cfa.reports.rendering.public_events import Event, counted_events, uncounted_events

# "open" means that there is no verdict.
Tone = Literal["met", "missed", "open"]
_TONES: dict[str | None, Tone] = {"met": "met", "ok": "met", "missed": "missed", "breach": "missed"}
NOTABLE_GAP = 0.01
"""The report says how much was watched if more than this fraction of the period was not."""
NO_DATA = "No data"


class Figure(NamedTuple):
    """A large number, with a ``label`` above it and a ``remark`` below."""

    label: str
    value: str
    remark: str = ""


class Block(NamedTuple):
    """All that the report says about one service.

    ``counted`` lists the outages that make up its downtime, and ``uncounted`` its exclusions and planned work.
    ``gaps`` describes the silences that could change its verdict or credit.
    """

    title: str
    verdict: str
    tone: Tone
    figures: Sequence[Figure]
    notes: Sequence[str]
    counted: Sequence[Event] = ()
    uncounted: Sequence[Event] = ()
    gaps: str = ""


def uptime_block(report: Report, line: ServiceUptime, durations: Durations, most: int) -> Block:
    """Return the block of a service that is judged by its downtime. Lists are cut short after ``most`` events."""
    tone = _TONES.get(line.uptime_verdict, "open")
    verdict = _verdict(report, tone)
    if wording.rests_on_checks_alone(line, report) and tone != "open":
        verdict += " by checks alone"
    return Block(
        title=report.title_of(line.service),
        verdict=verdict,
        tone=tone,
        figures=list(_figures(report, line, durations)),
        notes=list(_notes(report, line, durations)),
        counted=counted_events(report, line, durations, most),
        uncounted=uncounted_events(report, line, durations, most),
        gaps=gap_note(line, report),
    )


def requests_block(report: Report, total: TotalLine) -> Block:
    """Return the block of a service that is judged by counts of requests, such as a DynamoDB table."""
    tone = _TONES.get(total.verdict, "open")
    ratio = NO_DATA if total.ratio is None else wording.against(total.ratio, total.objective)
    figures = [
        Figure("Availability", ratio, f"{wording.goal(report)} {wording.percent(total.objective)}"),
        Figure("Failed requests", f"{total.bad:,}", f"of {total.n:,}"),
    ]
    notes = ["This service is judged by the share of its requests that succeeded."]
    if tone == "open":
        notes.append("There were too few requests for a verdict.")
    return Block(report.title_of(total.scope), _verdict(report, tone), tone, figures, notes)


def is_running(report: Report) -> bool:
    """Return whether the report was computed before the end of its period."""
    return report.computed_at < report.end


def _verdict(report: Report, tone: Tone) -> str:
    if tone == "open":
        return "No verdict yet" if is_running(report) else "No verdict"
    verdict = f"{wording.goal(report).capitalize()} {tone}"
    return f"{verdict} so far" if tone == "met" and is_running(report) else verdict


def _figures(report: Report, line: ServiceUptime, durations: Durations) -> Iterator[Figure]:
    mark = " (estimated)" if line.uptime_estimated else ""
    uptime = NO_DATA if line.uptime is None else wording.uptime(line, *durations.limits(line))
    downtime = NO_DATA if line.downtime_seconds is None else durations.downtime(line.downtime_seconds)
    yield Figure(f"Uptime{mark}", uptime, f"{wording.goal(report)} {wording.percent(line.objective)}")
    yield Figure(f"Downtime{mark}", downtime, f"{durations.allowed(line.objective)} allowed")
    if line.credit:
        remark = "rests on estimated downtime" if line.credit_rests_on_estimate else ""
        yield Figure("Credit", wording.credit(line), remark)
    elif line.credit_is_minimum:
        yield Figure("Credit", "None so far" if is_running(report) else "Not known")
    elif line.credit is not None:
        yield Figure("Credit", "None")


def _notes(report: Report, line: ServiceUptime, durations: Durations) -> Iterator[str]:
    interval = report.contract.counting.interval if report.contract else None
    if line.uptime_from == ("checks",):
        yield "Only the checks of the service are considered."
    elif line.has_requests is not None:
        yield basis_of_part(line, report)
    if wording.has_recorded_downtime(line, report):
        yield "Recorded downtime counts too."
    if line.uptime is None or line.downtime_seconds is None:
        yield "The service was not watched in this period."
        return
    if line.has_only_failures:
        yield "No request succeeded in this period, so the downtime may have been longer than the requests show."
    elif line.requests:
        when = "the time that counts" if interval == "period" else "the whole period"
        yield f"Requests in {when}: {line.requests:,}."
        yield f"Failed in the time that counts, without an excuse: {line.failed_requests or 0:,}."
    elif line.failed_requests:
        yield f"Of these requests, {line.failed_requests:,} failed."
    if interval:
        yield from _unwatched_time_is_up(report, line)
    else:
        yield from _only_watched_time_counts(line, durations)
    if line.estimated_downtime_seconds:
        yield f"Of the downtime, {durations.downtime(line.estimated_downtime_seconds)} is estimated."
    elif line.uptime_estimated:
        yield "For some of the time there is no exact record, and the downtime is estimated from counts."


def _unwatched_time_is_up(report: Report, line: ServiceUptime) -> Iterator[str]:
    seconds = report.counted_seconds - line.watched_seconds
    if seconds >= 1:
        cause = "is still to come or could not be measured" if is_running(report) else "could not be measured"
        yield f"Of the time that counts, {wording.exact(seconds)} {cause}. The uptime takes that time to be up."


def _only_watched_time_counts(line: ServiceUptime, durations: Durations) -> Iterator[str]:
    assert line.uptime is not None
    assert line.downtime_seconds is not None
    # Uptime is a share of the watched time, while the time allowed is a share of the whole period. So the uptime can be
    # below the objective or a credit tier although the downtime is within what that allows.
    seemingly_missed = [
        uptime
        for uptime, allowed_seconds in durations.limits(line).items()
        if round(line.uptime - uptime, 12) < 0
        and line.downtime_seconds <= allowed_seconds
        and not line.has_only_failures
    ]
    watched = line.watched_seconds / durations.period_seconds
    if seemingly_missed or watched < 1 - NOTABLE_GAP:
        share = wording.availability(watched, 1) if watched >= 0.001 else "less than 0.1 %"
        yield f"The figures cover the time that was watched, which is {share} of the period."
    if seemingly_missed:
        limit = wording.percent(max(seemingly_missed))
        yield (
            f"Over that shorter time the uptime is below {limit}. What decides is the downtime, which is within the "
            f"{durations.allowed(max(seemingly_missed))} that {limit} allows in the whole period."
        )

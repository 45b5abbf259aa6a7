"""Word the verdict and the figures of each service in a public report (pure)."""

from collections.abc import Iterator, Sequence
from typing import Literal, NamedTuple

from cfa.reports.model.report import Report, ServiceUptime, TotalLine
from cfa.reports.rendering import wording
from cfa.reports.rendering.gaps import gap_note
from cfa.reports.rendering.public_days import Picture, picture_of
from cfa.reports.rendering.public_durations import DurationFormat
from cfa.reports.rendering.public_events import Event, counted_events, uncounted_events, why_counts_differ
from fivenines_core.model.formatting import join_names, objective_percent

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

    ``counted`` lists the outages that make up its ``downtime``, and ``uncounted`` its exclusions and planned work.
    ``gaps`` describes the silences that could change its verdict or credit. If it combines several services, its
    ``members`` have their own uptime and downtime.
    """

    title: str
    verdict: str
    tone: Tone
    figures: Sequence[Figure]
    notes: Sequence[str]
    counted: Sequence[Event] = ()
    uncounted: Sequence[Event] = ()
    gaps: str = ""
    picture: Picture | None = None
    downtime: str = ""
    why_counts_differ: Sequence[str] = ()
    members: Sequence[Block] = ()


def uptime_block(report: Report, line: ServiceUptime, durations: DurationFormat, most: int) -> Block:
    """Return the block of a service that is judged by its downtime. Lists are cut short after ``most`` events."""
    tone = _TONES.get(line.uptime_verdict, "open")
    verdict = _verdict(report, tone)
    if wording.rests_on_checks_alone(line, report) and tone != "open":
        verdict += " by our own tests alone"
    return Block(
        title=report.title_of(line.service),
        verdict=verdict,
        tone=tone,
        figures=list(_figures(report, line, durations)),
        notes=list(_notes(report, line, durations)),
        counted=counted_events(report, line, durations, most),
        uncounted=uncounted_events(report, line, durations, most),
        gaps=gap_note(line, report),
        picture=picture_of(report, line),
        why_counts_differ=list(why_counts_differ(report, line)),
        downtime=durations.downtime(line.downtime_seconds or 0.0),
        members=[_member_block(report, member, durations) for member in line.members],
    )


def _member_block(report: Report, member: ServiceUptime, durations: DurationFormat) -> Block:
    figures = list(_figures(report, member, durations))
    return Block(report.title_of(member.service), "", "open", figures, list(_notes(report, member, durations)))


def requests_block(report: Report, total: TotalLine) -> Block:
    """Return the block of a service that is judged by counts of requests, such as a DynamoDB table."""
    tone = _TONES.get(total.verdict, "open")
    ratio = NO_DATA if total.ratio is None else wording.against(total.ratio, total.objective)
    figures = [
        Figure("Availability", ratio, f"{wording.goal(report)} {objective_percent(total.objective)}"),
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
    return f"{wording.goal(report).capitalize()} {tone}"


def _figures(report: Report, line: ServiceUptime, durations: DurationFormat) -> Iterator[Figure]:
    mark = " (estimated)" if line.uptime_estimated else ""
    uptime = NO_DATA if line.uptime is None else wording.uptime(line, *durations.limits(line))
    downtime = NO_DATA if line.downtime_seconds is None else durations.downtime(line.downtime_seconds)
    yield Figure(f"Uptime{mark}", uptime, f"{wording.goal(report)} {objective_percent(line.objective)}")
    yield Figure(f"Downtime{mark}", downtime, f"{durations.allowed(line.objective)} allowed")
    if line.credit:
        remark = "based on estimated downtime" if line.credit_rests_on_estimate else ""
        yield Figure("Credit", wording.credit(line), remark)
    elif line.credit_is_minimum:
        yield Figure("Credit", "None so far" if is_running(report) else "Not known")
    elif line.credit is not None:
        yield Figure("Credit", "None")


def _notes(report: Report, line: ServiceUptime, durations: DurationFormat) -> Iterator[str]:
    if line.uptime_from == ("checks",):
        yield "These figures come from our own tests of the service."
    elif line.has_requests is not None:
        yield _basis_of_part(report, line)
    if line.uptime is None or line.downtime_seconds is None:
        yield "The service was not monitored in this period."
        return
    if line.has_only_failures:
        yield "No request succeeded in this period, so the downtime may have been longer than the requests show."
    elif failing := [report.title_of(each.service) for each in line.members if each.has_only_failures]:
        yield f"No request to {join_names(failing)} succeeded in this period, so the uptime is zero."
    elif line.requests:
        yield _requests(report, line)
    elif line.failed_requests:
        yield f"Of these requests, {line.failed_requests:,} failed."
    if report.contract and report.contract.counting.interval:
        yield from _unwatched_time_is_up(report, line)
    else:
        yield from _only_watched_time_counts(line, durations)
    if line.estimated_downtime_seconds:
        estimated = durations.downtime(line.estimated_downtime_seconds)
        yield f"Of the downtime, {estimated} is estimated, because we have no exact measurement of that time."
    elif line.uptime_estimated:
        yield "For some of the time there is no exact record, and the downtime is estimated."


def _basis_of_part(report: Report, line: ServiceUptime) -> str:
    part = line.about.name
    if line.has_requests:
        return f"These figures cover only your own requests (our reference: {part})."
    if line.uptime is None:
        return f"We counted no requests for “{part}”, so there is no figure."
    if wording.rests_on_checks_alone(line, report):
        return f"We counted no requests for “{part}”, so these figures come from our own tests of the service."
    return f"We counted no requests for “{part}”."


def _requests(report: Report, line: ServiceUptime) -> str:
    """Say how many requests there were and how many failed.

    A contract may count only some of the period, such as business hours. Failures are then those of that time, while
    the requests are those of the whole period unless the contract has ``interval: period``.
    """
    assert report.contract is not None
    failed = f"{line.failed_requests:,}" if line.failed_requests else "none"
    if report.counts_all_time:
        text = f"There were {line.requests:,} requests, of which {failed} failed"
    elif report.contract.counting.interval == "period":
        text = f"In the time that counts there were {line.requests:,} requests, of which {failed} failed"
    else:
        text = f"There were {line.requests:,} requests in the whole period. In the time that counts, {failed} failed"
    has_uncounted = line.planned_downtime_seconds or line.excluded_downtime_seconds
    return f"{text}, apart from those in the times that are not counted." if has_uncounted else f"{text}."


def _unwatched_time_is_up(report: Report, line: ServiceUptime) -> Iterator[str]:
    seconds = report.counted_seconds - line.watched_seconds
    if seconds >= 1:
        cause = "is still to come or could not be measured" if is_running(report) else "could not be measured"
        yield f"Of the time that counts, {wording.exact(seconds)} {cause}, and counts as available."


def _only_watched_time_counts(line: ServiceUptime, durations: DurationFormat) -> Iterator[str]:
    assert line.uptime is not None
    assert line.downtime_seconds is not None
    # Uptime is a share of the watched time, while the time allowed is a share of the whole period. So the uptime can be
    # below the objective or a credit tier although the downtime is within what that allows.
    seemingly_missed = [
        uptime
        for uptime, allowed_seconds in durations.limits(line).items()
        if round(line.uptime - uptime, 12) < 0
        and line.downtime_seconds <= allowed_seconds
        and not any(each.has_only_failures for each in line.single_lines)
        and line.uptime_verdict is not None  # the member of a combined line is not compared with any limit
    ]
    watched = line.watched_seconds / durations.period_seconds
    if seemingly_missed or watched < 1 - NOTABLE_GAP:
        share = wording.availability(watched, 1) if watched >= 0.001 else "less than 0.1 %"
        yield f"The figures cover the time that was monitored, which is {share} of the period."
    if seemingly_missed:
        limit = objective_percent(max(seemingly_missed))
        yield (
            f"Over that shorter time the uptime is below {limit}. What decides is the downtime, which is within the "
            f"{durations.allowed(max(seemingly_missed))} that {limit} allows in the whole period."
        )

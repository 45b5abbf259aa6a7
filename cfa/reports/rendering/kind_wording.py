"""Word which requests a service's downtime comes from, for the page and the terminal (pure)."""

from collections.abc import Iterator

from cfa.reports.model.failing_kinds import FailingKind
from cfa.reports.model.report import Report, ServiceUptime
from fivenines_core.model.formatting import plural


def table(report: Report) -> list[tuple[str, ...]]:
    """Return the headings, and a row for each kind of request."""
    headings = ("Requests", "Share of downtime", "Failures", "Successes in all lines")
    return [headings, *map(_row, report.failing_kinds)]


def _row(kind: FailingKind) -> tuple[str, ...]:
    return kind.name, f"about {100 * kind.downtime_share:.0f} %", f"{kind.failures:,}", _successes(kind)


def _successes(kind: FailingKind) -> str:
    if not kind.successes_are_estimated:
        return f"{kind.successes:,}"
    return f"about {kind.successes:,}" if kind.successes else "few or none"


def rests_on(line: ServiceUptime, report: Report) -> str:
    """Return what a line's result rests on, such as ``the route /login``, or "" if nothing stands out."""
    return ", and on ".join([*_deciding_kind(line, report), *_few_requests(line, report)])


def _deciding_kind(line: ServiceUptime, report: Report) -> Iterator[str]:
    # The shares are those of the whole service, and say nothing about one of several tenants.
    if line.uptime_verdict != "missed" or len(report.uptime) > 1:
        return
    # A kind with a like share of the successes is simply the service's traffic, as the one route of a GraphQL API is.
    kinds = [kind for kind in report.failing_kinds if kind.downtime_share > max(0.5, 2 * kind.success_share)]
    if kinds:
        # A dead host explains more than the route that is called there, which works elsewhere.
        yield f"the {min(kinds, key=lambda kind: kind.successes).name}"


def _few_requests(line: ServiceUptime, report: Report) -> Iterator[str]:
    """Yield the requests from which most of a line's downtime is estimated, as the silences in a run are."""
    rows = [row for row in report.downtime if row.service == line.service and row.failed_requests]
    estimated = [row for row in rows if 2 * row.estimated_downtime_seconds > row.downtime_seconds]
    if 2 * sum(row.estimated_downtime_seconds for row in estimated) > (line.downtime_seconds or 0.0):
        requests = sum(row.failed_requests or 0 for row in estimated)
        yield f"{plural(requests, 'failed request')}, from which most of the downtime is estimated"

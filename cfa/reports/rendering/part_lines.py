"""Word the verdicts on the parts of a report's services, such as their tenants (pure)."""

from collections.abc import Collection, Iterator

from cfa.parts.summary import summary_of
from cfa.reports.model.report import Report
from fivenines_core.model.formatting import join_names

MAX_SERVICES = 3


def parts_line(report: Report, service: str) -> str:
    """Return a line such as ``1 of 140 tenants missed: elm 97.1 %``; empty if the service has no parts."""
    summary = summary_of([line for line in report.parts if line.service == service])
    return summary.replace(" %", "\N{NO-BREAK SPACE}%")


def named_parts_lines(report: Report) -> Iterator[tuple[str, str]]:
    """Yield the summary's lines on what the figures of the report's named parts rest on."""
    whose = "your" if report.public else "the part's"
    busy = [report.title_of(line.service) for line in report.uptime if line.has_requests]
    if busy:
        yield "Measured", f"Of the requests to {join_names(busy)}, only {whose} own are considered."
    for line in report.uptime:
        if line.has_requests is False:
            result = "there is no figure" if line.uptime is None else "the figure is that of the service's checks alone"
            yield (
                "No requests",
                f"None of {whose} requests to {report.title_of(line.service)} were counted, so {result}.",
            )


def missed_parts_lines(report: Report, explained: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield the summary's lines on parts that missed, but not for the services that it has ``explained`` already.

    A service may meet its objective while a small tenant is down for an hour.
    """
    missed = [line for line in report.parts if line.uptime_verdict == "missed" and line.service not in explained]
    missed.sort(key=lambda line: line.downtime_budget_remaining or 0.0)
    services = list(dict.fromkeys(line.service for line in missed))
    for service in services[:MAX_SERVICES]:
        yield f"Within {report.title_of(service)}", parts_line(report, service)
    if more := services[MAX_SERVICES:]:
        yield "Other services with parts that missed", f"{len(more):,}"
